/**
 * Refuses unknown options.
 *
 * If they were ignored, a client with a misspelt `bootstrap` or with `ssl` would connect to the wrong broker or without
 * encryption. The compiler compares these lists with the types of the options.
 */
import type { Acl } from "./admin/acls.js"
import type { NewPartitions, NewTopic } from "./admin/topics.js"
import type { RetryOptions } from "./consumer/group/failed-records.js"
import { ConfigError } from "./errors.js"
import type {
  AdminConfig,
  ClientOptions,
  ConsumerConfig,
  GroupConsumerConfig,
  ProducerConfig,
  TransactionalProducerConfig,
} from "./options.js"
import type { DeadLetterOptions, RedriveOptions } from "./queue/dead-letters.js"
import type { QueueConfig, QueueRunOptions, ReceiveOptions, ReleaseOptions } from "./queue/options.js"
import type { SchemaOptions } from "./schema/options.js"
import type { RegistryOptions } from "./schema/transport.js"
import type { TlsOptions } from "./security-options.js"

type Names<T> = Readonly<Record<keyof T, true>>

export const clientOptionNames: Names<ClientOptions> = {
  bootstrap: true,
  clientId: true,
  requestTimeoutMs: true,
  metadataMaxAgeMs: true,
  retryBackoffMs: true,
  retryBackoffMaxMs: true,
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
  lingerMs: true,
  batchBytes: true,
  maxRequestBytes: true,
  bufferBytes: true,
  maxInFlightRequests: true,
  deliveryTimeoutMs: true,
  maxBlockMs: true,
  compression: true,
  compressionLevel: true,
}

const transactionalProducer: Names<TransactionalProducerConfig> = {
  ...producer,
  transactionalId: true,
  transactionTimeoutMs: true,
}

const consumer: Names<ConsumerConfig> = {
  topics: true,
  partitions: true,
  from: true,
  until: true,
  maxWaitMs: true,
  minBytes: true,
  maxBytes: true,
  maxPartitionBytes: true,
  bufferBytes: true,
  isolationLevel: true,
  rack: true,
  checkCrcs: true,
  maxBlockMs: true,
}

const { partitions: _, ...shared } = consumer
const groupConsumer: Names<GroupConsumerConfig> = {
  ...shared,
  groupId: true,
  autoCommit: true,
  autoCommitIntervalMs: true,
  groupProtocol: true,
  groupInstanceId: true,
  sessionTimeoutMs: true,
  heartbeatIntervalMs: true,
  maxPollIntervalMs: true,
  rebalanceTimeoutMs: true,
  assignors: true,
  groupRemoteAssignor: true,
}

const retry: Names<RetryOptions> = { attempts: true, delayMs: true, delayMaxMs: true, when: true }

const queue: Names<QueueConfig> = {
  group: true,
  topics: true,
  from: true,
  isolationLevel: true,
  maxBytes: true,
  maxBlockMs: true,
}

const queueRun: Names<QueueRunOptions> = {
  timeoutMs: true,
  concurrency: true,
  retry: true,
  deadLetterTopic: true,
  signal: true,
  stopTimeoutMs: true,
}

const receive: Names<ReceiveOptions> = { max: true, wait: true, signal: true }

const release: Names<ReleaseOptions> = { delay: true }

const deadLetters: Names<DeadLetterOptions> = { group: true, deadLetterTopic: true }

const redrive: Names<RedriveOptions> = { max: true, ids: true, signal: true }

const admin: Names<AdminConfig> = { timeoutMs: true }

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
  timeoutMs: true,
  retries: true,
}

const all = {
  client: clientOptionNames,
  producer,
  "transactional producer": transactionalProducer,
  consumer,
  "consumer of a group": groupConsumer,
  retry,
  queue,
  "run of a queue": queueRun,
  "call of receive": receive,
  "call of release": release,
  "call of deadLetters": deadLetters,
  "call of peek or redrive": redrive,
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
  for (const [name, value] of Object.entries(given))
    if (value !== undefined && !Object.hasOwn(all[of], name) && !ignored.includes(name))
      throw new ConfigError(`${name}: a ${of} has no such option. Its options are ${Object.keys(all[of]).join(", ")}`)
}
