/**
 * Runs long work of a node, such as the replay of metadata, in steps with pauses, so that requests are processed in
 * between.
 *
 * `later` adds a step to the queue, which all long work of a node shares. After each step there is a pause as long as
 * the step, up to a limit; after a very short step there is none. A response that needs the disk takes several turns of
 * the event loop. Without the pauses, a step would delay it in each of these turns.
 */
import type { Clock, Timers } from "../../core/env/env.js"

/** After a shorter step, the next one runs at once. */
const shortStepMs = 2
const pauseMsMax = 50

export class TurnPace {
  readonly #waiting: (() => void)[] = []
  #isPausing = false
  /** When the current step began. Undefined: none is running. */
  #beganMs: number | undefined

  constructor(private readonly env: { readonly clock: Clock; readonly timers: Timers }) {}

  /** Runs `run` as a separate step, after all waiting ones. */
  readonly later = (run: () => void): void => {
    this.#waiting.push(run)
    this.#pause()
  }

  #pause(): void {
    if (this.#isPausing) return
    this.#isPausing = true
    const { clock, timers } = this.env
    const beganMs = this.#beganMs ?? clock.monotonicMs()
    timers.soon(() => {
      const tookMs = clock.monotonicMs() - beganMs
      if (tookMs < shortStepMs) this.#next()
      else timers.after(Math.min(tookMs, pauseMsMax), () => this.#next())
    })
  }

  #next(): void {
    this.#isPausing = false
    this.#beganMs = this.env.clock.monotonicMs()
    try {
      this.#waiting.shift()?.()
      if (this.#waiting.length > 0) this.#pause()
    } finally {
      this.#beganMs = undefined
    }
  }
}
