/** The options of queues. Checks those of `client.queue` and adds the defaults. */
import { inspect } from "node:util"
import type { RetryOptions } from "../consumer/group/failed-records.js"
import type { ConsumerRecord } from "../record.js"
import type { Duration } from "../options/duration.js"
import { ConfigError } from "../errors.js"
import { durationOption, limitOption } from "../options/options.js"
import type { GroupSettings } from "./group-settings.js"
import type { Codec } from "../typed/codecs.js"
import { ResultCodec } from "./result-codec.js"
import { ruleOptions } from "./rules.js"
import { type ReadTopic, type ReadTopics, topicsOption } from "../options/read-topics.js"
import { type OptionNames, refuseUnknownOptions } from "../options/unknown-options.js"

/** A limit for all workers of a queue together. */
export interface QueueLimit {
  /** At most so many jobs start within `per`. */
  readonly jobs?: number | undefined
  readonly per?: Duration | undefined
  /** At most so many jobs run at the same time. */
  readonly concurrency?: number | undefined
}

export interface QueueConfig<T extends ReadTopic = ReadTopic, Result = unknown> {
  /** The name of the share group. No consumer group may have the same name. */
  readonly group: string
  /** Names, or typed topics. The handler of `run` gets the records of a typed topic decoded. */
  readonly topics: readonly T[]
  /**
   * Where the group starts in a partition that it has never read. This sets `share.auto.offset.reset` of the group.
   * Default: the group's own setting, and without one "earliest".
   */
  readonly from?: "earliest" | "latest" | undefined
  /** Sets `share.isolation.level` of the group. Default: the group's setting, "read_committed" for a new queue. */
  readonly isolationLevel?: "read_uncommitted" | "read_committed" | undefined
  /**
   * Only one job with the same key waits: the "first" or the "last" one. A value of null cancels it. Once the group
   * has stored one of these, a worker without the option is refused; `false` ends the rule.
   */
  readonly unique?: "first" | "last" | false | undefined
  /**
   * Jobs start by their `priority`, and the tenants of one priority share workers. Default: the group's setting, at
   * first false.
   */
  readonly priorities?: boolean | undefined
  /**
   * Keeps the outcome of each job for `client.job`, with what the handler has returned: as JSON, or through this codec.
   * It needs `unique`. Default: the group's setting, at first false; but a worker without it reports no results.
   */
  readonly results?: boolean | Codec<unknown, Result> | undefined
  /** It needs one topic with one partition. Default: the group's setting, at first false. */
  readonly limit?: QueueLimit | false | undefined
  /** Size of a response. A single batch may be larger. Default: 50 MiB. */
  readonly maxBytes?: number
  /** How long the queue waits for a missing topic, and for the brokers when it starts. Default: "1m". */
  readonly maxBlock?: Duration
}

const queueOptionNames: OptionNames<QueueConfig> = {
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

export interface ReceiveOptions {
  /** Largest number of records. Ask for no more than the program processes at the same time. Default: 1. */
  readonly max?: number | undefined
  /** How long to wait for the first record. With 0, each broker is asked once. Default: no limit. */
  readonly wait?: Duration | undefined
  /** Ends the wait. The result is then empty. */
  readonly signal?: AbortSignal | undefined
}

export const receiveOptionNames: OptionNames<ReceiveOptions> = { max: true, wait: true, signal: true }

export interface AcceptOptions<Result = unknown> {
  /** For a queue with `results`. */
  readonly result?: Result
}

export const acceptOptionNames: OptionNames<AcceptOptions> = { result: true }

export interface ReleaseOptions {
  readonly delay?: Duration
}

export const releaseOptionNames: OptionNames<ReleaseOptions> = { delay: true }

export interface JobContext {
  /** Aborts when the lock of the record is lost, or when `timeout` or `stopTimeout` is over. */
  readonly signal: AbortSignal
  /** How often the group has got this record: 1 the first time. Deliveries to workers that crashed count too. */
  readonly attempt: number
  /**
   * Ends the handler by throwing. The job frees its place, returns after the delay, and uses up no attempt. It needs
   * Ottla's brokers. Errors: ConfigError.
   */
  readonly later: (delay: Duration) => never
}

export type JobHandler<R = ConsumerRecord, Result = unknown> = (
  record: R,
  context: JobContext,
) => Result | PromiseLike<Result>

export interface QueueRunOptions {
  /** Number of handlers at the same time. Default: 8. */
  readonly concurrency?: number | undefined
  /**
   * `attempts` can be up to 1,000. With Apache Kafka it must be below the group's `share.delivery.count.limit`. Its
   * default is 4, or one less than this limit if that is lower.
   */
  readonly retry?: RetryOptions | undefined
  /**
   * Time for a call of the handler. Then its `signal` aborts, the attempt has failed with a TimeoutError, and the call
   * no longer counts for `concurrency`. Default: no limit.
   */
  readonly timeout?: Duration | undefined
  /** The topic for records whose last attempt has failed. Default: the group's name and ".dead-letters". */
  readonly deadLetterTopic?: string | ((record: ConsumerRecord) => string) | undefined
  /** Ends the run without an error, when the running handlers have finished. */
  readonly signal?: AbortSignal | undefined
  /** How long running handlers may continue when the run ends. Their records are then released. Default: "30s". */
  readonly stopTimeout?: Duration | undefined
}

export const queueRunOptionNames: OptionNames<QueueRunOptions> = {
  timeout: true,
  concurrency: true,
  retry: true,
  deadLetterTopic: true,
  signal: true,
  stopTimeout: true,
}

export interface CheckedQueueConfig extends ReadTopics {
  readonly group: string
  readonly settings: GroupSettings
  /** Undefined: this worker reports no results. */
  readonly results: ResultCodec | undefined
  readonly maxBytes: number
  readonly maxBlockMs: number
}

/** Errors: ConfigError. */
export function groupOption(group: string): string {
  if (typeof group !== "string" || group.trim() === "") throw new ConfigError("group: the name of the group is missing")
  return group
}

/** Errors: ConfigError. */
export function queueOptions(config: QueueConfig, bytesMax: number): CheckedQueueConfig {
  refuseUnknownOptions("a queue", config, queueOptionNames)
  const { topics, from, isolationLevel } = config
  const group = groupOption(config.group)
  if (!Array.isArray(topics) || topics.length === 0) throw new ConfigError("topics: name at least one topic, in a list")
  if (topics.includes("")) throw new ConfigError("topics: '' is neither the name of a topic nor a typed topic")
  if (from !== undefined && from !== "earliest" && from !== "latest")
    throw new ConfigError(
      `from: ${inspect(from)} is neither "earliest" nor "latest". To start at a time, set the offsets of the group`,
    )
  if (isolationLevel !== undefined && isolationLevel !== "read_uncommitted" && isolationLevel !== "read_committed")
    throw new ConfigError(
      `isolationLevel: "${String(isolationLevel)}" is neither "read_uncommitted" nor "read_committed"`,
    )
  return {
    group,
    ...topicsOption(topics),
    settings: {
      ...(from !== undefined && { "share.auto.offset.reset": from }),
      ...(isolationLevel !== undefined && { "share.isolation.level": isolationLevel }),
      ...ruleOptions(config),
    },
    results:
      config.results === undefined || config.results === false ? undefined : new ResultCodec(group, config.results),
    maxBytes: limitOption("maxBytes", config.maxBytes, 50 << 20, 1, bytesMax),
    maxBlockMs: durationOption("maxBlock", config.maxBlock, 60_000, 1),
  }
}
