/** Further names of types that kafkajs exports, so that programs that use them compile. */

import type { Admin, IResourceConfig, ITopicConfig } from "./admin.js"
import type { Consumer } from "./consumer.js"
import type { ConsumerRunConfig, EachBatchPayload, EachMessagePayload, Offsets } from "./consumer-types.js"
import type { EventPayloads } from "./event-payloads.js"
import type { InstrumentationEvent } from "./events.js"
import type { KafkaCore } from "./kafka.js"
import type { KafkaMessage } from "./messages.js"
import type { ICustomPartitioner } from "./partitioners.js"
import type { Producer } from "./producer.js"

export type EachMessageHandler = NonNullable<ConsumerRunConfig["eachMessage"]>
export type EachBatchHandler = NonNullable<ConsumerRunConfig["eachBatch"]>
export type ConsumerEachMessagePayload = EachMessagePayload
export type ConsumerEachBatchPayload = EachBatchPayload
export type RecordBatchEntry = KafkaMessage
export type ValueOf<T> = T[keyof T]

export type ConsumerEvents = Consumer["events"]
export type ProducerEvents = Producer["events"]
export type AdminEvents = Admin["events"]
export type ConnectEvent = InstrumentationEvent<null>
export type DisconnectEvent = InstrumentationEvent<null>
type EventOf<Name extends keyof EventPayloads> = InstrumentationEvent<EventPayloads[Name]>
export type RequestEvent = EventOf<"consumer.network.request">
export type RequestTimeoutEvent = EventOf<"consumer.network.request_timeout">
export type RequestQueueSizeEvent = EventOf<"consumer.network.request_queue_size">
export type ConsumerHeartbeatEvent = EventOf<"consumer.heartbeat">
export type ConsumerCommitOffsetsEvent = EventOf<"consumer.commit_offsets">
export type ConsumerGroupJoinEvent = EventOf<"consumer.group_join">
export type ConsumerFetchStartEvent = EventOf<"consumer.fetch_start">
export type ConsumerFetchEvent = EventOf<"consumer.fetch">
export type ConsumerStartBatchProcessEvent = EventOf<"consumer.start_batch_process">
export type ConsumerEndBatchProcessEvent = EventOf<"consumer.end_batch_process">
export type ConsumerCrashEvent = EventOf<"consumer.crash">
export type ConsumerRebalancingEvent = EventOf<"consumer.rebalancing">
export type ConsumerReceivedUnsubcribedTopicsEvent = EventOf<"consumer.received_unsubscribed_topics">
export type OffsetsByTopicPartition = Offsets

export type GroupOverview = Awaited<ReturnType<Admin["listGroups"]>>["groups"][number]
export interface TopicPartition {
  topic: string
  partition: number
}

type Asked<Call extends (...args: never[]) => unknown> = NonNullable<Parameters<Call>[0]>
type Answer<Call extends (...args: never[]) => unknown> = Awaited<ReturnType<Call>>
export type IMemberAssignment = Record<string, number[]>
export type ReplicaAssignment = NonNullable<ITopicConfig["replicaAssignment"]>[number]
export type PartitionReassignment = Asked<Admin["alterPartitionReassignments"]>["topics"][number]
export type ListPartitionReassignmentsResponse = Answer<Admin["listPartitionReassignments"]>
export type OngoingTopicReassignment = ListPartitionReassignmentsResponse["topics"][number]
export type OngoingPartitionReassignment = OngoingTopicReassignment["partitions"][number]
export type IResourceConfigEntry = IResourceConfig["configEntries"][number]
export type DescribeConfigResponse = Answer<Admin["describeConfigs"]>
export type ConfigEntries = DescribeConfigResponse["resources"][number]["configEntries"][number]
export type ConfigSynonyms = ConfigEntries["configSynonyms"][number]
export type FetchOffsetsPartition = Answer<Admin["fetchOffsets"]>[number]["partitions"][number]
export type DeleteGroupsResult = Answer<Admin["deleteGroups"]>[number]
export type AdminConfig = Asked<KafkaCore["admin"]>
export type DefaultPartitioner = ICustomPartitioner
export type LegacyPartitioner = ICustomPartitioner
