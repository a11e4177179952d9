/**
 * Reads files with Kafka's client properties, and converts the properties to options of Ottla's client. An unknown
 * property causes only a warning.
 */
import { ownValue } from "../../../core/base/own-value.js"
import { decodeText } from "../../../core/base/text-encoding.js"
import {
  type ClientOptions,
  type ConsumerConfig,
  type ConsumerGroupConfig,
  type ProducerConfig,
  recreatesTopics,
  resetsAsKafka,
  type TransactionalProducerConfig,
} from "../../../client/options/options.js"
import { compressionOption, excludesWaiting } from "../../../client/options/options.js"
import { parseProperties } from "../../../core/config/properties.js"
import { providedSettings } from "../config-providers.js"
import { CommandError, OptionError } from "../errors.js"
import type { Io } from "../io.js"
import { readLimited } from "../limited-input.js"

export type ClientProperties = ReadonlyMap<string, string>

/** Reads a file of properties. Without a path, the result is empty. Errors: CommandError if the file cannot be read. */
export function propertiesFile(path: string | undefined): Map<string, string> {
  if (path === undefined) return new Map()
  return new Map(parseProperties(readText(path)).map(({ name, value }) => [name, value]))
}

/**
 * Replaces the variables of `config.providers`. Those of other properties than the `wanted` ones need no value.
 * Errors: UsageError.
 */
export function withProvided(
  io: Io,
  properties: ClientProperties,
  wanted: (name: string) => boolean = isKnown,
): Map<string, string> {
  const used = [...properties].filter(([name]) => wanted(name) || name.startsWith("config.providers"))
  return new Map([...properties, ...providedSettings(io, new Map(used))])
}

/** Errors: CommandError with the name of the file. */
export function readText(path: string): string {
  try {
    return decodeText(readLimited(path))
  } catch (error) {
    throw new CommandError(`${path} cannot be read: ${(error as Error).message}`)
  }
}

type Read<T> = (name: string, text: string) => T

/** Accepts numbers up to Java's largest long, which is often used for "no limit". */
const number: Read<number> = (name, text) => {
  if (!/^-?\d{1,19}$/.test(text.trim()))
    throw new OptionError(`Invalid value ${text} for configuration ${name}: Not a number`)
  return Number(text)
}
const boolean: Read<boolean> = (name, text) => {
  const word = text.trim().toLowerCase()
  if (word !== "true" && word !== "false")
    throw new OptionError(`Invalid value ${text} for configuration ${name}: Expected value to be either true or false`)
  return word === "true"
}
const word: Read<string> = (_, text) => text.trim()
const oneOf =
  <T extends string>(...values: readonly T[]): Read<T> =>
  (name, text) => {
    const found = values.find((value) => value === text.trim().toLowerCase())
    if (found === undefined)
      throw new OptionError(
        `Invalid value ${text} for configuration ${name}: String must be one of: ${values.join(", ")}`,
      )
    return found
  }
const acks: Read<"all" | 0 | 1> = (name, text) => {
  const chosen = oneOf("all", "-1", "1", "0")(name, text)
  return chosen === "all" || chosen === "-1" ? "all" : chosen === "1" ? 1 : 0
}

/** Assignor names that groups use, by the Java class names in Kafka's property. */
const assignorNames: Readonly<Record<string, string>> = {
  RangeAssignor: "range",
  RoundRobinAssignor: "roundrobin",
  StickyAssignor: "sticky",
  CooperativeStickyAssignor: "cooperative-sticky",
}
const assignors: Read<string[]> = (_, text) =>
  text.split(",").map((part) => ownValue(assignorNames, part.trim().replace(/^.*\./, "")) ?? part.trim())

type Fields<T> = { readonly [K in keyof T]?: readonly [property: string, read: Read<NonNullable<T[K]>>] }

const clientFields: Fields<ClientOptions> = {
  clientId: ["client.id", word],
  requestTimeout: ["request.timeout.ms", number],
  metadataMaxAge: ["metadata.max.age.ms", number],
  retryBackoff: ["retry.backoff.ms", number],
  maxRetryBackoff: ["retry.backoff.max.ms", number],
  allowAutoTopicCreation: ["allow.auto.create.topics", boolean],
}

const producerFields: Fields<ProducerConfig> = {
  acks: ["acks", acks],
  idempotent: ["enable.idempotence", boolean],
  linger: ["linger.ms", number],
  batchBytes: ["batch.size", number],
  maxRequestBytes: ["max.request.size", number],
  bufferBytes: ["buffer.memory", number],
  maxInFlightRequests: ["max.in.flight.requests.per.connection", number],
  deliveryTimeout: ["delivery.timeout.ms", number],
  maxBlock: ["max.block.ms", number],
  compression: ["compression.type", (_, text) => compressionOption(text.trim().toLowerCase())],
}

const transactionFields: Fields<Pick<TransactionalProducerConfig, "transactionalId" | "transactionTimeout">> = {
  transactionalId: ["transactional.id", word],
  transactionTimeout: ["transaction.timeout.ms", number],
}

const consumerFields: Fields<Omit<ConsumerConfig, "topics" | "partitions">> = {
  from: ["auto.offset.reset", oneOf("earliest", "latest")],
  maxWait: ["fetch.max.wait.ms", number],
  minBytes: ["fetch.min.bytes", number],
  maxBytes: ["fetch.max.bytes", number],
  maxPartitionBytes: ["max.partition.fetch.bytes", number],
  isolationLevel: ["isolation.level", oneOf("read_uncommitted", "read_committed")],
  rack: ["client.rack", word],
  checkCrcs: ["check.crcs", boolean],
}

const groupFields: Fields<Omit<ConsumerGroupConfig, keyof ConsumerConfig>> = {
  group: ["group.id", word],
  autoCommit: ["enable.auto.commit", boolean],
  autoCommitInterval: ["auto.commit.interval.ms", number],
  groupProtocol: ["group.protocol", oneOf("classic", "consumer")],
  groupInstanceId: ["group.instance.id", word],
  sessionTimeout: ["session.timeout.ms", number],
  heartbeatInterval: ["heartbeat.interval.ms", number],
  maxPollInterval: ["max.poll.interval.ms", number],
  assignors: ["partition.assignment.strategy", assignors],
  groupRemoteAssignor: ["group.remote.assignor", word],
}

/** Properties that other modules read, or that only a Java client needs. They cause no warning. */
const needless =
  /^(bootstrap\.servers|metadata\.broker\.list|config\.providers(\..*)?|exclude\.internal\.topics|security\.protocol|(enable\.)?ssl\..*|sasl\..*|client\.dns\.lookup|(key|value)\.(de)?serializer|max\.poll\.records|schema\.registry\..*|basic\.auth\..*)$/

const fieldNames: ReadonlySet<string> = new Set(
  [clientFields, producerFields, transactionFields, consumerFields, groupFields].flatMap((fields) =>
    Object.values(fields as Record<string, readonly [string, unknown]>).map(([name]) => name),
  ),
)

export const isKnown = (name: string): boolean => fieldNames.has(name) || needless.test(name)

const javaConsumerDefaults = { isolationLevel: "read_uncommitted", [resetsAsKafka]: true } as const

type Chosen<T> = { -readonly [K in keyof T]?: T[K] }

function chosenOf<T>(fields: Fields<T>, properties: ClientProperties): Chosen<T> {
  const chosen: Record<string, unknown> = {}
  for (const [option, field] of Object.entries(fields) as [string, readonly [string, Read<unknown>]][]) {
    const text = properties.get(field[0])
    if (text !== undefined) chosen[option] = field[1](field[0], text)
  }
  return chosen as Chosen<T>
}

/** Errors of this function and the next four: OptionError with Kafka's message; ConfigError from the client. */
export const clientOptionsOf = (properties: ClientProperties): Chosen<ClientOptions> =>
  Object.assign(chosenOf(clientFields, properties), properties.has(createsTopics[0]) && { [recreatesTopics]: true })
export const producerConfigOf = (properties: ClientProperties): Chosen<ProducerConfig> =>
  Object.assign(
    chosenOf(producerFields, properties),
    properties.has("delivery.timeout.ms") && { [excludesWaiting]: true },
  )
export const transactionConfigOf = (properties: ClientProperties): Chosen<TransactionalProducerConfig> =>
  chosenOf(transactionFields, properties)
export const consumerConfigOf = (properties: ClientProperties): Chosen<ConsumerConfig> => ({
  ...javaConsumerDefaults,
  ...chosenOf(consumerFields, properties),
})
export const groupConfigOf = (properties: ClientProperties): Chosen<Omit<ConsumerGroupConfig, keyof ConsumerConfig>> =>
  chosenOf(groupFields, properties)

/**
 * Returns a warning about unknown properties. As in Kafka's clients, they are not an error. Undefined: there are none.
 */
export function unusedText(properties: ClientProperties): string | undefined {
  const unused = [...properties.keys()].filter((name) => !isKnown(name))
  return unused.length === 0
    ? undefined
    : `WARN These configurations '[${unused.join(", ")}]' were supplied but are not used yet.`
}

/** The default of Java's clients: a broker with `auto.create.topics.enable` creates the topics that they name. */
export const createsTopics: readonly [string, string] = ["allow.auto.create.topics", "true"]
