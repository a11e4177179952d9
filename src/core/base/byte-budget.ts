/** Limits a rate in bytes per second. Unused bytes are kept for the next second only. */

/** A rate that has changed takes effect after this time. */
const waitMsMax = 1000

export class ByteBudget {
  #left = 0
  #filledMs = Number.NEGATIVE_INFINITY

  constructor(
    private readonly nowMs: () => number,
    private readonly bytesPerSecond: () => number,
  ) {}

  get isSpent(): boolean {
    this.#fill()
    return this.#left <= 0
  }

  /** Time after which to ask again. 0: bytes may be used now. */
  get waitMs(): number {
    return this.isSpent ? Math.min(waitMsMax, Math.ceil((-this.#left * 1000) / this.bytesPerSecond())) : 0
  }

  /** Limits the size of a response to the bytes of one second. */
  atMost(bytes: number): number {
    return Math.min(bytes, this.bytesPerSecond())
  }

  /** The budget may become negative. The excess is subtracted from the next seconds. */
  spend(bytes: number): void {
    this.#fill()
    this.#left -= bytes
  }

  #fill(): void {
    const nowMs = this.nowMs()
    const rate = this.bytesPerSecond()
    const gained = ((nowMs - this.#filledMs) / 1000) * rate
    this.#left = Math.min(rate, Number.isFinite(gained) ? this.#left + gained : rate)
    this.#filledMs = nowMs
  }
}
