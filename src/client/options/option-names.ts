/** Lists the names of the options of the client and of its parts. The compiler compares the lists with the types. */
import type { PasswordOptions } from "../../core/security/sasl/logins.js"
import type { ClientCredentials } from "../../core/security/sasl/token-sources.js"
import type { Acl } from "../admin/acls.js"
import type { MirrorSelection } from "../admin/mirror-types.js"
import type { NewPartitions, NewTopic } from "../admin/topics.js"
import type { CloseOnSignalOptions } from "../close-on-signal.js"
import type { RetryOptions } from "../consumer/group/failed-records.js"
import type { RunOptions } from "../consumer/group/run-options.js"
import type { BatchesOptions, PollOptions } from "../consumer/record-reader.js"
import type { FollowConfig, PositionConfig } from "../follow/options.js"
import type { ServerSentEventsOptions } from "../follow/server-sent-events.js"
import type {
  AdminConfig,
  ClientOptions,
  ConsumerConfig,
  ConsumerGroupConfig,
  ProducerConfig,
  TransactionalProducerConfig,
} from "./options.js"
import type { ProcessOptions } from "../producer/exactly-once.js"
import type { DeadLetterOptions, RedriveOptions, SendBackOptions } from "../queue/dead-letters.js"
import type { JobConfig } from "../queue/job.js"
import type {
  AcceptOptions,
  QueueConfig,
  QueueLimit,
  QueueRunOptions,
  ReceiveOptions,
  ReleaseOptions,
} from "../queue/options.js"
import type { ScheduleConfig } from "../schedule/schedule.js"
import type { SchemaOptions } from "../schema/options.js"
import type { RegistryOptions } from "../schema/transport.js"
import type { TlsOptions } from "./security-options.js"
import type { OptionNames } from "./unknown-options.js"

const client: OptionNames<ClientOptions> = {
  bootstrap: true,
  clientId: true,
  requestTimeout: true,
  metadataMaxAge: true,
  retryBackoff: true,
  maxRetryBackoff: true,
  allowAutoTopicCreation: true,
  logger: true,
  tracing: true,
  tls: true,
  sasl: true,
}

const tls: OptionNames<TlsOptions> = {
  ca: true,
  cert: true,
  key: true,
  pfx: true,
  passphrase: true,
  minVersion: true,
  maxVersion: true,
  ciphers: true,
  servername: true,
  rejectUnauthorized: true,
  checkServerIdentity: true,
}

const password: OptionNames<PasswordOptions> = {
  mechanism: true,
  username: true,
  password: true,
  isDelegationToken: true,
  authorizationId: true,
}

const oauth: OptionNames<ClientCredentials> & Readonly<Record<string, true>> = {
  mechanism: true,
  token: true,
  tokenFile: true,
  tokenEndpoint: true,
  clientId: true,
  clientSecret: true,
  scope: true,
  parameters: true,
  timeoutMs: true,
  tls: true,
  extensions: true,
}

const producer: OptionNames<ProducerConfig> = {
  acks: true,
  idempotent: true,
  linger: true,
  batchBytes: true,
  maxRequestBytes: true,
  bufferBytes: true,
  maxInFlightRequests: true,
  deliveryTimeout: true,
  maxBlock: true,
  compression: true,
  compressionLevel: true,
}

const transactionalProducer: OptionNames<TransactionalProducerConfig> = {
  ...producer,
  transactionalId: true,
  transactionTimeout: true,
}

const consumer: OptionNames<ConsumerConfig & { group?: undefined }> = {
  group: true,
  topics: true,
  partitions: true,
  from: true,
  until: true,
  maxWait: true,
  minBytes: true,
  maxBytes: true,
  maxPartitionBytes: true,
  bufferBytes: true,
  isolationLevel: true,
  rack: true,
  checkCrcs: true,
  maxBlock: true,
}

const { partitions: _, ...shared } = consumer
const groupConsumer: OptionNames<ConsumerGroupConfig> = {
  ...shared,
  autoCommit: true,
  autoCommitInterval: true,
  groupProtocol: true,
  groupInstanceId: true,
  sessionTimeout: true,
  heartbeatInterval: true,
  maxPollInterval: true,
  rebalanceTimeout: true,
  assignors: true,
  groupRemoteAssignor: true,
}

const poll: OptionNames<PollOptions> = { max: true, timeout: true, signal: true }

const batches: OptionNames<BatchesOptions> = { max: true, acrossPartitions: true, maxWait: true, signal: true }

const process: OptionNames<ProcessOptions> = { ...batches, commitInterval: true }

const retry: OptionNames<RetryOptions> = { attempts: true, delay: true, maxDelay: true, when: true }

const queue: OptionNames<QueueConfig> = {
  group: true,
  topics: true,
  from: true,
  isolationLevel: true,
  maxBytes: true,
  maxBlock: true,
  unique: true,
  limit: true,
  priorities: true,
  results: true,
}

const job: OptionNames<JobConfig> = { group: true, topic: true, key: true, results: true }

const limit: OptionNames<QueueLimit> = { jobs: true, per: true, concurrency: true }

const schedule: OptionNames<ScheduleConfig> = {
  name: true,
  cron: true,
  timeZone: true,
  topic: true,
  key: true,
  value: true,
  headers: true,
}

const position: OptionNames<PositionConfig> = { topic: true, key: true, signal: true }

const follower: OptionNames<FollowConfig> = { ...position, from: true, maxGap: true }

const serverSentEvents: OptionNames<ServerSentEventsOptions<unknown>> = { data: true, heartbeat: true }

const queueRun: OptionNames<QueueRunOptions> = {
  timeout: true,
  concurrency: true,
  retry: true,
  deadLetterTopic: true,
  signal: true,
  stopTimeout: true,
}

const consumerRun: OptionNames<RunOptions> = { ...queueRun, order: true }

const receive: OptionNames<ReceiveOptions> = { max: true, wait: true, signal: true }

const accept: OptionNames<AcceptOptions> = { result: true }

const release: OptionNames<ReleaseOptions> = { delay: true }

const deadLetters: OptionNames<DeadLetterOptions> = { group: true, deadLetterTopic: true }

const letterSelection: OptionNames<RedriveOptions> = { max: true, ids: true, signal: true }

const redrive: OptionNames<SendBackOptions> = { ...letterSelection, includeOutdated: true }

const admin: OptionNames<AdminConfig> = { timeout: true }

const newTopic: OptionNames<NewTopic> = {
  name: true,
  partitions: true,
  replicationFactor: true,
  assignments: true,
  configs: true,
}

const newPartitions: OptionNames<NewPartitions> = { name: true, count: true, assignments: true }

const acl: OptionNames<Acl> = {
  principal: true,
  operation: true,
  resourceType: true,
  resourceName: true,
  patternType: true,
  host: true,
  permission: true,
}

const mirrorSelection: OptionNames<MirrorSelection> = {
  topics: true,
  failBack: true,
  promotion: true,
  accept: true,
  onComparison: true,
  readBytes: true,
  quietMs: true,
  timeout: true,
  signal: true,
  onWaiting: true,
}

const schema: OptionNames<SchemaOptions> = {
  registry: true,
  logicalTypes: true,
  readCheck: true,
  avro: true,
  json: true,
  protobuf: true,
  messageName: true,
  references: true,
  subjectStrategy: true,
  subject: true,
  autoRegister: true,
  normalize: true,
  version: true,
  id: true,
}

const registry: OptionNames<RegistryOptions> = {
  url: true,
  username: true,
  password: true,
  token: true,
  tls: true,
  timeout: true,
  retries: true,
}

const closeOnSignal: OptionNames<CloseOnSignalOptions> = { stopTimeout: true }

export const optionNames = {
  client,
  tls,
  password,
  oauth,
  producer,
  transactionalProducer,
  consumer,
  groupConsumer,
  poll,
  batches,
  process,
  consumerRun,
  retry,
  queue,
  limit,
  schedule,
  follower,
  position,
  serverSentEvents,
  queueRun,
  receive,
  accept,
  release,
  job,
  deadLetters,
  letterSelection,
  redrive,
  closeOnSignal,
  admin,
  newTopic,
  newPartitions,
  acl,
  mirrorSelection,
  schema,
  registry,
}
