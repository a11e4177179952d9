/** Removes the files of deleted segments and logs after `file.delete.delay.ms`, or earlier if the disk is full. */
import type { Timer, Timers } from "../../../core/env/env.js"

export class DelayedRemovals {
  readonly #waiting = new Map<() => void, Timer>()

  constructor(private readonly timers: Timers) {}

  after(delayMs: number, remove: () => void): void {
    const timer = this.timers.after(delayMs, () => {
      this.#waiting.delete(remove)
      remove()
    })
    this.#waiting.set(remove, timer)
  }

  /** Ends all delays. A reader keeps its open file, and with it the space. */
  hurry(): void {
    for (const [remove, timer] of this.#waiting) {
      timer.cancel()
      remove()
    }
    this.#waiting.clear()
  }

  /** The next start removes the files. */
  cancel(): void {
    for (const timer of this.#waiting.values()) timer.cancel()
    this.#waiting.clear()
  }
}
