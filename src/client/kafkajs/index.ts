/**
 * `ottla/compat/kafkajs`: the API of kafkajs on top of Ottla's client.
 *
 * Programs only change their import. docs/reference/kafkajs.md lists the differences.
 */
import { createNodeEnv } from "../../core/env/node/index.js"
import { created, KafkaCore, type KafkaConfig } from "./kafka.js"
import { logLevel } from "./constants.js"
import { type LogEntry, lineOf } from "./logger.js"
import { tracerWarning } from "./tracer-warning.js"

let hasWarned = false

export class Kafka extends KafkaCore {
  constructor(config: KafkaConfig) {
    const write = (entry: LogEntry): void => {
      const { level } = entry
      const line = lineOf(entry)
      if (level === logLevel.ERROR) console.error(line)
      else if (level === logLevel.WARN) console.warn(line)
      else console.log(line)
    }
    super(createNodeEnv({ native: false, timersKeepAlive: true }), config, write, process.env.KAFKAJS_LOG_LEVEL)
  }

  protected override [created]<T>(client: T): T {
    const warning = hasWarned ? undefined : tracerWarning(globalThis)
    if (warning === undefined) return client
    hasWarned = true
    // Many programs turn off the log of kafkajs.
    process.emitWarning(warning, { code: "OTTLA_KAFKAJS_NOT_TRACED" })
    return client
  }
}

export type {
  Acl,
  AclEntry,
  AclFilter,
  AclResource,
  DeleteAclFilterResponses,
  DeleteAclResponse,
  DescribeAclResource,
  DescribeAclResponse,
  MatchingAcl,
} from "./acls.js"
export { Admin } from "./admin.js"
export type {
  IResourceConfig,
  ITopicConfig,
  ITopicMetadata,
  ITopicPartitionConfig,
  ResourceConfigQuery,
  SeekEntry,
} from "./admin.js"
export type { BrokerMetadata, Cluster } from "./assigner-cluster.js"
export { AssignerProtocol, type ISerializer, type MemberAssignment, type MemberMetadata } from "./assigner-protocol.js"
export {
  type Assigner,
  type Assignment,
  type GroupMember,
  type GroupMemberAssignment,
  type GroupState,
  type NamedAssigner,
  type PartitionAssigner,
  PartitionAssigners,
} from "./assigners.js"
export type { Batch } from "./batch.js"
export {
  AclOperationTypes,
  AclPermissionTypes,
  AclResourceTypes,
  CompressionTypes,
  ConfigResourceTypes,
  ConfigSource,
  logLevel,
  ResourcePatternTypes,
} from "./constants.js"
export { Consumer } from "./consumer.js"
export type {
  ConsumerConfig,
  ConsumerRunConfig,
  ConsumerSubscribeTopic,
  ConsumerSubscribeTopics,
  EachBatchPayload,
  EachMessagePayload,
  Offsets,
  PartitionOffset,
  TopicOffsets,
  TopicPartitionOffset,
  TopicPartitionOffsetAndMetadata,
  TopicPartitions,
} from "./consumer-types.js"
export type { AuthenticationProviderArgs, Authenticator, Mechanism, SaslAuthenticateArgs } from "./custom-mechanism.js"
export {
  KafkaJSAggregateError,
  KafkaJSAlterPartitionReassignmentsError,
  KafkaJSBrokerNotFound,
  KafkaJSConnectionError,
  KafkaJSCreateTopicError,
  KafkaJSDeleteGroupsError,
  KafkaJSDeleteTopicRecordsError,
  KafkaJSError,
  KafkaJSNonRetriableError,
  KafkaJSNotImplemented,
  KafkaJSNumberOfRetriesExceeded,
  KafkaJSOffsetOutOfRange,
  KafkaJSProtocolError,
  KafkaJSSASLAuthenticationError,
  KafkaJSTimeout,
} from "./errors.js"
export type { EventPayloads } from "./event-payloads.js"
export type { InstrumentationEvent, RemoveInstrumentationEventListener } from "./events.js"
export type {
  ConsumerGroupState,
  GroupDescription,
  GroupDescriptions,
  MemberDescription,
} from "./group-descriptions.js"
export type { BrokersFunction, KafkaConfig } from "./kafka.js"
export type { LogEntry, Logger, LoggerEntryContent, logCreator } from "./logger.js"
export type { IHeaders, KafkaMessage, Message } from "./messages.js"
export {
  KafkaJSConnectionClosedError,
  KafkaJSGroupCoordinatorNotFound,
  KafkaJSLockTimeout,
  KafkaJSMetadataNotLoaded,
  KafkaJSPartialMessageError,
  KafkaJSRequestTimeoutError,
  KafkaJSServerDoesNotSupportApiKey,
  KafkaJSStaleTopicMetadataAssignment,
  KafkaJSTopicMetadataNotLoaded,
  KafkaJSUnsupportedMagicByteInMessageSet,
} from "./other-errors.js"
export { type ICustomPartitioner, type PartitionerArgs, type PartitionMetadata, Partitioners } from "./partitioners.js"
export { Producer } from "./producer.js"
export type {
  ProducerBatch,
  ProducerConfig,
  ProducerParts,
  ProducerRecord,
  RecordMetadata,
  RecordSink,
  TopicMessages,
} from "./producer.js"
export type { RetryOptions } from "./retry.js"
export type { OauthbearerProviderResponse, SASLMechanism, SASLOptions } from "./security.js"
export type { Transaction } from "./transaction.js"
export type {
  AdminConfig,
  AdminEvents,
  ConfigEntries,
  ConfigSynonyms,
  ConnectEvent,
  ConsumerCommitOffsetsEvent,
  ConsumerCrashEvent,
  ConsumerEachBatchPayload,
  ConsumerEachMessagePayload,
  ConsumerEndBatchProcessEvent,
  ConsumerEvents,
  ConsumerFetchEvent,
  ConsumerFetchStartEvent,
  ConsumerGroupJoinEvent,
  ConsumerHeartbeatEvent,
  ConsumerRebalancingEvent,
  ConsumerReceivedUnsubcribedTopicsEvent,
  ConsumerStartBatchProcessEvent,
  DefaultPartitioner,
  DeleteGroupsResult,
  DescribeConfigResponse,
  DisconnectEvent,
  EachBatchHandler,
  EachMessageHandler,
  FetchOffsetsPartition,
  GroupOverview,
  IMemberAssignment,
  IResourceConfigEntry,
  LegacyPartitioner,
  ListPartitionReassignmentsResponse,
  OffsetsByTopicPartition,
  OngoingPartitionReassignment,
  OngoingTopicReassignment,
  PartitionReassignment,
  ProducerEvents,
  RecordBatchEntry,
  ReplicaAssignment,
  RequestEvent,
  RequestQueueSizeEvent,
  RequestTimeoutEvent,
  TopicPartition,
  ValueOf,
} from "./type-names.js"

/** In kafkajs, programs add codecs here. Ottla has all codecs and ignores these entries. */
export const CompressionCodecs: Record<number, unknown> = {}

/** For ES modules that import kafkajs, a CommonJS module, as a whole: `import kafkajs from "kafkajs"`. */
export * as default from "./index.js"
