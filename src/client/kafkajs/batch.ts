/**
 * The batch of messages that kafkajs passes to `eachBatch`. Its high watermark is computed from the number of records
 * left to read.
 */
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
 * `end`: the offset after the messages and after the markers and aborted records that follow them. `lag`: number of
 * records from there on.
 */
export function batchOf(topic: string, partition: number, messages: KafkaMessage[], end: bigint, lag: number): Batch {
  const first = messages[0]?.offset ?? null
  const last = String(end - 1n)
  const highWatermark = end + BigInt(lag)
  const behind = (offset: string): string => String(highWatermark - 1n - BigInt(offset))
  return {
    ...{ topic, partition, messages, highWatermark: String(highWatermark) },
    isEmpty: () => messages.length === 0,
    firstOffset: () => first,
    lastOffset: () => last,
    offsetLag: () => behind(last),
    offsetLagLow: () => (first === null ? "0" : behind(first)),
  }
}
