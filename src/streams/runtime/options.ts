/** Declares the options of a stream application, checks them and adds the defaults. */
import { isValidTopicName } from "../../core/base/ids.js"
import { ConfigError, optionError } from "../../client/errors.js"
import {
  type ClientOptions,
  durationOption,
  limitOption,
  numberOption,
  type TransactionalProducerConfig,
} from "../../client/options/options.js"
import type { ErrorPolicy } from "../errors.js"
import { type HttpOptions, httpSettingsOf } from "../http/options.js"
import type { RestoreProgress } from "../state/contract.js"
import type { Duration } from "../../client/options/duration.js"
import type { Renewable } from "../../client/options/renewable.js"
import { type OptionNames, refuseUnknownOptions } from "../../client/options/unknown-options.js"
import { optionNames } from "../../client/options/option-names.js"

/**
 * "restoring": a task waits for its stores or offsets, while the others run. "rebalancing": the group has removed this
 * process, which joins it again.
 */
export type StreamsState =
  "created" | "starting" | "restoring" | "running" | "rebalancing" | "closing" | "closed" | "failed"

export interface RestoreEvent extends RestoreProgress {
  /** Sub-topology and partition, such as "1_0", or "global". */
  readonly task: string
  readonly isDone: boolean
}

export interface Endpoint {
  readonly host: string
  readonly port: number
}

export type StreamsProducerConfig = Omit<TransactionalProducerConfig, "transactionalId" | "acks" | "idempotent">

export interface StreamsConfig extends ClientOptions {
  /** Name of the group, and prefix of the internal topics. All processes of an application have the same. */
  readonly group: string
  /** Default: "exactly_once" if the brokers support transactions. */
  readonly processingGuarantee?: "exactly_once" | "at_least_once"
  /** Of source topics. Default: "read_committed". "read_uncommitted" needs "at_least_once". */
  readonly isolationLevel?: "read_committed" | "read_uncommitted"
  /** Default: "100ms". With "at_least_once": "30s", or "1s" if there are windows behind a repartition topic. */
  readonly commitInterval?: Duration
  /**
   * Memory in which tables merge the updates of a key until the next commit. 0: each update is sent. Default: 10 MiB
   * per thread, but operators of streams get each update.
   */
  readonly cacheBytes?: number
  /** Where streams start in partitions without a committed offset. Default: "earliest". */
  readonly from?: "earliest" | "latest"
  /** Default: "auto", which is "streams" (KIP-1071) if the brokers support it, and "classic" otherwise. */
  readonly groupProtocol?: "auto" | "streams" | "classic"
  /** Copies of each task's stores in other processes. Default: 0, or the setting of a streams group. */
  readonly standbyReplicas?: number
  /** Of the internal topics. Default: the broker's. */
  readonly replicationFactor?: number
  /** Tasks move after this time without a heartbeat. Default: "45s", or the setting of a streams group. */
  readonly sessionTimeout?: Duration
  /** How long a task waits for a topic without records while another one has some. -1: never. Default: 0. */
  readonly maxTaskIdle?: Duration
  /** The application stops if it cannot reach the brokers or cannot commit for this time. Default: "5m". */
  readonly taskTimeout?: Duration
  /** Where stores are kept. "disk" needs `stateDir` and the package lmdb. Default: "memory". */
  readonly state?: "memory" | "disk"
  /** Folder for stores, snapshots and the id of the process. Each process needs its own. Default: none. */
  readonly stateDir?: string
  /** Limit for all stores in the memory of a thread. Default: half of the heap limit. */
  readonly stateMemoryBytes?: number
  /** Limit for writes that wait for the disk. Default: 128 MiB per thread. */
  readonly stateWriteBufferBytes?: number
  /** The files of a task are deleted this long after it has moved. Default: "10m". */
  readonly stateCleanupDelay?: Duration
  /** Stores and repartition topics that were removed from the topology on purpose. */
  readonly removedStores?: readonly string[]
  /** What happens to a record that has failed. Default: "stop". */
  readonly onError?: ErrorPolicy
  readonly deadLetterTopic?: string
  /** Time limit of a function of the topology. Default: "30s". */
  readonly timeout?: Duration
  /** How long running functions and the last commit may take when the application stops. Default: "12s". */
  readonly stopTimeout?: Duration
  /** After this time without records, stream time advances with the clock, so that windows close. Default: never. */
  readonly idleTimeout?: Duration
  /** A record whose time is further ahead of the clock is an error. Default: "1h". */
  readonly maxFuture?: Duration
  /** "host:port" at which this process answers queries. The other processes learn it. */
  readonly applicationServer?: string
  /** Serves queries, metrics and health, and lets `query` reach the other processes. */
  readonly http?: HttpOptions
  /** Members in this process. All but the first are worker threads, which import `threadModule`. Default: 1. */
  readonly threads?: number
  /** File URL or absolute path of a compiled module that exports the topology. */
  readonly threadModule?: string | URL
  readonly producer?: StreamsProducerConfig
  readonly onStateChange?: (state: StreamsState, previous: StreamsState) => void
  /** Called each second while stores are restored, and when they are complete. */
  readonly onRestore?: (event: RestoreEvent) => void
}

const names: OptionNames<StreamsConfig> = {
  group: true,
  stopTimeout: true,
  processingGuarantee: true,
  isolationLevel: true,
  commitInterval: true,
  cacheBytes: true,
  from: true,
  groupProtocol: true,
  standbyReplicas: true,
  replicationFactor: true,
  sessionTimeout: true,
  maxTaskIdle: true,
  taskTimeout: true,
  state: true,
  stateDir: true,
  stateMemoryBytes: true,
  stateWriteBufferBytes: true,
  stateCleanupDelay: true,
  removedStores: true,
  onError: true,
  deadLetterTopic: true,
  timeout: true,
  idleTimeout: true,
  maxFuture: true,
  applicationServer: true,
  http: true,
  threads: true,
  threadModule: true,
  producer: true,
  onStateChange: true,
  onRestore: true,
  ...optionNames.client,
}

/** Aborting and leaving take up to 5 seconds each, and Kubernetes kills a process 30 seconds after SIGTERM. */
const stopTimeoutMsDefault = 12_000

export type Settings = ReturnType<typeof settingsOf>

/** Errors: ConfigError, which names the option. */
export function settingsOf(options: Renewable<StreamsConfig>) {
  refuseUnknownOptions("a stream application", options, names)
  const {
    group: applicationId,
    onError = "stop",
    deadLetterTopic,
    stateDir,
    removedStores = [],
    producer = {},
  } = options
  topicName("group", applicationId)
  if (deadLetterTopic !== undefined) topicName("deadLetterTopic", deadLetterTopic)
  if (typeof onError !== "function") choice("onError", onError, ["stop", "skip", "deadLetter"])
  if (onError === "deadLetter" && deadLetterTopic === undefined)
    throw new ConfigError('onError: "deadLetter" needs the option deadLetterTopic')
  if (options.state === "disk" && stateDir === undefined)
    throw new ConfigError('state: "disk" needs the option stateDir')
  if (options.isolationLevel === "read_uncommitted" && options.processingGuarantee !== "at_least_once")
    throw new ConfigError('isolationLevel: "read_uncommitted" needs processingGuarantee: "at_least_once"')
  if (!Array.isArray(removedStores)) throw new ConfigError("removedStores: it is not an array of names")
  refuseUnknownOptions("a transactional producer", producer, optionNames.transactionalProducer)
  for (const name of ["transactionalId", "acks", "idempotent"])
    if (name in producer) throw new ConfigError(`producer: ${name} follows from processingGuarantee. Omit it`)
  const optional = (name: keyof StreamsConfig, min: number, max?: number): number | undefined =>
    options[name] === undefined ? undefined : limitOption(name, options[name] as number, 0, min, max)
  const duration = (name: keyof StreamsConfig, minMs: number, maxMs?: number): number | undefined =>
    options[name] === undefined ? undefined : durationOption(name, options[name] as Duration, 0, minMs, maxMs)
  const client: Renewable<ClientOptions> = Object.fromEntries(
    Object.entries(options).filter(([name, value]) => value !== undefined && Object.hasOwn(optionNames.client, name)),
  )
  return {
    ...{ applicationId, client, producer, onError, deadLetterTopic, removedStores: removedStores as readonly string[] },
    guarantee: choice("processingGuarantee", options.processingGuarantee, ["exactly_once", "at_least_once"]),
    isolationLevel: choice("isolationLevel", options.isolationLevel, ["read_committed", "read_uncommitted"]),
    commitIntervalMs: duration("commitInterval", 0),
    cacheBytes: optional("cacheBytes", 0, Number.MAX_SAFE_INTEGER) ?? 10 << 20,
    mergesAllUpdates: options.cacheBytes !== undefined,
    from: choice("from", options.from, ["earliest", "latest"]) ?? "earliest",
    groupProtocol: choice("groupProtocol", options.groupProtocol, ["auto", "streams", "classic"]) ?? "auto",
    standbyReplicas: optional("standbyReplicas", 0),
    /** 0: the default of the broker. */
    replicationFactor:
      options.replicationFactor === undefined
        ? 0
        : numberOption("replicationFactor", options.replicationFactor, 1, 1, 2 ** 15 - 1),
    sessionTimeoutMs: duration("sessionTimeout", 1),
    maxTaskIdleMs: duration("maxTaskIdle", -1) ?? 0,
    taskTimeoutMs: duration("taskTimeout", 1) ?? 300_000,
    functionTimeoutMs: duration("timeout", 1) ?? 30_000,
    stopTimeoutMs: duration("stopTimeout", 0) ?? stopTimeoutMsDefault,
    idleTimeoutMs: duration("idleTimeout", 1),
    // Kafka's brokers refuse results that are further ahead (`message.timestamp.after.max.ms`).
    futureMsMax: duration("maxFuture", 0, Number.POSITIVE_INFINITY) ?? 3_600_000,
    endpoint: endpointOf(options.applicationServer),
    http: options.http === undefined ? undefined : httpSettingsOf(options.http, options.applicationServer),
    threads: threadsOf(options),
    state: {
      directory: stateDir,
      storage: choice("state", options.state, ["memory", "disk"]),
      memoryBytesMax: optional("stateMemoryBytes", 1, Number.POSITIVE_INFINITY),
      writeBufferBytes: optional("stateWriteBufferBytes", 1, Number.POSITIVE_INFINITY),
      cleanupDelayMs: duration("stateCleanupDelay", 0),
    },
  }
}

const threadsMax = 256

function threadsOf({ threads: given, threadModule }: Pick<StreamsConfig, "threads" | "threadModule">): number {
  const threads = numberOption("threads", given, 1, 1, threadsMax)
  if (threads === 1 || /^(file:|\/|[a-z]:[\\/]|\\\\)/i.test(String(threadModule))) return threads
  throw new ConfigError(
    "threadModule: worker threads need the file URL or the absolute path of a module that exports the topology, " +
      'such as new URL("./topology.js", import.meta.url)',
  )
}

function choice<const T extends string>(name: string, value: T | undefined, allowed: readonly T[]): T | undefined {
  if (value === undefined || allowed.includes(value)) return value
  throw new ConfigError(`${name}: "${String(value)}" is not one of ${allowed.join(", ")}`)
}

function topicName(name: string, value: unknown): void {
  if (typeof value === "string" && isValidTopicName(value)) return
  throw optionError(name, `${JSON.stringify(value)} is not a name of letters, digits, ".", "_" and "-"`)
}

function endpointOf(text: string | undefined): Endpoint | undefined {
  if (text === undefined) return undefined
  const match = /^(?:\[([^\]]+)\]|([^:[\]/\s]+)):(\d+)$/.exec(text)
  const port = Number(match?.[3])
  if (match === null || port < 1 || port > 65535)
    throw new ConfigError(`applicationServer: "${text}" is not an address. Use host:port`)
  return { host: match[1] ?? match[2]!, port }
}
