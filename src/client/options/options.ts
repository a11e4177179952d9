/**
 * The options of the client, producers, consumers and admin clients, and the functions that check them.
 *
 * Most defaults match Kafka's Java client. A duration is a text such as "30s", or a number of milliseconds.
 */
import { type CompressionType, compressionTypes } from "../../core/protocol/batch-header.js"
import type { PeerAddress } from "../../core/net/peer.js"
import { ConfigError, optionError } from "../errors.js"
import type { SecurityOptions } from "./security-options.js"
import { type Duration, optionMs } from "./duration.js"
import type { ReadTopic } from "./read-topics.js"
import { type Time, timeMs } from "./time.js"
import { problemOfTimeUnit } from "./time-unit.js"
import { isTime, timeForm, wrongValue } from "./wrong-values.js"

/**
 * Receives the log lines of the client, for example `console` or a logger of winston or pino. A logger of pino gets the
 * fields first, as it expects. Lines of a level without a method are dropped, so `{}` disables logging.
 */
export interface ClientLogger {
  debug?(message: string, fields?: object): void
  info?(message: string, fields?: object): void
  warn?(message: string, fields?: object): void
  error?(message: string, fields?: object): void
}

export interface ClientOptions extends SecurityOptions {
  /** Addresses of brokers, as an array or separated by commas. Default: 127.0.0.1:9092. */
  readonly bootstrap?: string | readonly string[]
  /** Name of the client in the broker's logs and metrics. Default: "ottla". */
  readonly clientId?: string
  /** Time limit of one request. Default: "30s". */
  readonly requestTimeout?: Duration
  /** Age at which the list of brokers and topics is requested again. Default: "5m". */
  readonly metadataMaxAge?: Duration
  /** First pause between attempts. It doubles each time, up to `maxRetryBackoff`. Default: "100ms". */
  readonly retryBackoff?: Duration
  /** Longest pause between attempts. Default: "1s". */
  readonly maxRetryBackoff?: Duration
  /** Creates missing topics if the broker allows it, except those that it has seen deleted. Default: true. */
  readonly allowAutoTopicCreation?: boolean
  /** Default: lines of level `info` and above are written to standard error. */
  readonly logger?: ClientLogger
  /** Reports spans and metrics to OpenTelemetry, if the program has registered an SDK. Default: true. */
  readonly tracing?: boolean
}

export interface ProducerConfig {
  /**
   * "all" (default): all in-sync replicas have the record. 1: the leader has it. 0: no response; the returned offset is
   * -1n.
   */
  readonly acks?: "all" | 1 | 0
  /** Stores each record once and in order. Default: true with acks "all". */
  readonly idempotent?: boolean
  /** How long a batch waits for more records. Default: while its broker has a request in progress, up to "5ms". */
  readonly linger?: Duration
  /** Size of a batch. Default: 16 KiB, and for an idempotent producer 256 KiB while full batches wait. */
  readonly batchBytes?: number
  /** Size of the largest request, and so of the largest record. Default: 1 MiB. */
  readonly maxRequestBytes?: number
  /** Memory for records that are not stored yet. Default: 32 MiB. */
  readonly bufferBytes?: number
  /**
   * Unanswered requests per connection. A busy producer has two connections to each broker. Default: 5, which is also
   * the maximum with `idempotent`. Always 1 with acks 0.
   */
  readonly maxInFlightRequests?: number
  /**
   * Longest time from `send` to its result. Default: "2m" in addition to the wait for memory or for the topic, which
   * `maxBlock` limits.
   */
  readonly deliveryTimeout?: Duration
  /** How long a record waits for memory or for its topic. Default: "1m". */
  readonly maxBlock?: Duration
  /** "none" (default), "gzip", "snappy", "lz4" or "zstd". */
  readonly compression?: CompressionType
  /** Level of the chosen compression. Default: Kafka's. */
  readonly compressionLevel?: number
}

/** Options of a producer with transactions. `acks` is always "all". */
export interface TransactionalProducerConfig extends Omit<ProducerConfig, "acks" | "idempotent"> {
  /**
   * Identifies the producer across restarts. Each running producer needs its own. A new producer with the same id
   * aborts the transaction of the previous one, which can then send nothing more.
   */
  readonly transactionalId: string
  /** The coordinator aborts a transaction that is open for longer. Default: "1m". */
  readonly transactionTimeout?: Duration
  readonly acks?: "all"
  readonly idempotent?: true
}

/** Where reading starts if there is no offset yet. */
export type Reset<T extends Time = number> = "earliest" | "latest" | { readonly timestamp: T }

/** Reading ends before the first record with this time or offset, and at the latest at the present end. */
export type Until<T extends Time = Time> = "latest" | { readonly timestamp: T } | { readonly offset: bigint }

export interface ConsumerConfig<T extends ReadTopic = string> {
  /** Names or typed topics. The records of a typed topic are decoded. Partitions that are added later are read too. */
  readonly topics?: readonly T[]
  /** Single partitions to read. */
  readonly partitions?: readonly { readonly topic: string; readonly partition: number }[]
  /**
   * Where reading starts. A timestamp selects the first record that is not older. Default: "latest", and with `until`
   * "earliest".
   */
  readonly from?: Reset<Time>
  /**
   * Where reading ends in each partition: before the first record with this offset or that is not older than this
   * timestamp, and at the latest at the present end ("latest"). Default: reading does not end.
   */
  readonly until?: Until
  /** How long a broker waits for `minBytes`. Default: "500ms". */
  readonly maxWait?: Duration
  /** A broker responds when it has this number of bytes. Default: 1. */
  readonly minBytes?: number
  /** Size of one response. Default: 50 MiB. */
  readonly maxBytes?: number
  /** Size of the records of one partition in a response. Default: 1 MiB. */
  readonly maxPartitionBytes?: number
  /** Memory for records that are read ahead. Default: 32 MiB. */
  readonly bufferBytes?: number
  /**
   * "read_committed" (default): returns no records of aborted transactions, and waits at the start of the first open
   * one. "read_uncommitted": returns all records.
   */
  readonly isolationLevel?: "read_uncommitted" | "read_committed"
  /** Reads from replicas in this rack if there are any. */
  readonly rack?: string
  /** Verifies the checksums of records. Default: true. */
  readonly checkCrcs?: boolean
  /** How long a topic may be missing, and how long `until` waits for an open transaction. Default: "1m". */
  readonly maxBlock?: Duration
}

/** Options of a consumer with `group`. Such a consumer reads whole topics, and must have `from` or `until`. */
export type ConsumerGroupConfig<T extends ReadTopic = string> = GroupOptions<T> &
  ({ readonly until: Until } | { readonly from: Reset<Time> })

export interface GroupOptions<T extends ReadTopic = string> extends Omit<ConsumerConfig, "partitions" | "topics"> {
  /** The members of a group share the partitions, and continue at its committed offsets. */
  readonly group: string
  /** Names or typed topics. The records of a typed topic are decoded. Partitions that are added later are read too. */
  readonly topics: readonly T[]
  /** Where reading starts in partitions without a committed offset. Required, except with `until`. */
  readonly from?: Reset<Time>
  /**
   * Takes a record at once although its `delay` has not ended. Default: false, and a new group fails at such a record.
   * Only a queue waits for delays.
   */
  readonly ignoreDelays?: boolean
  /** Commits processed records automatically. Default: true. */
  readonly autoCommit?: boolean
  /** Time between automatic commits. Default: "5s", and earlier when the consumer has nothing to do. */
  readonly autoCommitInterval?: Duration
  /**
   * "classic" (default), or "consumer": KIP-848, in which the broker assigns partitions. All members of a group use the
   * same protocol. Brokers convert a group while its members are restarted with the other one.
   */
  readonly groupProtocol?: "classic" | "consumer"
  /**
   * Makes the consumer a static member (KIP-345): a restart within the session moves no partitions. A consumer with the
   * same id replaces the previous one.
   */
  readonly groupInstanceId?: string
  /**
   * A member is removed after this time without a heartbeat. Default: "45s". With groupProtocol "consumer" the broker
   * decides.
   */
  readonly sessionTimeout?: Duration
  /** Time between heartbeats. Default: "3s". With groupProtocol "consumer" the broker decides. */
  readonly heartbeatInterval?: Duration
  /**
   * How long records may be processed before the next poll, or one record by a handler of `run`. A rebalance can take
   * this long. Default: "5m".
   */
  readonly maxPollInterval?: Duration
  /** How long a rebalance waits for this member to give up partitions. Default: `maxPollInterval`. */
  readonly rebalanceTimeout?: Duration
  /**
   * Assignors of the classic protocol in order of preference: "range", "roundrobin", "sticky", "cooperative-sticky".
   * Partitions are kept during a rebalance only if all are cooperative. Default: range, cooperative-sticky, and the
   * round robin of kafkajs.
   */
  readonly assignors?: readonly string[]
  /**
   * Assignor of groups with groupProtocol "consumer": "uniform" or "range", unless the brokers have others. Default:
   * the group's.
   */
  readonly groupRemoteAssignor?: string
}

export interface AdminConfig {
  /** Time limit of a call, including all attempts. Default: "1m". */
  readonly timeout?: Duration
}

/**
 * The key of an option of producers that is not exported from the package. With it, `deliveryTimeout` does not
 * include the wait for memory or for the topic, as in Kafka's Java client.
 */
export const excludesWaiting: unique symbol = Symbol("excludesWaiting")
/** Another such key, for records of unrelated senders: a record that the topic refuses does not fail its batch. */
export const isolatesRecords: unique symbol = Symbol("isolatesRecords")
/** Another such key: records without a key change the partition with each batch, however small it is. */
export const spreadsEachBatch: unique symbol = Symbol("spreadsEachBatch")
/** Such a key of the client: it also creates a topic that it has seen deleted, as Kafka's clients do. */
export const recreatesTopics: unique symbol = Symbol("recreatesTopics")
/** Such a key of consumers: if the next record was deleted, reading continues where `from` says, as in Java. */
export const resetsAsKafka: unique symbol = Symbol("resetsAsKafka")
/** Another such key, also for consumers: the records are internal or copies, so they are not traced. */
export const isUntraced: unique symbol = Symbol("isUntraced")
/** Another key of consumers: `until` ends before the first open transaction, so that the reading does not wait. */
export const endsAtOpenTransaction: unique symbol = Symbol("endsAtOpenTransaction")
export const withoutWaiting = <const T extends object>(config: T): T => ({ ...config, [endsAtOpenTransaction]: true })
export const untraced = <const T extends object>(config: T): T => ({ ...config, [isUntraced]: true })

const defaultPort = 9092

/**
 * Also accepts "PLAINTEXT://host:port", the format of `advertised.listeners`. Errors: ConfigError, which names an
 * unsupported protocol.
 */
export function parseBootstrap(bootstrap: string | readonly string[] = `127.0.0.1:${defaultPort}`): PeerAddress[] {
  const texts = (typeof bootstrap === "string" ? bootstrap.split(",") : [...bootstrap]).map((text) => text.trim())
  // A list may end with a comma.
  const named = texts.some((text) => text !== "") ? texts.filter((text) => text !== "") : texts
  return named.map((text) => {
    const [, scheme, address] = /^(?:([^:/]*):\/\/)?(.*)$/.exec(text)!
    if (scheme !== undefined && scheme.toUpperCase() !== "PLAINTEXT")
      throw optionError("bootstrap", `"${text}": this client does not support ${scheme}, only PLAINTEXT`)
    const match = /^(?:\[([^\]]+)\]|([^:;[\]/\s]+))(?::(\d+))?$/.exec(address!)
    const port = Number(match?.[3] ?? defaultPort)
    if (match === null || port < 1 || port > 65535)
      throw optionError("bootstrap", `"${text}" is not an address. Use host:port, for example localhost:${defaultPort}`)
    return { host: match[1] ?? match[2]!, port }
  })
}

/** Errors: ConfigError, which names the option and the allowed values. */
export function numberOption(
  name: string,
  value: number | undefined,
  fallback: number,
  min: number,
  max: number,
): number {
  const chosen = value ?? fallback
  if (Number.isInteger(chosen) && chosen >= min && chosen <= max) return chosen
  throw optionError(name, `${chosen} is not a whole number from ${min} to ${max}`)
}

/** The largest number in the protocol: 2 GiB, or 24 days. */
const int32Max = 2 ** 31 - 1

/**
 * Checks a limit in milliseconds or bytes. A value above `max` means "no limit" and becomes `max`.
 * Errors: ConfigError.
 */
export function limitOption(
  name: string,
  value: number | undefined,
  fallback: number,
  min = 0,
  max = int32Max,
): number {
  const chosen = value ?? fallback
  if (chosen >= min && (Number.isInteger(chosen) || chosen === Number.POSITIVE_INFINITY)) return Math.min(chosen, max)
  throw optionError(name, `${chosen} is not a whole number of at least ${min}`)
}

/** Like `limitOption`, for a duration. Returns milliseconds. Errors: ConfigError. */
export function durationOption(
  name: string,
  value: Duration | undefined,
  fallbackMs: number,
  minMs = 0,
  maxMs = int32Max,
): number {
  return limitOption(name, optionMs(name, value ?? fallbackMs), fallbackMs, minMs, maxMs)
}

/**
 * Refuses what is no position, and seconds and microseconds, with which a reader would get all records or none. Errors:
 * ConfigError.
 */
export function checkedTime(name: "from" | "seek", place: Reset<Time>): Reset {
  if (place === "earliest" || place === "latest") return place
  if (!isTime(place))
    throw wrongValue(name, place, [
      ...(name === "seek" ? ["an offset as a bigint"] : []),
      '"earliest"',
      '"latest"',
      timeForm,
    ])
  return inMilliseconds(name, timeMs(place.timestamp))
}

function inMilliseconds(name: string, timestamp: number): { readonly timestamp: number } {
  const problem = problemOfTimeUnit(name, timestamp)
  if (problem !== undefined) throw new ConfigError(problem)
  return { timestamp }
}

/** Errors: ConfigError. */
export function untilOption(until: Until | undefined): Until<number> | undefined {
  if (until === undefined || until === "latest") return until
  const { timestamp, offset } = Object(until) as { timestamp?: unknown; offset?: unknown }
  const ms = timeMs(timestamp)
  if (offset === undefined && Number.isInteger(ms) && ms >= 0) return inMilliseconds("until", ms)
  if (timestamp === undefined && typeof offset === "bigint" && offset >= 0n) return { offset }
  throw new ConfigError(`until: use "latest", { offset } with a bigint, or ${timeForm}`)
}

export function compressionOption(value: string | undefined): CompressionType {
  const chosen = compressionTypes.find((type) => type === (value ?? "none"))
  if (chosen === undefined)
    throw new ConfigError(`compression: "${value}" is not one of ${compressionTypes.join(", ")}`)
  return chosen
}
