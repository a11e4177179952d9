/**
 * Finds out whether a time index has lost its last entries.
 *
 * A file that ends after any of its entries is valid, so only the batches show this. Retention would otherwise take a
 * segment for older than it is.
 */
import type { File } from "../../../core/env/env.js"
import { batchMaxTimestamp } from "../../../core/protocol/batch-header.js"
import { UnreadableBlock } from "../files/resource-errors.js"
import { scanBatches } from "./batch-scan.js"
import type { Indexes } from "./segment.js"

/**
 * Whether a batch before the position `end` is later than the last entry of the time index. It reads the batches behind
 * that entry, which are few if the timestamps grow, and at most `bytesMax` of them. A damaged batch proves nothing, and
 * ends the search. Rejects with DiskError.
 */
export async function hasLostTimes(
  file: File,
  { offsetIndex, timeIndex }: Indexes,
  end: number,
  bytesMax: number = Number.POSITIVE_INFINITY,
): Promise<boolean> {
  const { baseOffset } = timeIndex
  // A timestamp of zero gets no entry.
  const { timestamp, offset } = timeIndex.last ?? { timestamp: 0, offset: baseOffset }
  const from = await offsetIndex.positionFor(offset)
  const range = { from, end: Math.min(end, from + bytesMax), fromOffset: baseOffset, checkCrc: true }
  try {
    const scan = await scanBatches(file, range, (bytes, at) => batchMaxTimestamp(bytes, at) <= timestamp)
    return scan.problem === undefined && scan.position < range.end
  } catch (error) {
    if (error instanceof UnreadableBlock) return false
    throw error
  }
}
