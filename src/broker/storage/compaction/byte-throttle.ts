/** Limits the bytes that a compaction run reads and writes per second. */
import type { Env } from "../../../core/env/env.js"
import { pause } from "../../../core/env/waiting.js"

/** A run that waits for its byte limit checks this often whether it must stop. */
export const waitMsMax = 100

export class ByteThrottle {
  /** Monotonic time at which all bytes so far are within the limit. */
  #paidMs = 0

  constructor(
    private readonly env: Pick<Env, "clock" | "timers">,
    /** `log.cleaner.io.max.bytes.per.second` */
    private readonly bytesPerSecond: () => number,
  ) {}

  /** Counts bytes that were read or written. Resolves when the limit allows more. `check` throws to end the wait. */
  async spend(bytes: number, check: () => void): Promise<void> {
    const { clock, timers } = this.env
    this.#paidMs = Math.max(this.#paidMs, clock.monotonicMs()) + (bytes / this.bytesPerSecond()) * 1000
    for (;;) {
      const leftMs = this.#paidMs - clock.monotonicMs()
      // Timers are not exact, so short waits are added up.
      if (leftMs < 5) break
      await pause(timers, Math.min(leftMs, waitMsMax))
      check()
    }
  }
}
