/**
 * Measures the lag of a group in one partition, in records and in time.
 *
 * The lag in time is the age of the first record that the group has not committed yet, so it is 0 if there are no new
 * records. The time comes from the header of the record's batch, so the lag can be a little too large. Only the leader
 * of the partition knows the lag.
 */
import type { Offset } from "../base/ids.js"
import { isFileRegion, type Payload } from "../env/env.js"
import {
  attributeBits,
  batchAttributes,
  batchBaseTimestamp,
  batchHeaderBytes,
  batchMaxTimestamp,
} from "../protocol/batch-header.js"
import type { Partition } from "../replication/partition.js"
import type { Tiering } from "../replication/tiered/tiering.js"

export interface Lag {
  /** End of the readable records. -1: unknown on this broker, like the other fields. */
  readonly endOffset: Offset
  readonly records: number
  readonly ms: number
}

const unknownLag: Lag = { endOffset: -1, records: -1, ms: -1 }

/** `partition` is undefined if this broker has no replica. */
export async function lagOf(
  partition: Partition | undefined,
  committedOffset: Offset,
  nowMs: number,
  tiering?: Tiering,
): Promise<Lag> {
  const records = recordsBehind(partition, committedOffset)
  if (partition === undefined || records < 0) return unknownLag
  const endOffset = partition.lastStableOffset
  return { endOffset, records, ms: records === 0 ? 0 : await msBehind(partition, committedOffset, nowMs, tiering) }
}

/** Cheap. -1: unknown on this broker. */
export function recordsBehind(partition: Partition | undefined, committedOffset: Offset): number {
  if (partition === undefined || !partition.isLeader) return -1
  return Math.max(0, partition.lastStableOffset - Math.max(committedOffset, partition.logStartOffset))
}

/** For a group with a lag; may read from the disk. -1: unreadable. A remote offset counts as the end of its segment. */
export async function msBehind(
  partition: Partition,
  committedOffset: Offset,
  nowMs: number,
  tiering?: Tiering,
): Promise<number> {
  const offset = Math.max(committedOffset, partition.logStartOffset)
  const timestampMs =
    tiering !== undefined && offset < partition.log.localStartOffset
      ? tiering.replicaOf(partition).maxTimestampAt(offset)
      : await timestampAt(partition, offset)
  return timestampMs < 0 ? -1 : Math.max(0, nowMs - timestampMs)
}

/** The timestamp of the batch with the offset; -1 if it is unreadable. */
async function timestampAt(partition: Partition, offset: Offset): Promise<number> {
  const read = await partition.read(
    {
      fetchOffset: offset,
      maxBytes: batchHeaderBytes,
      minOneMessage: true,
      currentLeaderEpoch: -1,
      lastFetchedEpoch: -1,
    },
    "read_committed",
  )
  if (read.records === undefined) return -1
  try {
    const [first] = read.records.payloads
    const header = first === undefined ? undefined : await headerOf(first)
    if (header === undefined) return -1
    const baseTimestamp = batchBaseTimestamp(header)
    // With LogAppendTime, the broker stores only the maximum timestamp. The other one remains that of the producer.
    // Compaction replaces the base timestamp by the time at which tombstones expire.
    const { logAppendTime, deleteHorizon } = attributeBits
    const isOther = (batchAttributes(header) & (logAppendTime | deleteHorizon)) !== 0
    return baseTimestamp < 0 || isOther ? batchMaxTimestamp(header) : baseTimestamp
  } finally {
    read.records.release()
  }
}

async function headerOf(payload: Payload): Promise<Buffer | undefined> {
  if (!isFileRegion(payload)) return payload.length < batchHeaderBytes ? undefined : (payload as Buffer)
  const header = Buffer.alloc(batchHeaderBytes)
  const count = await payload.file.read(header, 0, batchHeaderBytes, payload.position)
  return count < batchHeaderBytes ? undefined : header
}
