/**
 * Pauses long work after every 100 steps, so that the broker can serve requests in between. The work calls `next` after
 * each step.
 */
import type { Timers } from "../env/env.js"

/** About a millisecond of this project's work. */
const stepsPerTurn = 100

export class WorkSlices {
  #left = stepsPerTurn

  constructor(private readonly timers: Timers) {}

  /** Call it after each step. Wait for the returned promise; undefined: continue at once. */
  next(): Promise<void> | undefined {
    if (--this.#left > 0) return undefined
    this.#left = stepsPerTurn
    return new Promise((resolve) => this.timers.soon(resolve))
  }
}
