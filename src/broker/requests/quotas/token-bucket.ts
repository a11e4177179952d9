/**
 * Limits a rate with a token bucket, and measures the recent rate.
 *
 * The balance may become negative. The client then waits until it is zero again. Unlike a sliding window, this gives
 * many short waits instead of a few long ones.
 */
import type { Clock } from "../../../core/env/env.js"

/** The recent rate is the average of one to two such periods. */
const samplePeriodMs = 5000
/** The largest `throttle_time_ms`, and the largest delay of a timer. */
const waitMsMax = 2 ** 31 - 1

export class TokenBucket {
  #balance = Number.POSITIVE_INFINITY
  #filledMs: number
  #sample: { sinceMs: number; amount: number }
  #previous: { sinceMs: number; amount: number }

  /** `burstMs`: for how long unused tokens are collected. The bucket starts full. */
  constructor(
    private readonly clock: Clock,
    public perSecond: number,
    private readonly burstMs: number,
  ) {
    this.#filledMs = clock.monotonicMs()
    this.#sample = { sinceMs: this.#filledMs, amount: 0 }
    this.#previous = { ...this.#sample }
  }

  get capacity(): number {
    return (this.perSecond * this.burstMs) / 1000
  }

  /** The time until the bucket has `amount` tokens. */
  waitMs(amount = 0): number {
    this.#fill()
    const missing = amount - this.#balance
    return missing > 0 ? Math.min(waitMsMax, Math.ceil((missing / this.perSecond) * 1000)) : 0
  }

  /** Returns the time to wait afterwards. A debt of more than `debtMsMax` is not kept. */
  take(amount: number, debtMsMax = waitMsMax): number {
    this.#fill()
    this.#balance = Math.max(this.#balance - amount, (-debtMsMax * this.perSecond) / 1000)
    this.#sample.amount += amount
    return this.waitMs()
  }

  /** Tokens that were taken per second. */
  recentRate(): number {
    this.#fill()
    const seconds = Math.max(1, (this.#filledMs - this.#previous.sinceMs) / 1000)
    return (this.#previous.amount + this.#sample.amount) / seconds
  }

  #fill(): void {
    const nowMs = this.clock.monotonicMs()
    const gained = nowMs > this.#filledMs ? ((nowMs - this.#filledMs) / 1000) * this.perSecond : 0
    this.#balance = Math.min(this.capacity, this.#balance + gained)
    this.#filledMs = nowMs
    const ageMs = nowMs - this.#sample.sinceMs
    if (ageMs < samplePeriodMs) return
    this.#previous = ageMs < 2 * samplePeriodMs ? this.#sample : { sinceMs: nowMs, amount: 0 }
    this.#sample = { sinceMs: nowMs, amount: 0 }
  }
}
