/**
 * Makes batches smaller if one has blocked the event loop for almost a session of the group.
 *
 * No heartbeat leaves during such a batch, so the group would remove the member and deliver it again without end. A
 * timer measures the blocking by being late, because the program may wait for I/O before its synchronous work.
 */
import type { Env, Timer } from "../../core/env/env.js"

const tickMs = 1_000
/** The limit doubles after this time without long blocking. */
const recoveryMs = 60_000

export class BatchLimit {
  #limit = Number.POSITIVE_INFINITY
  /** The largest batch since the timer has started. */
  #records = 0
  #timer: Timer | undefined
  #dueMs = 0
  #calmSinceMs = 0

  constructor(
    private readonly env: Pick<Env, "clock" | "timers">,
    private readonly sessionMs: number,
    private readonly isInWork: () => boolean,
  ) {}

  handedOut(records: number): void {
    this.#records = Math.max(this.#records, records)
    // With a clock that jumps, a late timer says nothing about the program.
    if (this.#timer === undefined && this.env.timers.expectWork === undefined) this.#arm()
  }

  #arm(): void {
    this.#dueMs = this.env.clock.monotonicMs() + tickMs
    this.#timer = this.env.timers.after(tickMs, () => {
      this.recordsMax(this.env.clock.monotonicMs())
      this.#timer = undefined
      if (this.isInWork()) this.#arm()
      else this.#records = 0
    })
  }

  /** The size of the next batch. After a reduction, it blocks for about a third of the session. */
  recordsMax(nowMs: number): number {
    if (this.#timer === undefined || nowMs < this.#dueMs) return this.#limit
    const thirds = (3 * (nowMs - this.#dueMs)) / this.sessionMs
    const hasRecovered = thirds < 1 && nowMs - this.#calmSinceMs >= recoveryMs
    this.#dueMs = nowMs
    if (thirds >= 2 && this.#records > 1) this.#limit = Math.ceil(Math.min(this.#records, this.#limit) / thirds)
    if (hasRecovered) this.#limit *= 2
    if (hasRecovered || thirds >= 1) this.#calmSinceMs = nowMs
    return this.#limit
  }

  end(): void {
    this.#timer?.cancel()
  }
}
