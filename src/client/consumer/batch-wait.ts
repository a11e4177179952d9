/**
 * Lets a batch across partitions wait until it is full.
 *
 * Its records stay in the fetcher meanwhile, so the wait concerns neither commits nor rebalances.
 */
import type { Timer, Timers } from "../../core/env/env.js"
import { ConfigError } from "../errors.js"
import { type Duration, optionMs } from "../options/duration.js"

export interface AcrossPartitions {
  /** A batch can have records of several partitions and topics. Those of each partition are in order. */
  readonly acrossPartitions?: boolean
  /** With `acrossPartitions`: how long a batch with fewer than `max` records waits for more. Default: 0. */
  readonly maxWait?: Duration
}

const waitMsMax = 86_400_000

/** Returns `Polling.acrossWaitMs`. Errors: ConfigError. */
export function acrossWaitOf({ acrossPartitions = false, maxWait }: AcrossPartitions): number | undefined {
  if (typeof acrossPartitions !== "boolean") throw new ConfigError("acrossPartitions: must be true or false")
  if (!acrossPartitions && maxWait !== undefined) throw new ConfigError("maxWait: needs acrossPartitions: true")
  const waitMs = optionMs("maxWait", maxWait ?? 0)
  if (!(waitMs >= 0 && waitMs <= waitMsMax)) throw new ConfigError("maxWait: must be between 0 and one day")
  return acrossPartitions ? waitMs : undefined
}

export class BatchWait {
  #timer: Timer | undefined
  #isOver = false

  constructor(
    private readonly timers: Timers,
    private readonly waitMs: number,
    private readonly ended: () => void,
  ) {}

  /** Whether the records must wait longer. The time begins with the first call in which they are too few. */
  holds(areTooFew: boolean): boolean {
    if (!areTooFew || this.#isOver) {
      this.cancel()
      return false
    }
    if (this.#timer !== undefined) return true
    this.timers.expectWork?.(this.waitMs)
    this.#timer = this.timers.after(this.waitMs, () => {
      this.#isOver = true
      this.ended()
    })
    return true
  }

  cancel(): void {
    this.#timer?.cancel()
    this.#timer = undefined
    this.#isOver = false
  }
}
