/**
 * Delays the creation of logs until a large change of the metadata seems complete.
 *
 * A request for a thousand topics arrives as many images, and its client waits until the last one is committed.
 * Creating logs in between would take processor time from the controller's decisions and their replay. The change
 * counts as complete when no further image has arrived for some time. Changes that a client requests one after the
 * other are not delayed, and no delay exceeds `heldMsMax`.
 */
import type { Clock, Timers } from "../../core/env/env.js"
import { pause } from "../../core/env/waiting.js"

/** From this number of new logs on, an image is part of a large change. */
export const largeChangeLogs = 50
/** An image that arrives later than this after the previous one belongs to another change. */
const sameChangeMs = 2000
/** The wait for the next image is twice the longest time between two images of this change, and at least this long. */
const leastQuietMs = 100
export const heldMsMax = 20_000
const lookMs = 50

export class LargeChanges {
  #beganMs = Number.NEGATIVE_INFINITY
  #lastMs = Number.NEGATIVE_INFINITY
  /** The longest time between two images of the change. 0: there was only one. */
  #gapMs = 0

  constructor(private readonly env: { readonly clock: Clock; readonly timers: Timers }) {}

  /** A part of a large change has arrived. */
  came(): void {
    const nowMs = this.env.clock.monotonicMs()
    const gapMs = nowMs - this.#lastMs
    this.#lastMs = nowMs
    if (gapMs <= sameChangeMs) this.#gapMs = Math.max(this.#gapMs, gapMs, 1)
    else {
      this.#beganMs = nowMs
      this.#gapMs = 0
    }
  }

  /**
   * Resolves when the change seems complete, or `isStopped` returns true. Later images belong to another change, whose
   * client may have waited for this one.
   */
  async over(isStopped: () => boolean): Promise<void> {
    while (!isStopped() && this.#isComing()) await pause(this.env.timers, lookMs)
    this.#lastMs = Number.NEGATIVE_INFINITY
  }

  #isComing(): boolean {
    const nowMs = this.env.clock.monotonicMs()
    if (this.#gapMs === 0 || nowMs - this.#beganMs >= heldMsMax) return false
    return nowMs - this.#lastMs < Math.max(leastQuietMs, 2 * this.#gapMs)
  }
}
