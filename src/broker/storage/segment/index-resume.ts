/** Restores the state that a segment had at an entry of its index, so that a scan can begin there. */
import type { File } from "../../../core/env/env.js"
import {
  batchBaseOffset,
  batchHeaderBytes,
  batchLastOffset,
  batchMaxTimestamp,
} from "../../../core/protocol/batch-header.js"
import { readAhead } from "../files/resource-errors.js"
import type { Boundary } from "./batch-run.js"
import { hasLostTimes } from "./lost-times.js"
import type { Indexes, Segment } from "./segment.js"

/** Bytes that are read behind the last entry of the time index. With more, a start would follow the segments' size. */
const checkedTimesBytesMax = 1024 * 1024

/**
 * Gives the empty `segment` the entries below `offset`, and returns where the batch of the last one begins. If the
 * indexes do not fit the file, the segment stays empty, and the result is its start.
 */
export async function resumeFromIndexes(
  segment: Segment,
  file: File,
  indexes: Indexes,
  offset: number,
): Promise<Boundary> {
  const start = { position: 0, nextOffset: segment.baseOffset }
  const offsetIndex = await indexes.offsetIndex.below(offset)
  if (offsetIndex === undefined || offsetIndex.entries.count === 0) return start
  const timeIndex = await indexes.timeIndex.below(offsetIndex.lastOffset + 1)
  if (timeIndex === undefined) return start
  const position = offsetIndex.lastPosition
  const header = Buffer.alloc(batchHeaderBytes)
  const readsHeader = async (at: number): Promise<boolean> =>
    (await readAhead(file, header, batchHeaderBytes, at, 0)) === batchHeaderBytes
  if (!(await readsHeader(position))) return start
  if (batchLastOffset(header) !== offsetIndex.lastOffset || batchBaseOffset(header) < segment.baseOffset) return start
  // The time index has lost entries if it ends before the timestamp of this batch or an earlier one.
  if (batchMaxTimestamp(header) > (timeIndex.last?.timestamp ?? 0)) return start
  if (await hasLostTimes(file, { offsetIndex, timeIndex }, position, checkedTimesBytesMax)) return start
  const nextOffset = batchBaseOffset(header)
  if (await readsHeader(0)) segment.rollTimestamp = batchMaxTimestamp(header)
  segment.offsetIndex = offsetIndex
  segment.timeIndex = timeIndex
  segment.persistedOffsetEntries = offsetIndex.entries.count
  segment.persistedTimeEntries = timeIndex.entries.count
  segment.maxTimestamp = timeIndex.last?.timestamp ?? -1
  segment.maxTimestampOffset = timeIndex.last?.offset ?? -1
  segment.size = position
  return { position, nextOffset }
}
