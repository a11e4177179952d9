/**
 * `ottla/client`: a producer, a consumer and an admin client for everything that supports Kafka's protocol.
 *
 * Requests, sent records and read batches are published on the channels `ottla:client:request` (RequestEvent),
 * `ottla:producer:send` (SendEvent) and `ottla:consumer:batch` (BatchEvent) of `node:diagnostics_channel`.
 */
import type { Env, LogLevel } from "../core/env/env.js"
import { createNodeEnv } from "../core/env/node/index.js"
import type { AvroInput, AvroValue } from "../core/schema/avro/infer.js"
import type { JsonSchemaValue } from "../core/schema/json/infer.js"
import type { Codec } from "./typed/codecs.js"
import { ClientCore } from "./core.js"
import { channels } from "./tracing/channels.js"
import type { ClientOptions } from "./options/options.js"
import type { Renewable } from "./options/renewable.js"
import { registryOptionsOf, schemaCodec } from "./schema/codec.js"
import type { SchemaOptions } from "./schema/options.js"
import { RegistryClient } from "./schema/registry-client.js"
import { type RegistryOptions, webTransport } from "./schema/transport.js"

const clientEnv = (): Env => createNodeEnv({ native: false, timersKeepAlive: true })

export class Client extends ClientCore {
  constructor(options: Renewable<ClientOptions> = {}) {
    const env = clientEnv()
    const to = (level: LogLevel) => (message: string, fields?: object) => env.log.log(level, message, { ...fields })
    const logger = options.logger ?? { info: to("info"), warn: to("warn"), error: to("error") }
    super(env, { ...options, logger, tracing: options.tracing ?? true }, channels)
  }
}

/** The client of a schema registry. It has no connection to close. */
export class SchemaRegistry extends RegistryClient {
  constructor(options: RegistryOptions["url"] | Renewable<RegistryOptions>) {
    super(webTransport(clientEnv(), registryOptionsOf(options)))
  }
}

/**
 * A codec whose schemas are in a registry. With `avro`, `json` or `protobuf` it writes with that schema, otherwise with
 * the latest version at the time of its first record. It reads the records of all versions.
 */
export function schema<const S extends object | AvroPrimitive>(
  options: Renewable<SchemaOptions> & { readonly avro: S; readonly logicalTypes: true },
): Codec<AvroValue<S, true>, AvroInput<S, true>>
export function schema<const S extends object>(
  options: Renewable<SchemaOptions> & { readonly json: S; readonly logicalTypes: true },
): Codec<JsonSchemaValue<S, true>>
export function schema<const S extends object | AvroPrimitive>(
  options: Renewable<SchemaOptions> & { readonly avro: S },
): Codec<AvroValue<S>, AvroInput<S>>
export function schema<const S extends object>(
  options: Renewable<SchemaOptions> & { readonly json: S },
): Codec<JsonSchemaValue<S>>
export function schema<T = unknown, Sent = T>(options: Renewable<SchemaOptions>): Codec<T, Sent>
export function schema(options: Renewable<SchemaOptions>): Codec<unknown> {
  return schemaCodec(clientEnv(), options)
}

type AvroPrimitive = "null" | "boolean" | "int" | "long" | "float" | "double" | "bytes" | "string"

export type { AvroInput, AvroValue, JsonSchemaValue, RegistryOptions, Renewable, SchemaOptions }
export type { CompatibilityLevel } from "../core/schema/compatibility.js"
export type { SchemaReference, SchemaType } from "../core/schema/format.js"
export type { Closable } from "../core/env/node/close-on-signal.js"
export { closeOnSignal, type CloseOnSignalOptions } from "./close-on-signal.js"
export { Decimal } from "../core/schema/typed/decimal.js"
export { CalendarDate, TimeOfDay, Timestamp } from "../core/schema/typed/times.js"
export type { SaslExchange, SaslLogin } from "../core/security/connection-security.js"
export type { OauthOptions, PasswordOptions, SaslOptions } from "../core/security/sasl/logins.js"
export type { BearerToken, TokenProvider } from "../core/security/sasl/oauth-client.js"
export type { Acl, AclFilter, NewAcl } from "./admin/acls.js"
export type { Admin } from "./admin/admin.js"
export type {
  BrokerDescription,
  ClusterDescription,
  FeatureLevels,
  FeatureUpdate,
  QuorumDescription,
  QuorumMember,
  VoterName,
} from "./admin/cluster.js"
export type {
  ConfigChange,
  ConfigEntry,
  ConfigResource,
  ConfigSource,
  ConfigType,
  DescribeConfigsOptions,
  ResourceType,
} from "./admin/configs.js"
export type { DelegationToken, NewDelegationToken, TokenPeriodOptions } from "./admin/delegation-tokens.js"
export type { GroupLagOptions, PartitionLag } from "./admin/diagnosis/group-lag.js"
export type { CommittedOffset, NewOffset } from "./admin/group-offsets.js"
export type {
  GroupDescription,
  GroupExplanation,
  GroupId,
  GroupMember,
  ListedGroup,
  MemberName,
} from "./admin/groups.js"
export type {
  ComparingMirrors,
  MirrorComparison,
  MirrorDefinition,
  MirrorDescription,
  MirrorDifference,
  MirrorDifferenceKind,
  MirroredPartition,
  MirroredTopic,
  MirrorMode,
  Mirrors,
  MirrorSelection,
  MirrorState,
  MirrorSummary,
  MirrorTask,
} from "./admin/mirror-types.js"
export type { ExactMirrors } from "./admin/mirrors.js"
export type { TopicDeliveries } from "./admin/topic-deliveries.js"
export type { JobOptions } from "./admin/jobs.js"
export type { JobCounts, PartitionJobs, TopicJobs } from "./admin/topic-jobs.js"
export type { QuotaChange, QuotaEntity, QuotaFilter, QuotaName, Quotas, ThrottledClient } from "./admin/quotas.js"
export type { FoundOffset, OffsetAt, OffsetQuery, Producing } from "./admin/records.js"
export type { ClusterMetadata, ReplicaLog, StoredReplica } from "./admin/recovery.js"
export type { RemoteLog, RemotePart } from "./admin/remote-logs.js"
export type { LogDirectory, OngoingReassignment, Reassignment, ReplicaMove } from "./admin/replicas.js"
export type { CallOptions, Result } from "./cluster/routing.js"
export type { ShareOffset } from "./admin/share-groups.js"
export type {
  StreamsGroupDescription,
  StreamsGroupMember,
  StreamsInternalTopic,
  StreamsSubtopology,
  StreamsTask,
  StreamsTasks,
} from "./admin/streams-groups.js"
export type {
  CreatedTopic,
  ListedTopic,
  NewPartitions,
  NewTopic,
  PartitionDescription,
  TopicDescription,
  ValidateOptions,
} from "./admin/topics.js"
export type {
  HangingTransaction,
  ListedTransaction,
  TransactionalId,
  TransactionDescription,
} from "./admin/transactions.js"
export type { NewUser, ScramMechanismName, UserDescription, UserSelection } from "./admin/users.js"
export type { Abortable } from "./abort.js"
export { bytes, type Codec, type CodecContext, json, string, type TopicCodec } from "./typed/codecs.js"
export type { Consumer } from "./consumer/consumer.js"
export type { OffsetAndMetadata } from "./consumer/group/commits.js"
export type { RetryOptions } from "./consumer/group/failed-records.js"
export type { GroupConsumer } from "./consumer/group/group-consumer.js"
export type { Joined } from "./consumer/group/membership.js"
export type { RebalanceEvent, RebalanceListener } from "./consumer/group/rebalance-listeners.js"
export type { RunOptions } from "./consumer/group/run-options.js"
export type { ConsumerRecord, Header, Headers, HeaderValue, RecordMetadata } from "./record.js"
export type { AcrossPartitions } from "./consumer/batch-wait.js"
export type { BatchesOptions, PollOptions, TopicPartition } from "./consumer/record-reader.js"
export {
  AuthenticationError,
  BrokerError,
  ClientError,
  ClosedError,
  CodecError,
  ConfigError,
  ConnectionError,
  GroupError,
  type NextStep,
  type SendResult,
  type Stored,
  TimeoutError,
  TransactionError,
  UnreadableError,
} from "./errors.js"
export type { Follower } from "./follow/follower.js"
export type { FollowConfig, PositionConfig } from "./follow/options.js"
export { PositionError, type PositionReason } from "./follow/position-error.js"
export { type NodeResponse, serverSentEvents, type ServerSentEventsOptions } from "./follow/server-sent-events.js"
export type { HandlerContext, RecordHandler } from "./handlers/call.js"
export type { Duration } from "./options/duration.js"
export type { Time } from "./options/time.js"
export type { BatchEvent, RequestEvent, SendEvent } from "./tracing/observer.js"
export type {
  AdminConfig,
  ClientLogger,
  ClientOptions,
  ConsumerConfig,
  ConsumerGroupConfig,
  ProducerConfig,
  TransactionalProducerConfig,
  Until,
} from "./options/options.js"
export type { Settled } from "./producer/deliveries.js"
export type { Producer } from "./producer/producer.js"
export type { ProducerRecord } from "./producer-record.js"
export type { ProcessOptions, RecordsHandler } from "./transactions/exactly-once.js"
export type { GroupOffsetsToSend, Transaction } from "./transactions/transaction.js"
export type { TransactionalProducer } from "./transactions/transactional-producer.js"
export type {
  DeadLetter,
  DeadLetterOptions,
  DeadLetters,
  Redriven,
  RedriveOptions,
  SendBackOptions,
} from "./queue/dead-letters.js"
export type { Delivery } from "./queue/delivery.js"
export { type Job, type JobConfig, JobError } from "./queue/job.js"
export type { JobState, JobStatus, KnownJobStatus } from "./queue/job-status.js"
export { LockLostError } from "./queue/lock.js"
export type {
  AcceptOptions,
  JobContext,
  JobHandler,
  QueueConfig,
  QueueLimit,
  QueueRunOptions,
  ReceiveOptions,
  ReleaseOptions,
} from "./queue/options.js"
export type { Queue } from "./queue/queue.js"
export type { QueueRules } from "../core/config/queue-rules.js"
export type { Schedule, ScheduleConfig, ScheduleStatus } from "./schedule/schedule.js"
export { SchemaMismatchError, SchemaRegistryError } from "./schema-errors.js"
export type { SubjectContext } from "./schema/options.js"
export type {
  CompatibilityResult,
  NewSchema,
  RegistryConfig,
  RegistryMode,
  SchemaText,
  SchemaVersion,
} from "./schema/registry-client.js"
export type { SecurityOptions, TlsOptions } from "./options/security-options.js"
export type { StandardSchema } from "./typed/standard-schema.js"
export { readiness, type Status, type StuckRecord } from "./status.js"
export { Topic, topic, type TopicCodecs, type TypedProducerRecord, type TypedRecord } from "./typed/topic.js"
