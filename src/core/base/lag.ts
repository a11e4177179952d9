/** Calculates the lag of a group in one partition. Brokers, clients and the console all use this definition. */
import type { Offset } from "./ids.js"

export interface LogRange {
  readonly start: Offset
  /** The high watermark, so the records of and after an open transaction count. */
  readonly end: Offset
}

/**
 * The number of offsets that the group has not committed. Deleted records do not count. Without a commit (-1), the lag
 * counts from the first record.
 *
 * For a share group, `committed` is the start offset, and `unfinished` is the lag that DescribeShareGroupOffsets
 * reports, or -1. That value leaves out finished records, but can include deleted ones.
 */
export function partitionLag({ start, end }: LogRange, committed: Offset = -1, unfinished: number = -1): number {
  const distance = Math.max(0, end - Math.max(committed, start))
  return unfinished < 0 ? distance : Math.min(distance, unfinished)
}
