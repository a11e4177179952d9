/**
 * Fetches that wait at the leader for new records.
 *
 * If there are too many, further ones get a response at once, and the follower asks again.
 */
import { Bag } from "../../core/base/bag.js"
import type { Timers } from "../../core/env/env.js"

/** Several times the number of nodes in a cluster. */
export const waitingFetchesMax = 1000

interface Waiter {
  readonly hasNews: () => boolean
  readonly wake: () => void
}

export class FetchWaiters {
  readonly #waiters = new Bag<Waiter>()
  #checkedState: readonly unknown[] = []

  /** `state` returns all values that the `hasNews` of any fetch depends on. */
  constructor(
    private readonly timers: Timers,
    private readonly state: () => readonly unknown[],
  ) {}

  /** Resolves when `hasNews` returns true, or after `maxWaitMs`. */
  wait(maxWaitMs: number, hasNews: () => boolean): Promise<void> {
    if (maxWaitMs <= 0 || hasNews() || this.#waiters.size >= waitingFetchesMax) return Promise.resolve()
    // All waiting fetches must have seen the same state.
    this.check()
    return new Promise((resolve) => {
      const waiter: Waiter = {
        hasNews,
        wake: () => {
          timer.cancel()
          this.#waiters.remove(entry)
          resolve()
        },
      }
      const timer = this.timers.after(maxWaitMs, waiter.wake)
      const entry = this.#waiters.add(waiter)
    })
  }

  /**
   * To be called when something may have changed for the waiting fetches. This is the case after each fetch of each
   * node, so they are visited only if the state differs.
   */
  check(): void {
    const state = this.state()
    if (state.every((value, index) => value === this.#checkedState[index])) return
    this.#checkedState = state
    this.#waiters.each((waiter) => {
      if (waiter.hasNews()) waiter.wake()
    })
  }

  wakeAll(): void {
    this.#waiters.each((waiter) => waiter.wake())
  }
}
