/**
 * Decides which batches of another replica are the originals of damaged bytes.
 *
 * Two replicas with the same leader epoch at an offset have the same batch there, unless compaction has changed one.
 * Replicas are compacted at different times, and a mix of both could bring a deleted key back. So in such a log, the
 * remains of the damaged batch must prove that it was the same.
 */
import {
  batchBaseOffset,
  batchChecksum,
  batchChecksummedFrom,
  batchLastOffset,
  batchRecordCount,
  isOldFormat,
} from "../../../core/protocol/batch-header.js"
import { batchesIn } from "../../../core/protocol/record-batch.js"
import type { LeaderEpochCache } from "../log/leader-epoch-cache.js"
import { epochProblem } from "./batch-check.js"

export interface DamagedBytes {
  /** The start of the damage, as it is in the file. */
  readonly stored: Buffer
  readonly offset: number
  readonly endOffset: number
  readonly epochs: LeaderEpochCache
  readonly isGapless: boolean
}

const baseOffsetBytes = 8

/** `copies` has complete batches with right checksums. The result replaces the start of `stored`, and may be empty. */
export function originalBatches(damaged: DamagedBytes, copies: Buffer): Buffer[] {
  const { stored, endOffset, epochs, isGapless } = damaged
  const originals: Buffer[] = []
  let position = 0
  let nextOffset = damaged.offset
  for (const { start, end } of batchesIn(copies)) {
    const copy = copies.subarray(start, end)
    const [baseOffset, lastOffset] = [batchBaseOffset(copy), batchLastOffset(copy)]
    if (lastOffset >= endOffset || epochProblem(epochs, copy, 0) !== undefined) break
    if (baseOffset < nextOffset || position + copy.length > stored.length) continue
    const isWhole = !isOldFormat(copy) && batchRecordCount(copy) === lastOffset - baseOffset + 1
    const isNext = isGapless && isWhole && baseOffset === nextOffset
    if (!isNext && !resembles(stored.subarray(position, position + copy.length), copy)) continue
    originals.push(copy)
    position += copy.length
    nextOffset = lastOffset + 1
  }
  return originals
}

/** Two of three are equal: the base offset, the checksum, and the bytes that the checksum covers. */
function resembles(stored: Buffer, copy: Buffer): boolean {
  const checksumAt = isOldFormat(copy) ? 12 : 17
  const signs = [
    stored.subarray(0, baseOffsetBytes).equals(copy.subarray(0, baseOffsetBytes)),
    stored.readUInt32BE(checksumAt) === batchChecksum(copy),
    stored.subarray(batchChecksummedFrom).equals(copy.subarray(batchChecksummedFrom)),
  ]
  return signs.filter(Boolean).length >= 2
}
