/**
 * Encodes and decodes the trailer of a segment's object. docs/reference/formats.md describes the format.
 *
 * An object has the batches, the producer snapshot at their end, and the trailer: block index, aborted transactions,
 * leader epochs and footer. The metadata has the checksum of the trailer, and the trailer has those of all other bytes.
 */
import { crc32c } from "../../../core/base/crc32c.js"
import { Reader } from "../../../core/base/reader.js"
import { Writer } from "../../../core/base/writer.js"
import type { FileRegion } from "../../../core/env/env.js"
import type { EpochEntry } from "../log/leader-epoch-cache.js"
import { TransactionIndex } from "../producers/transaction-index.js"
import { BlockIndex } from "./block-index.js"
import { DamagedObjectError, type RemoteObject, type RemotePartition, type RemoteSegment } from "./remote-segment.js"

const magic = 0x4f545347
const formatVersion = 1
export const footerBytes = 94
const checksumBytes = 4
export const epochEntryBytes = 12

export interface TrailerParts {
  readonly producers: Buffer
  readonly index: Buffer
  readonly aborted: Buffer
}

export function encodeTrailer(partition: RemotePartition, segment: RemoteSegment, parts: TrailerParts): Buffer {
  const writer = new Writer<FileRegion>(footerBytes + segment.epochs.length * epochEntryBytes)
  for (const { epoch, startOffset } of segment.epochs) {
    writer.int32(epoch)
    writer.int64(startOffset)
  }
  writer.int32(magic)
  writer.int16(formatVersion)
  writer.uuid(partition.topicId)
  writer.int32(partition.partition)
  writer.uuid(segment.segmentId)
  writer.int64(segment.startOffset)
  writer.int64(segment.endOffset)
  writer.int64(segment.maxTimestamp)
  writer.int32(segment.bytes)
  writer.int32(parts.producers.length)
  writer.int32(crc32c(parts.producers) | 0)
  writer.int32(parts.index.length)
  writer.int32(parts.aborted.length)
  writer.int32(segment.epochs.length * epochEntryBytes)
  const trailer = Buffer.concat([parts.index, parts.aborted, writer.finishBuffer(), Buffer.alloc(checksumBytes)])
  trailer.writeUInt32BE(crc32c(trailer, 0, trailer.length - checksumBytes), trailer.length - checksumBytes)
  return trailer
}

export interface Footer extends Omit<RemoteSegment, "state" | "leaderEpoch" | "epochs"> {
  readonly producersChecksum: number
  readonly indexBytes: number
  readonly abortedBytes: number
}

/** Reads the last `footerBytes` of `bytes`. Undefined: they are no footer. Its checksum is not verified. */
export function decodeFooter(bytes: Buffer): Footer | undefined {
  const reader = new Reader(bytes.subarray(-footerBytes))
  if (bytes.length < footerBytes || reader.int32() !== magic || reader.int16() !== formatVersion) return undefined
  reader.take(16 + 4)
  const segmentId = reader.uuid()
  const [startOffset, endOffset, maxTimestamp] = [reader.int64(), reader.int64(), reader.int64()]
  const [batchesBytes, producersBytes] = [reader.int32(), reader.int32()]
  const producersChecksum = reader.uint32()
  const [indexBytes, abortedBytes, epochsBytes] = [reader.int32(), reader.int32(), reader.int32()]
  if (Math.min(batchesBytes, producersBytes, indexBytes, abortedBytes, epochsBytes) < 0) return undefined
  return {
    ...{ segmentId, startOffset, endOffset, maxTimestamp, bytes: batchesBytes, hasAborted: abortedBytes > 0 },
    ...{ indexBytes, abortedBytes, trailerPosition: batchesBytes + producersBytes },
    trailerBytes: indexBytes + abortedBytes + epochsBytes + footerBytes,
    producersChecksum,
    trailerChecksum: reader.uint32(),
  }
}

export interface Trailer {
  readonly index: BlockIndex
  readonly aborted: TransactionIndex
  readonly epochs: readonly EpochEntry[]
}

/** The result keeps `bytes`. Errors: DamagedObjectError. */
export function decodeTrailer({ key, segment }: RemoteObject, bytes: Buffer): Trailer {
  const footer = decodeFooter(bytes)
  const isIntact = crc32c(bytes, 0, bytes.length - checksumBytes) === segment.trailerChecksum
  if (!isIntact || footer?.segmentId !== segment.segmentId)
    throw new DamagedObjectError(key, "the checksum of its indexes does not match")
  const { indexBytes, abortedBytes } = footer
  const aborted = TransactionIndex.parse(bytes.subarray(indexBytes, indexBytes + abortedBytes))
  if (aborted === undefined) throw new DamagedObjectError(key, "its aborted transactions are invalid")
  const epochs: EpochEntry[] = []
  for (const reader = new Reader(bytes.subarray(indexBytes + abortedBytes, -footerBytes)); reader.remaining > 0;)
    epochs.push({ epoch: reader.int32(), startOffset: reader.int64() })
  return { index: new BlockIndex(segment.startOffset, bytes.subarray(0, indexBytes)), aborted, epochs }
}
