/**
 * Decides by their size whether the appends of a log pass through the journal or go directly to their segment.
 *
 * The journal needs one disk operation where the sync of a segment needs three or four, but it writes the bytes twice.
 * So it is faster for a large append while the disk has time, and slower when many of them wait: then they share
 * their syncs, and the bytes are the limit.
 */
import type { Clock } from "../../../core/env/env.js"

const KiB = 1024

export const writePathLimits = {
  /** From this size on, appends never use the journal. */
  directBytesMin: 128 * KiB,
  /** From this size on, they do not use it while the disk is busy. Below it, the syncs cost more than the bytes. */
  busyDirectBytesMin: 48 * KiB,
  /** The disk is busy when producers wait for so many bytes at once. */
  busyBytesMin: 1024 * KiB,
  /** Each broker on the disk sees its share of them, but a few batches at once are no flood. */
  busyShareBytesMin: 256 * KiB,
  /** It stays busy for this time, because one sync can empty the whole queue of a flood. */
  busyMs: 100,
} as const

export class WritePath {
  #busyUntilMs = Number.NEGATIVE_INFINITY

  constructor(
    private readonly clock: Clock,
    private readonly busyBytes: number,
  ) {}

  /** Acknowledgements wait for so many bytes: in a round of the journal, or in segments that are not synced. */
  awaits(bytes: number): void {
    if (bytes >= this.busyBytes) this.#busyUntilMs = this.clock.monotonicMs() + writePathLimits.busyMs
  }

  /** `bytes`: the appends of one log that wait together. */
  isDirect(bytes: number): boolean {
    if (bytes < writePathLimits.busyDirectBytesMin) return false
    return bytes >= writePathLimits.directBytesMin || this.clock.monotonicMs() < this.#busyUntilMs
  }
}
