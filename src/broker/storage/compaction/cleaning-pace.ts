/**
 * Divides a compaction run into short steps, and limits its reads and writes per second.
 *
 * The event loop serves other requests after each step, so a request waits for one step at most.
 */
import type { Env } from "../../../core/env/env.js"
import { pause } from "../../../core/env/waiting.js"

/** Duration of a step. A single batch can take longer. */
export const stepMsMax = 0.25
/** A run that waits for its byte limit checks this often whether it must stop. */
export const waitMsMax = 100

export class CleaningPace {
  #beganMs: number
  /** Monotonic time at which all bytes so far are within the limit. */
  #paidMs = 0

  constructor(
    private readonly env: Pick<Env, "clock" | "timers">,
    /** `log.cleaner.io.max.bytes.per.second` */
    private readonly bytesPerSecond: () => number,
  ) {
    this.#beganMs = env.clock.monotonicMs()
  }

  /** Whether the current step has taken its time. Then the caller waits for `rest`. */
  get isOver(): boolean {
    return this.env.clock.monotonicMs() - this.#beganMs >= stepMsMax
  }

  /** Ends the step. Resolves when other work has run. */
  async rest(): Promise<void> {
    await new Promise<void>((resolve) => this.env.timers.soon(resolve))
    this.begin()
  }

  /** A step begins, such as after a read from the disk. */
  begin(): void {
    this.#beganMs = this.env.clock.monotonicMs()
  }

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
    this.begin()
  }
}
