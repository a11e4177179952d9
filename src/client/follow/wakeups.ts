/**
 * Wakes the followers of a reader in small groups.
 *
 * Each takes its waiting records in the turn in which it is woken. If thousands did so side by side, all their copies
 * and events would exist at the same time, and the event loop would stand still until the last one had finished.
 */
import type { Timers } from "../../core/env/env.js"

export const wakesPerTurnMax = 64

export class Wakeups {
  /** At most one for each subscription. */
  readonly #waiting: (() => void)[] = []
  #isComing = false

  constructor(private readonly timers: Timers) {}

  add(wake: () => void): void {
    this.#waiting.push(wake)
    if (this.#isComing) return
    this.#isComing = true
    void Promise.resolve().then(this.#wakeGroup)
  }

  readonly #wakeGroup = (): void => {
    for (const wake of this.#waiting.splice(0, wakesPerTurnMax)) wake()
    this.#isComing = this.#waiting.length > 0
    if (this.#isComing) this.timers.soon(this.#wakeGroup)
  }
}
