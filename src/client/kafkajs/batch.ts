/**
 * The batch of messages that kafkajs passes to `eachBatch`. Its high watermark is computed from the number of records
 * left to read.
 */
import type { BatchPayload } from "./event-payloads.js"
import type { KafkaMessage } from "./messages.js"

export interface Batch {
  topic: string
  partition: number
  highWatermark: string
  messages: KafkaMessage[]
  isEmpty(): boolean
  firstOffset(): string | null
  lastOffset(): string
  offsetLag(): string
  offsetLagLow(): string
}

/**
 * `start`: the first offset. `end`: the offset after the messages and after the markers and aborted records that follow
 * them. `lag`: number of records from there on.
 */
export function batchOf(
  { topic, partition }: { readonly topic: string; readonly partition: number },
  messages: KafkaMessage[],
  { start, end, lag }: { readonly start: bigint; readonly end: bigint; readonly lag: number },
): Batch {
  const first = String(start)
  const last = String(end - 1n)
  const highWatermark = end + BigInt(lag)
  const behind = (offset: string): string => String(highWatermark - 1n - BigInt(offset))
  return {
    ...{ topic, partition, messages, highWatermark: String(highWatermark) },
    isEmpty: () => messages.length === 0,
    firstOffset: () => first,
    lastOffset: () => last,
    offsetLag: () => behind(last),
    offsetLagLow: () => behind(first),
  }
}

/** The payload of the events at the start and the end of a batch. */
export function payloadOf(batch: Batch): BatchPayload {
  const { topic, partition, highWatermark, messages } = batch
  return {
    ...{ topic, partition, highWatermark, batchSize: messages.length },
    ...{ offsetLag: batch.offsetLag(), offsetLagLow: batch.offsetLagLow() },
    ...{ firstOffset: batch.firstOffset() ?? "", lastOffset: batch.lastOffset() },
  }
}
