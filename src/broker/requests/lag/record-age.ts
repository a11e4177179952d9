/**
 * Measures the lag in time: the age of the first record that waits for a group.
 *
 * Transaction markers and aborted records do not wait. The time comes from the header of the record's batch, so the
 * age can be a little too large.
 */
import type { Offset } from "../../../core/base/ids.js"
import { DiskError, isFileRegion, type Payload } from "../../../core/env/env.js"
import {
  attributeBits,
  batchAttributes,
  batchBaseTimestamp,
  batchHeaderBytes,
  batchLastOffset,
  batchMaxTimestamp,
  batchProducerId,
  batchRecordCount,
  isControlBatch,
  isOldFormat,
  isTransactionalBatch,
} from "../../../core/protocol/batch-header.js"
import type { Partition } from "../../replication/partition.js"
import type { Tiering } from "../../replication/tiered/tiering.js"

const skippedBatchesMax = 100

/** May read from the disk. 0: no record waits. -1: unknown. A remote offset counts as the end of its segment. */
export async function recordAgeMs(
  partition: Partition,
  from: Offset,
  nowMs: number,
  tiering?: Tiering,
): Promise<number> {
  const ageOf = (timestampMs: number): number => (timestampMs < 0 ? -1 : Math.max(0, Math.round(nowMs - timestampMs)))
  let offset = Math.max(from, partition.logStartOffset)
  if (tiering !== undefined && offset < partition.log.localStartOffset)
    return ageOf(tiering.replicaOf(partition).maxTimestampAt(offset))
  for (let skipped = 0; offset < partition.highWatermark; skipped++) {
    // The log may be deleted, or its disk fail, in the meantime.
    const batch = await batchAt(partition, offset).catch((error: unknown) => {
      if (error instanceof DiskError) return undefined
      throw error
    })
    if (batch === undefined) return -1
    // At the limit, an age that is too large is better than an alert that stays silent.
    if (batch.hasRecords || skipped === skippedBatchesMax) return ageOf(timestampOf(batch.header))
    offset = batchLastOffset(batch.header) + 1
  }
  return 0
}

/** Undefined: it is unreadable. */
async function batchAt(
  partition: Partition,
  fetchOffset: Offset,
): Promise<{ header: Buffer; hasRecords: boolean } | undefined> {
  const { records, aborted = [] } = await partition.read(
    { fetchOffset, maxBytes: batchHeaderBytes, minOneMessage: true, currentLeaderEpoch: -1, lastFetchedEpoch: -1 },
    fetchOffset < partition.lastStableOffset ? "read_committed" : "read_uncommitted",
  )
  try {
    const header = records?.payloads[0] && (await headerOf(records.payloads[0]))
    if (header === undefined) return undefined
    const last = batchLastOffset(header)
    const isAborted =
      isTransactionalBatch(header) &&
      aborted.some(
        (each) => each.producerId === batchProducerId(header) && each.firstOffset <= last && last <= each.lastOffset,
      )
    const isEmpty = !isOldFormat(header) && batchRecordCount(header) === 0
    return { header, hasRecords: !isControlBatch(header) && !isAborted && !isEmpty }
  } finally {
    records?.release()
  }
}

function timestampOf(header: Buffer): number {
  const baseTimestamp = batchBaseTimestamp(header)
  // With LogAppendTime, the broker stores only the maximum timestamp. The other one remains that of the producer.
  // Compaction replaces the base timestamp by the time at which tombstones expire.
  const { logAppendTime, deleteHorizon } = attributeBits
  const isOther = isOldFormat(header) || (batchAttributes(header) & (logAppendTime | deleteHorizon)) !== 0
  return baseTimestamp < 0 || isOther ? batchMaxTimestamp(header) : baseTimestamp
}

async function headerOf(payload: Payload): Promise<Buffer | undefined> {
  if (!isFileRegion(payload))
    return payload.length < batchHeaderBytes ? undefined : Buffer.from(payload.subarray(0, batchHeaderBytes))
  const header = Buffer.alloc(batchHeaderBytes)
  const count = await payload.file.read(header, 0, batchHeaderBytes, payload.position)
  return count < batchHeaderBytes ? undefined : header
}
