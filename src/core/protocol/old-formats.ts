/**
 * Reads the message formats 0 and 1, which producers wrote until 2017.
 *
 * In a log, they are entries of their own: one message, or a wrapper whose value contains several compressed messages.
 * The functions of `batch-header.ts` also accept these entries. Source: Kafka's AbstractLegacyRecordBatch,
 * LegacyRecord; KIP-31 (relative offsets), KIP-32 (timestamps).
 */
import { crc32 } from "node:zlib"
import { MalformedError } from "../base/reader.js"
import {
  attributeBits,
  batchAttributes,
  batchBytes,
  batchChecksum,
  batchCompression,
  batchLastOffset,
  batchLogOverheadBytes,
  batchMagic,
  batchMaxTimestamp,
  compressionTypes,
  oldEntryBytesMin,
} from "./batch-header.js"
import { decompressPieces } from "./compression/compression.js"
import { PieceReader } from "./piece-reader.js"
import type { RecordView } from "./record-batch.js"
import { beyondBudgetText } from "./record-outline.js"

/** The checksum of an entry includes everything from the magic on. */
export const oldChecksummedFrom = 16

/**
 * The checksum of `bytes[start, end)`, which may be one of several parts. `before`: the result for the earlier parts.
 */
export const oldChecksumOf = (bytes: Buffer, start: number, end: number, before = 0): number =>
  crc32(bytes.subarray(start, end), before)

export const hasValidOldChecksum = (bytes: Buffer, at: number, end: number): boolean =>
  batchChecksum(bytes, at) === oldChecksumOf(bytes, at + oldChecksummedFrom, end)

interface Message {
  readonly key: Buffer | null
  readonly value: Buffer | null
}

function readMessage(bytes: Buffer, at: number, end: number): Message {
  let from = at + (batchMagic(bytes, at) === 0 ? 18 : 26)
  const next = (): Buffer | null => {
    if (from + 4 > end) throw new MalformedError("a message is shorter than its fields")
    const length = bytes.readInt32BE(from)
    from += 4
    if (length < 0) return null
    if (length > end - from) throw new MalformedError("a message is shorter than its fields")
    from += length
    return bytes.subarray(from - length, from)
  }
  return { key: next(), value: next() }
}

/** The messages in a wrapper as entries with their stored offsets. */
function* wrappedEntries(bytes: Buffer, at: number, value: Buffer, bytesMax: number): Generator<Buffer> {
  const type = compressionTypes[batchCompression(bytes, at)]
  if (type === undefined || type === "zstd")
    throw new MalformedError(
      `compression type ${batchCompression(bytes, at)} in message format ${batchMagic(bytes, at)}`,
    )
  // Producers of format 0 computed this checksum differently.
  const pieces = decompressPieces(type, value, { isHeaderChecked: batchMagic(bytes, at) > 0 })
  const reader = new PieceReader(pieces)
  while (!reader.isAtEnd) {
    const overhead = reader.take(batchLogOverheadBytes)
    const size = batchBytes(overhead)
    if (size < oldEntryBytesMin) throw new MalformedError(`a message of ${size} bytes`)
    if (size > bytesMax) throw new MalformedError(beyondBudgetText(bytesMax))
    yield Buffer.concat([overhead, reader.take(size - batchLogOverheadBytes)], size)
  }
}

/**
 * Returns the records of the entry at `[at, end)`, like `recordsOf`. Throws `DecompressError`, and `MalformedError`
 * also for a compressed message above `bytesMax`.
 */
export function* oldRecordsOf(bytes: Buffer, at: number, end: number, bytesMax: number): Generator<RecordView> {
  const { key, value } = readMessage(bytes, at, end)
  const lastOffset = batchLastOffset(bytes, at)
  if (batchCompression(bytes, at) === 0) {
    yield { offset: lastOffset, offsetDelta: 0, timestamp: batchMaxTimestamp(bytes, at), key, value, headers: [] }
    return
  }
  if (value === null) throw new MalformedError("compressed messages without a value")
  const shift = batchMagic(bytes, at) === 0 ? 0 : offsetShift(bytes, at, value, lastOffset, bytesMax)
  const hasAppendTime = (batchAttributes(bytes, at) & attributeBits.logAppendTime) !== 0
  for (const entry of wrappedEntries(bytes, at, value, bytesMax)) {
    if (batchMagic(entry) > 1 || batchCompression(entry) !== 0)
      throw new MalformedError("compressed messages inside compressed messages")
    if (!hasValidOldChecksum(entry, 0, entry.length))
      throw new MalformedError("the checksum of a message does not match")
    yield {
      offset: batchLastOffset(entry) + shift,
      offsetDelta: 0,
      timestamp: hasAppendTime && batchMagic(entry) === 1 ? batchMaxTimestamp(bytes, at) : batchMaxTimestamp(entry),
      headers: [],
      ...readMessage(entry, 0, entry.length),
    }
  }
}

/**
 * In format 1, the messages are numbered from 0 on, and the wrapper has the offset of the last one. So the last message
 * must be read first.
 */
function offsetShift(bytes: Buffer, at: number, value: Buffer, lastOffset: number, bytesMax: number): number {
  // As some versions of librdkafka wrote it.
  if (lastOffset === 0) return 0
  let lastInner = -1
  for (const entry of wrappedEntries(bytes, at, value, bytesMax)) lastInner = batchLastOffset(entry)
  if (lastInner < 0 || lastInner > lastOffset)
    throw new MalformedError(`the last of the compressed messages has offset ${lastInner}, all together ${lastOffset}`)
  return lastOffset - lastInner
}
