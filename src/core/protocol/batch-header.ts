/**
 * Reads and changes the 61-byte header of a record batch (magic 2).
 *
 * `at` is the start of the batch in `bytes`. Callers have checked that `batchHeaderBytes` are there. Base offset,
 * length and leader epoch are not part of the checksum, so a leader can set them. Source: Kafka's DefaultRecordBatch;
 * KIP-98, KIP-101.
 *
 * Logs of Kafka may also contain entries of the message formats 0 and 1 (`old-formats.ts`). Offset, length and magic
 * are at the same positions there. The other reading functions accept these entries too, except for the base timestamp
 * and the number of records. If an entry contains several messages, its offset is that of the last one, because the
 * first offset is known only after decompression.
 */
import { int32At as int32, int64At as int64 } from "../base/reader.js"
import { setInt32At as setInt32 } from "../base/writer.js"

export const batchHeaderBytes = 61
/** Base offset and length, which `batchLength` does not include. */
export const batchLogOverheadBytes = 12
/** The checksum includes everything from the attributes on. */
export const batchChecksummedFrom = 21

export const compressionTypes = ["none", "gzip", "snappy", "lz4", "zstd"] as const
export type CompressionType = (typeof compressionTypes)[number]

export const attributeBits = {
  compression: 0x07,
  logAppendTime: 0x08,
  transactional: 0x10,
  control: 0x20,
  deleteHorizon: 0x40,
} as const

/** End of the magic. The format is known only if these bytes are there. */
export const magicEndBytes = 17
/** The shortest entry of formats 0 and 1. */
export const oldEntryBytesMin = 26

const two32 = 4294967296

export const batchBaseOffset = (b: Uint8Array, at = 0): number => int64(b, at)
/** Size of the whole batch in bytes, including the header. Not verified: it may be negative or larger than the data. */
export const batchBytes = (b: Uint8Array, at = 0): number => int32(b, at + 8) + batchLogOverheadBytes
export const batchMagic = (b: Uint8Array, at = 0): number => b[at + 16]!
/** Message format 0 or 1. */
export const isOldFormat = (b: Uint8Array, at = 0): boolean => b[at + 16]! < 2
/** Smallest size of an entry with this magic. */
export const entryBytesMin = (b: Uint8Array, at = 0): number =>
  isOldFormat(b, at) ? oldEntryBytesMin : batchHeaderBytes
export const batchLeaderEpoch = (b: Uint8Array, at = 0): number => (isOldFormat(b, at) ? -1 : int32(b, at + 12))
/** CRC-32C. In formats 0 and 1 CRC-32 (`old-formats.ts`). */
export const batchChecksum = (b: Uint8Array, at = 0): number => int32(b, isOldFormat(b, at) ? at + 12 : at + 17) >>> 0
export const batchAttributes = (b: Uint8Array, at = 0): number =>
  isOldFormat(b, at) ? b[at + 17]! & 0x0f : ((b[at + 21]! << 24) >> 16) | b[at + 22]!
export const batchLastOffsetDelta = (b: Uint8Array, at = 0): number => (isOldFormat(b, at) ? 0 : int32(b, at + 23))
export const batchBaseTimestamp = (b: Uint8Array, at = 0): number => int64(b, at + 27)
export const batchMaxTimestamp = (b: Uint8Array, at = 0): number =>
  b[at + 16]! > 1 ? int64(b, at + 35) : b[at + 16] === 1 ? int64(b, at + 18) : -1
export const batchProducerId = (b: Uint8Array, at = 0): number => (isOldFormat(b, at) ? -1 : int64(b, at + 43))
export const batchProducerEpoch = (b: Uint8Array, at = 0): number =>
  isOldFormat(b, at) ? -1 : ((b[at + 51]! << 24) >> 16) | b[at + 52]!
export const batchBaseSequence = (b: Uint8Array, at = 0): number => (isOldFormat(b, at) ? -1 : int32(b, at + 53))
export const batchRecordCount = (b: Uint8Array, at = 0): number => int32(b, at + 57)

export const batchLastOffset = (b: Uint8Array, at = 0): number => batchBaseOffset(b, at) + batchLastOffsetDelta(b, at)
/** Sequence number of the last record. After 2^31 - 1 follows 0. */
export const batchLastSequence = (b: Uint8Array, at = 0): number => {
  const base = batchBaseSequence(b, at)
  return base < 0 ? base : (base + batchLastOffsetDelta(b, at)) & 0x7fffffff
}
export const batchCompression = (b: Uint8Array, at = 0): number =>
  b[isOldFormat(b, at) ? at + 17 : at + 22]! & attributeBits.compression
export const isControlBatch = (b: Uint8Array, at = 0): boolean =>
  !isOldFormat(b, at) && (b[at + 22]! & attributeBits.control) !== 0
export const isTransactionalBatch = (b: Uint8Array, at = 0): boolean =>
  !isOldFormat(b, at) && (b[at + 22]! & attributeBits.transactional) !== 0

export { setInt32 }

export function setInt64(b: Uint8Array, at: number, value: number): void {
  const high = Math.floor(value / two32)
  setInt32(b, at, high)
  setInt32(b, at + 4, value - high * two32)
}

export const setBatchBaseOffset = (b: Uint8Array, at: number, offset: number): void => setInt64(b, at, offset)
export const setBatchLeaderEpoch = (b: Uint8Array, at: number, epoch: number): void => setInt32(b, at + 12, epoch)
