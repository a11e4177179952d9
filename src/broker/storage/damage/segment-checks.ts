/** What this process knows about the bytes of one segment: which it has recently written or checked, and the damage. */
import { type File, mediumBlockBytes } from "../../../core/env/env.js"
import { type ScanOptions, type ScanResult, scanBatches } from "../segment/batch-scan.js"

/** For this time, bytes that were written or checked are read without a check. They are usually still in the cache. */
export const trustedMs = 30_000
/** Adjacent ranges become one if their times are this close. It has the earlier time. */
const joinedMs = trustedMs / 4
/** Trusted ranges of one segment. The oldest one is dropped first. */
export const trustedRangesMax = 32

/** Damaged batches, with the intact ones up to the next batch that can be found without them. */
export interface Damage {
  /** The start of a batch in the file. */
  readonly position: number
  /** Exclusive. Equal to `position`: the file lacks records here. */
  readonly end: number
  /** The offset after the last intact batch before it. */
  readonly offset: number
  /** Exclusive. */
  readonly endOffset: number
  readonly problem: string
  /** A batch has wrong offsets and a right checksum, or none can be found or read. So no client may get the bytes. */
  readonly isMisplaced: boolean
  /** No replica has an intact copy, so readers do not wait for a repair. */
  isLost: boolean
}

interface TrustedRange {
  readonly from: number
  to: number
  readonly sinceMs: number
}

const none: readonly never[] = []

export class SegmentChecks {
  /** In the order of the file. They do not overlap. */
  damages: readonly Damage[] = none
  /** In the order of their times. */
  #trusted: TrustedRange[] | undefined

  /** Where the blocks begin that the disk could not read. */
  #unreadable: readonly number[] = none

  addUnreadable(block: number): void {
    this.#unreadable = [...this.#unreadable, block]
  }

  /** Whether such a block has bytes of `[from, to)`. With equal positions: whether this position divides one. */
  hasUnreadable(from: number, to: number): boolean {
    for (const block of this.#unreadable) if (block < to && from < block + mediumBlockBytes) return true
    return false
  }

  /** The blocks that begin in `[from, to)` were written again or removed. */
  forgetUnreadable(from: number, to: number): void {
    this.#unreadable = this.#unreadable.filter((block) => block < from || block >= to)
  }

  /** Both positions are boundaries of batches. `nowMs` is monotonic time. */
  trust(from: number, to: number, nowMs: number): void {
    const ranges = (this.#trusted ??= [])
    for (let slot = ranges.length - 1; slot >= 0 && nowMs - ranges[slot]!.sinceMs < joinedMs; slot--) {
      const range = ranges[slot]!
      if (from < range.from || from > range.to) continue
      range.to = Math.max(range.to, to)
      return
    }
    while (ranges.length >= trustedRangesMax || (ranges.length > 0 && nowMs - ranges[0]!.sinceMs >= trustedMs))
      ranges.shift()
    ranges.push({ from, to, sinceMs: nowMs })
  }

  /** Where the trusted bytes end that begin at `position`. It is `position` if there are none. */
  trustedEnd(position: number, nowMs: number): number {
    for (const { from, to, sinceMs } of this.#trusted ?? none)
      if (from <= position && position < to && nowMs - sinceMs < trustedMs) return this.trustedEnd(to, nowMs)
    return position
  }

  add(damage: Damage): void {
    this.damages = [...this.damages, damage].sort((a, b) => a.position - b.position)
  }

  /** The disk has changed something, so nothing is trusted any more. */
  remove(damage: Damage): void {
    this.damages = this.damages.filter((each) => each !== damage)
    this.#trusted = undefined
  }

  truncatedTo(position: number): void {
    this.damages = this.damages.filter((damage) => damage.position < position && damage.end <= position)
    this.#trusted = undefined
  }

  /** Like `scanBatches`, but continues behind known damage instead of ending there. */
  async scanAround(file: File, options: ScanOptions, visit: Parameters<typeof scanBatches>[2]): Promise<ScanResult> {
    let { from, fromOffset } = options
    for (const damage of this.damages) {
      if (damage.end <= from || damage.position >= options.end) continue
      const scan = await scanBatches(file, { ...options, from, fromOffset, end: damage.position }, visit)
      if (scan.position < damage.position) return scan
      from = damage.end
      fromOffset = damage.endOffset
    }
    return scanBatches(file, { ...options, from, fromOffset }, visit)
  }
}
