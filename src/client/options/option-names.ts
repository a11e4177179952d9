/**
 * Refuses unknown options.
 *
 * If they were ignored, a client with a misspelt `bootstrap` or with `ssl` would connect to the wrong broker or without
 * encryption. The compiler compares these lists with the types of the options.
 */
import type { Acl } from "../admin/acls.js"
import type { NewPartitions, NewTopic } from "../admin/topics.js"
import type { CloseOnSignalOptions } from "../close-on-signal.js"
import type { RetryOptions } from "../consumer/group/failed-records.js"
import { ConfigError } from "../errors.js"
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
import type { DeadLetterOptions, RedriveOptions, SendBackOptions } from "../queue/dead-letters.js"
import type { QueueConfig, QueueLimit, QueueRunOptions, ReceiveOptions, ReleaseOptions } from "../queue/options.js"
import type { ScheduleConfig } from "../schedule/schedule.js"
import type { SchemaOptions } from "../schema/options.js"
import type { RegistryOptions } from "../schema/transport.js"
import type { TlsOptions } from "./security-options.js"
import { type ReleasedName, releasedNames, withReleasedNames } from "./released-names.js"

type Names<T> = Readonly<Record<Exclude<keyof T, ReleasedName>, true>>

export const clientOptionNames: Names<ClientOptions> = {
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

export const tlsOptionNames: Names<TlsOptions> = {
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

const producer: Names<ProducerConfig> = {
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

const transactionalProducer: Names<TransactionalProducerConfig> = {
  ...producer,
  transactionalId: true,
  transactionTimeout: true,
}

const consumer: Names<ConsumerConfig> = {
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
const groupConsumer: Names<ConsumerGroupConfig> = {
  ...shared,
  group: true,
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

const retry: Names<RetryOptions> = { attempts: true, delay: true, maxDelay: true, when: true }

const queue: Names<QueueConfig> = {
  group: true,
  topics: true,
  from: true,
  isolationLevel: true,
  maxBytes: true,
  maxBlock: true,
  unique: true,
  limit: true,
}

const limit: Names<QueueLimit> = { jobs: true, per: true, concurrency: true }

const schedule: Names<ScheduleConfig> = {
  name: true,
  cron: true,
  timeZone: true,
  topic: true,
  key: true,
  value: true,
  headers: true,
}

const position: Names<PositionConfig> = { topic: true, key: true, signal: true }

const follower: Names<FollowConfig> = { ...position, from: true, maxGap: true }

const serverSentEvents: Names<ServerSentEventsOptions<unknown>> = { data: true, heartbeat: true }

const queueRun: Names<QueueRunOptions> = {
  timeout: true,
  concurrency: true,
  retry: true,
  deadLetterTopic: true,
  signal: true,
  stopTimeout: true,
}

const receive: Names<ReceiveOptions> = { max: true, wait: true, signal: true }

const release: Names<ReleaseOptions> = { delay: true }

const deadLetters: Names<DeadLetterOptions> = { group: true, deadLetterTopic: true }

const letterSelection: Names<RedriveOptions> = { max: true, ids: true, signal: true }

const redrive: Names<SendBackOptions> = { ...letterSelection, includeOutdated: true }

const admin: Names<AdminConfig> = { timeout: true }

const newTopic: Names<NewTopic> = {
  name: true,
  partitions: true,
  replicationFactor: true,
  assignments: true,
  configs: true,
}

const newPartitions: Names<NewPartitions> = { name: true, count: true, assignments: true }

const acl: Names<Acl> = {
  principal: true,
  operation: true,
  resourceType: true,
  resourceName: true,
  patternType: true,
  host: true,
  permission: true,
}

const schema: Names<SchemaOptions> = {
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

const registry: Names<RegistryOptions> = {
  url: true,
  username: true,
  password: true,
  token: true,
  tls: true,
  timeout: true,
  retries: true,
}

const closeOnSignal: Names<CloseOnSignalOptions> = { stopTimeout: true }

const all = {
  client: clientOptionNames,
  producer,
  "transactional producer": transactionalProducer,
  consumer,
  "consumer of a group": groupConsumer,
  retry,
  queue,
  limit,
  schedule,
  follower,
  "call of position": position,
  "call of serverSentEvents": serverSentEvents,
  "run of a queue": queueRun,
  "call of receive": receive,
  "call of release": release,
  "call of deadLetters": deadLetters,
  "call of peek, count or drop": letterSelection,
  "call of redrive": redrive,
  "call of closeOnSignal": closeOnSignal,
  admin,
  "new topic": newTopic,
  "topic in createPartitions": newPartitions,
  "TLS connection": tlsOptionNames,
  "rule or filter of ACLs": acl,
  schema,
  "schema registry": registry,
}

/** Errors: ConfigError, which names the option and all known ones. `ignored`: further names that are accepted. */
export function refuseUnknownOptions(of: keyof typeof all, given: object, ignored: readonly string[] = []): void {
  if (typeof given !== "object" || given === null)
    throw new ConfigError(
      `the options of a ${of} are an object, not ${typeof given === "string" ? "a text" : String(given)}. Its options are ${Object.keys(all[of]).join(", ")}`,
    )
  const accepted = [...ignored, ...Object.values(releasedNames[of as keyof typeof releasedNames] ?? {})]
  for (const [name, value] of Object.entries(given))
    if (value !== undefined && !Object.hasOwn(all[of], name) && !accepted.includes(name))
      throw new ConfigError(`${name}: a ${of} has no such option. Its options are ${Object.keys(all[of]).join(", ")}`)
}

/** Refuses unknown options, and returns the others as `withReleasedNames` does. Errors: ConfigError. */
export function checkedOptions<T extends object>(of: keyof typeof all & keyof typeof releasedNames, given: T): T {
  refuseUnknownOptions(of, given)
  return withReleasedNames(of, given)
}
