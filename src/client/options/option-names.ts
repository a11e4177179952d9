/**
 * Lists the names of the options that this folder declares. The compiler compares the lists with the types.
 *
 * The options of other folders have their list beside their type.
 */
import type { PasswordOptions } from "../../core/security/sasl/logins.js"
import type { ClientCredentials } from "../../core/security/sasl/token-sources.js"
import type {
  AdminConfig,
  ClientOptions,
  ConsumerConfig,
  ConsumerGroupConfig,
  ProducerConfig,
  TransactionalProducerConfig,
} from "./options.js"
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
  ignoreDelays: true,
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

const admin: OptionNames<AdminConfig> = { timeout: true }

export const optionNames = {
  client,
  tls,
  password,
  oauth,
  producer,
  transactionalProducer,
  consumer,
  groupConsumer,
  admin,
}
