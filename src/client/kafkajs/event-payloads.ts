/** Payloads of kafkajs's instrumentation events. */
import type { TopicOffsets } from "./consumer-types.js"

interface Member {
  readonly groupId: string
  readonly memberId: string
}

interface InGeneration extends Member {
  readonly groupGenerationId: number
}

/** A request that has got a response or has timed out. Times are in milliseconds. */
export interface RequestPayload {
  /** host:port */
  readonly broker: string
  readonly clientId: string
  /** Kafka's name, such as "Fetch". */
  readonly apiName: string
  readonly apiKey: number
  readonly apiVersion: number
  readonly correlationId: number
  readonly createdAt: number
  readonly sentAt: number
  /** Time before it was sent. */
  readonly pendingDuration: number
  /** Time after it was sent. */
  readonly duration: number
  /** Bytes of the response. */
  readonly size: number
}

export interface BatchPayload {
  readonly topic: string
  readonly partition: number
  readonly highWatermark: string
  readonly offsetLag: string
  readonly offsetLagLow: string
  readonly batchSize: number
  readonly firstOffset: string
  readonly lastOffset: string
}

interface QueuePayload {
  readonly broker: string
  readonly clientId: string
  readonly queueSize: number
}

type NetworkPayloads<Of extends string> = Readonly<
  Record<`${Of}.connect` | `${Of}.disconnect`, null> &
    Record<`${Of}.network.request` | `${Of}.network.request_timeout`, RequestPayload> &
    Record<`${Of}.network.request_queue_size`, QueuePayload>
>

interface GroupPayloads {
  readonly "consumer.heartbeat": InGeneration
  readonly "consumer.commit_offsets": InGeneration & { readonly topics: TopicOffsets[] }
  readonly "consumer.group_join": Member & {
    readonly duration: number
    readonly isLeader: boolean
    readonly leaderId: string
    readonly groupProtocol: string
    readonly memberAssignment: Record<string, number[]>
  }
  readonly "consumer.fetch_start": { readonly nodeId: number }
  readonly "consumer.fetch": { readonly numberOfBatches: number; readonly duration: number; readonly nodeId: number }
  readonly "consumer.start_batch_process": BatchPayload
  readonly "consumer.end_batch_process": BatchPayload & { readonly duration: number }
  readonly "consumer.stop": null
  readonly "consumer.crash": { readonly error: Error; readonly groupId: string; readonly restart: boolean }
  readonly "consumer.rebalancing": Member
  readonly "consumer.received_unsubscribed_topics": Member & {
    readonly generationId: number
    readonly assignedTopics: string[]
    readonly topicsSubscribed: string[]
    readonly topicsNotSubscribed: string[]
  }
}

export type EventPayloads = GroupPayloads &
  NetworkPayloads<"consumer"> &
  NetworkPayloads<"producer"> &
  NetworkPayloads<"admin">
