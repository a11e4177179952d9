/** Encodes and decodes the records of `__remote_log_metadata`, in the formats of Apache Kafka. */
import type { BrokerId, Uuid } from "../../../core/base/ids.js"
import { murmur2 } from "../../../core/base/murmur2.js"
import { MalformedError } from "../../../core/base/reader.js"
import { setInt64 } from "../../../core/protocol/batch-header.js"
import {
  remoteLogSegmentMetadataRecord as added,
  remoteLogSegmentMetadataUpdateRecord as updated,
  remotePartitionDeleteMetadataRecord as partitionDeleted,
} from "../../../core/protocol/messages/remote-log-records.js"
import type { RemotePartition, RemoteSegment, TrailerPlace } from "../../storage/tiered/remote-segment.js"
import type { ShardCodec } from "../shard.js"

export const remoteLogMetadataTopic = "__remote_log_metadata"

export interface NamedPartition extends RemotePartition {
  readonly topic: string
}

/** Kafka's numbers. */
export const partitionStates = { marked: 0, deleted: 2 } as const

export type SegmentUpdate = Pick<RemoteSegment, "segmentId" | "state" | "leaderEpoch"> & TrailerPlace

/** With a spread, V8 creates a hidden class for each segment, and a start needs several times the memory. */
export const updatedSegment = (
  content: Omit<RemoteSegment, keyof SegmentUpdate>,
  update: SegmentUpdate,
): RemoteSegment => ({
  segmentId: update.segmentId,
  state: update.state,
  leaderEpoch: update.leaderEpoch,
  trailerPosition: update.trailerPosition,
  trailerBytes: update.trailerBytes,
  trailerChecksum: update.trailerChecksum,
  startOffset: content.startOffset,
  endOffset: content.endOffset,
  maxTimestamp: content.maxTimestamp,
  bytes: content.bytes,
  epochs: content.epochs,
  hasAborted: content.hasAborted,
})

export type SegmentEvent =
  | { readonly kind: "added"; readonly segment: RemoteSegment }
  | { readonly kind: "updated"; readonly segment: SegmentUpdate }
  | { readonly kind: "partition"; readonly state: number }

export interface SegmentRecord {
  readonly partition: NamedPartition
  readonly value: SegmentEvent
  readonly brokerId: BrokerId
  readonly timeMs: number
  /** Only of records that were read from the log. */
  readonly offset?: number
}

/** Where the records about a partition are in the topic. Source: Kafka's RemoteLogMetadataTopicPartitioner. */
export function metadataPartitionOf({ topicId, partition }: RemotePartition, count: number): number {
  const id = Buffer.from(topicId, "base64url")
  const longHash = (at: number) => id.readInt32BE(at) ^ id.readInt32BE(at + 4)
  const key = Buffer.alloc(4)
  key.writeInt32BE([longHash(8), longHash(0), partition].reduce((hash, part) => (Math.imul(31, hash) + part) | 0, 1))
  return (murmur2(key) & 0x7fffffff) % count
}

const frameVersion = 1
/** The custom metadata: a format byte, the writer's leader epoch, and the place of the trailer. */
const customFormat = 0x4f
const customBytes = 21

function encodeCustom({ leaderEpoch, trailerPosition, trailerBytes, trailerChecksum }: SegmentUpdate): Buffer {
  const bytes = Buffer.alloc(customBytes, customFormat)
  bytes.writeInt32BE(leaderEpoch, 1)
  setInt64(bytes, 5, trailerPosition)
  bytes.writeInt32BE(trailerBytes, 13)
  bytes.writeUInt32BE(trailerChecksum, 17)
  return bytes
}

/** Undefined: a plugin of Apache Kafka has written the segment, in a format of its own. */
function decodeCustom(segmentId: Uuid, state: number, bytes: Buffer | null): SegmentUpdate | undefined {
  if (bytes?.length !== customBytes || bytes[0] !== customFormat) return undefined
  return {
    segmentId,
    state,
    leaderEpoch: bytes.readInt32BE(1),
    trailerPosition: Number(bytes.readBigInt64BE(5)),
    trailerBytes: bytes.readInt32BE(13),
    trailerChecksum: bytes.readUInt32BE(17),
  }
}

export const segmentCodec: ShardCodec<SegmentRecord> = {
  isKeyless: true,
  write({ partition, value, brokerId, timeMs: eventTimestampMs }, writer) {
    const valueAt = writer.length
    const topicIdPartition = { name: partition.topic, id: partition.topicId, partition: partition.partition }
    writer.uvarint(frameVersion)
    writer.uvarint({ added, updated, partition: partitionDeleted }[value.kind].key)
    writer.uvarint(0)
    if (value.kind === "partition") {
      const record = { topicIdPartition, brokerId, eventTimestampMs, remotePartitionDeleteState: value.state }
      partitionDeleted.encode(writer, record, 0)
      return valueAt
    }
    const update = {
      remoteLogSegmentId: { topicIdPartition, id: value.segment.segmentId },
      brokerId,
      eventTimestampMs,
      customMetadata: encodeCustom(value.segment),
      remoteLogSegmentState: value.segment.state,
    }
    if (value.kind === "updated") updated.encode(writer, update, 0)
    else {
      const { startOffset, endOffset, maxTimestamp, epochs, bytes, hasAborted } = value.segment
      const record = {
        ...update,
        startOffset,
        endOffset: endOffset - 1,
        maxTimestampMs: maxTimestamp,
        segmentLeaderEpochs: epochs.map(({ epoch, startOffset: offset }) => ({ leaderEpoch: epoch, offset })),
        segmentSizeInBytes: bytes,
        txnIndexEmpty: !hasAborted,
      }
      added.encode(writer, record, 0)
    }
    return valueAt
  },
  decode(cursor) {
    const { reader, valueAt, valueBytes, offset } = cursor
    if (valueBytes < 3) return undefined
    reader.position = valueAt
    const [frame, key, version] = [reader.uvarint(), reader.uvarint(), reader.uvarint()]
    if (frame !== frameVersion || version !== 0) return undefined
    const found = (
      { name, id, partition }: { name: string; id: Uuid; partition: number },
      { brokerId, eventTimestampMs }: { brokerId: BrokerId; eventTimestampMs: number },
      value: SegmentEvent | undefined,
    ): SegmentRecord | undefined => {
      if (reader.position > valueAt + valueBytes)
        throw new MalformedError(`record ${offset} of ${remoteLogMetadataTopic}`)
      return (
        value && {
          partition: { topic: name, topicId: id, partition },
          value,
          brokerId,
          timeMs: eventTimestampMs,
          offset,
        }
      )
    }
    if (key === partitionDeleted.key) {
      const record = partitionDeleted.read(reader, 0)
      return found(record.topicIdPartition, record, { kind: "partition", state: record.remotePartitionDeleteState })
    }
    if (key === updated.key) {
      const record = updated.read(reader, 0)
      const { topicIdPartition, id } = record.remoteLogSegmentId
      const segment = decodeCustom(id, record.remoteLogSegmentState, record.customMetadata)
      return found(topicIdPartition, record, segment && { kind: "updated", segment })
    }
    if (key !== added.key) return undefined
    const record = added.read(reader, 0)
    const { topicIdPartition, id } = record.remoteLogSegmentId
    const update = decodeCustom(id, record.remoteLogSegmentState, record.customMetadata)
    const content = {
      startOffset: record.startOffset,
      endOffset: record.endOffset + 1,
      maxTimestamp: record.maxTimestampMs,
      bytes: record.segmentSizeInBytes,
      epochs: record.segmentLeaderEpochs.map(({ leaderEpoch: epoch, offset: startOffset }) => ({ epoch, startOffset })),
      hasAborted: !record.txnIndexEmpty,
    }
    const segment = update && updatedSegment(content, update)
    return found(topicIdPartition, record, segment && { kind: "added", segment })
  },
}
