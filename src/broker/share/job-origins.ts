/** Reads from the record of a job whether a redrive or an outbox has sent it. */
import type { Offset } from "../../core/base/ids.js"
import { retryTopicOf } from "../../core/config/letter-topics.js"
import { isTransactionalBatch } from "../../core/protocol/batch-header.js"
import { eventIdHeader, headerOf, isForOtherGroup, redrivenOf } from "../../core/protocol/job-headers.js"
import type { RecordView } from "../../core/protocol/record-batch.js"
import type { Chunk } from "./chunk.js"
import type { LoadedPartition } from "./loaded-partition.js"
import { isAppendedAgain } from "./unique-jobs.js"

type Queue = Pick<LoadedPartition, "groupId" | "partition">

export interface FirstPlace {
  readonly topic: string
  readonly partition: number
  readonly offset: Offset
}

/** The key of a record that gets an outcome when it ends. Undefined: it gets none. */
export function jobKeyOf(record: RecordView, { groupId, partition: { topic } }: Queue): Buffer | undefined {
  if (!record.key || (record.value === null && !record.isOutline)) return undefined
  return isForOtherGroup({ topic, headers: record.headers }, groupId) ? undefined : record.key
}

/** Where the job was before its redrive. Undefined: no redrive has stored it. */
export function firstPlaceOf(record: RecordView, { groupId, partition }: Queue): FirstPlace | undefined {
  const origin = redrivenOf(record)?.origin
  if (origin !== undefined && retryTopicOf(groupId, origin.topic) === partition.topic)
    return { ...origin, offset: Number(origin.offset) }
  if (!isAppendedAgain(record)) return undefined
  const offset = Number(headerOf(record, "__dlq.errors.offset")?.toString())
  if (!(Number.isInteger(offset) && offset >= 0 && offset < record.offset)) return undefined
  return { topic: partition.topic, partition: partition.partition, offset }
}

export const hasEventId = (record: RecordView): boolean => headerOf(record, eventIdHeader) !== undefined

/** A relay writes only in transactions. Outside of one, the header is that of another record, or of a dead letter. */
export function isFromOutbox(record: RecordView, chunk: Chunk): boolean {
  if (!hasEventId(record)) return false
  return (
    isAppendedAgain(record) || isTransactionalBatch(chunk.bytes, chunk.batches[chunk.indexAt(record.offset)]!.start)
  )
}
