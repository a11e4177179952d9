/** Finds the state of the job of one key in a queue with results, and waits for its outcome. */
import { inspect } from "node:util"
import { pause } from "../../core/env/waiting.js"
import { type Abortable, onlySignal, unlessAborted } from "../abort.js"
import { ClientError, TimeoutError } from "../errors.js"
import { encodedKey, type FollowedKey, followedKey } from "../follow/options.js"
import type { ReadTopic, Sent } from "../options/read-topics.js"
import { type OptionNames, refuseUnknownOptions } from "../options/unknown-options.js"
import type { Codec } from "../typed/codecs.js"
import type { FoundJob, JobFinder, JobPlace } from "./job-finder.js"
import { groupOption } from "./options.js"
import { ResultCodec } from "./result-codec.js"
import { passingErrors } from "./settle-jobs.js"

export interface JobConfig<T extends ReadTopic = ReadTopic, Result = unknown> {
  /** A queue with `results`. */
  readonly group: string
  /** A name, or a typed topic. */
  readonly topic: T
  readonly key: NonNullable<Sent<T, "key">>
  /** The codec that the workers have as `results`. Default: JSON. */
  readonly results?: true | Codec<Result, never> | undefined
}

const jobOptionNames: OptionNames<JobConfig> = { group: true, topic: true, key: true, results: true }

/** `unknown`: the queue has no unfinished job and no outcome for the key. */
export type JobState = "delayed" | "ready" | "running" | "done" | "failed" | "cancelled" | "unknown"

/** A job has no result. `code`: `JOB_FAILED`, `JOB_CANCELLED`, `JOB_UNKNOWN` or `NO_RESULT`. */
export class JobError extends ClientError {
  override name = "JobError"
  constructor(
    code: string,
    message: string,
    /** The text of the job's last error, or why its result cannot be stored. */
    readonly reason?: string,
  ) {
    super(code, message, false)
  }
}

/** @internal */
export interface JobStatus {
  readonly state: JobState
  /** The stored result of a job that is done. Undefined: its worker has reported none. */
  readonly result?: Buffer | null
  /** Why the job has failed, or why its result cannot be stored. */
  readonly error?: string
  /** Why a job may be unknown. */
  readonly cause?: string
}

/** A call waits so long for the brokers, and `result` for a job that they do not know yet. */
export const unknownJobMsMax = 60_000
/** Between two questions. A pause is at most a quarter of the time so far. */
const pauseMs = { min: 4, max: 256 } as const

const isEnded = ({ state }: FoundJob): boolean => ["done", "unreported", "failed", "cancelled"].includes(state)

export class Job<Result = unknown> {
  readonly #group: string
  readonly #key: FollowedKey
  readonly #codec: ResultCodec

  /** Errors: ConfigError. */
  constructor(
    private readonly finder: JobFinder,
    config: JobConfig,
  ) {
    refuseUnknownOptions("a job", config, jobOptionNames)
    this.#group = groupOption(config.group)
    this.#key = followedKey(config)
    this.#codec = new ResultCodec(this.#group, config.results ?? true)
  }

  /**
   * Returns the state of the key's job. Errors: BrokerError if the queue has no `results` or a permission is missing;
   * TimeoutError; ClientError with the code `KEYS_EXCEEDED`; the signal's reason.
   */
  async state(options: Abortable = {}): Promise<JobState> {
    return (await this.status(options)).state
  }

  /**
   * Waits until the job has ended, and returns what its handler has returned; null for undefined. It waits a minute for
   * a job that the brokers do not know yet, and then as long as the job needs. Errors: JobError; CodecError; those of
   * `state`.
   */
  async result(options: Abortable = {}): Promise<Result> {
    const { state, result, error, cause } = await this.outcome(options)
    if (result !== undefined) return (await this.#codec.decode(result)) as Result
    if (state === "failed") throw new JobError("JOB_FAILED", `${this.#name} has failed: ${error}`, error)
    if (state === "cancelled") throw new JobError("JOB_CANCELLED", `${this.#name} was cancelled`)
    if (state === "done" && error !== undefined)
      throw new JobError("NO_RESULT", `${this.#name} is done, but its result cannot be stored: ${error}`, error)
    if (state === "done")
      throw new JobError(
        "NO_RESULT",
        `${this.#name} is done, but its worker has reported no result. It lacks the option results, or once has skipped the job as a repeat`,
      )
    throw new JobError(
      "JOB_UNKNOWN",
      `${this.#name} is unknown: ${cause ?? `it was not sent to ${this.#key.name}, an operator has removed it, or its outcome has expired`}`,
    )
  }

  /**
   * Like `state`, with the outcome.
   * @internal
   */
  status(options: Abortable = {}): Promise<JobStatus> {
    return this.#askUntil(options, ({ state }) => state !== "again")
  }

  /**
   * Like `result`, but returns each ending.
   * @internal
   */
  outcome(options: Abortable = {}): Promise<JobStatus> {
    const isLost = ({ state, place }: FoundJob) =>
      (state === "unknown" || state === "forgotten") && (place?.awaited ?? -1) >= 0
    return this.#askUntil(options, (found) => isEnded(found) || isLost(found), ["delayed", "ready", "running", "again"])
  }

  get #name(): string {
    return `the job ${inspect(this.#key.key, { breakLength: Number.POSITIVE_INFINITY })} of the queue ${this.#group}`
  }

  /** It has no time limit while the brokers answer with one of `patientStates`. */
  async #askUntil(
    options: Abortable,
    isFinal: (found: FoundJob) => boolean,
    patientStates: readonly FoundJob["state"][] = [],
  ): Promise<JobStatus> {
    refuseUnknownOptions("a call of a job", options, onlySignal)
    const { finder } = this
    const { clock, timers } = finder.cluster.env
    const beganMs = clock.monotonicMs()
    const question = {
      group: this.#group,
      topic: this.#key.name,
      key: Buffer.from(await encodedKey(this.#key), "latin1"),
    }
    for (let place: JobPlace | undefined; ;) {
      const found = await unlessAborted(options, () => finder.ask({ ...question, place })).catch((error: unknown) => {
        const passes = error instanceof ClientError && (error.retriable || passingErrors.has(error.code))
        if (!passes || options.signal?.aborted) throw error
        return error
      })
      const nowMs = clock.monotonicMs()
      if (!(found instanceof ClientError)) {
        if (isFinal(found)) return this.#statusOf(found)
        // The job may still be sent, so the next question is a first one.
        place = found.state === "unknown" || found.state === "forgotten" ? undefined : found.place
      }
      const isSeen =
        (place?.awaited ?? -1) >= 0 || (!(found instanceof ClientError) && patientStates.includes(found.state))
      if (!isSeen && nowMs - beganMs >= unknownJobMsMax) {
        if (found instanceof ClientError)
          throw new TimeoutError(`${this.#name} cannot be found now: ${found.message}`, found)
        return this.#statusOf(found)
      }
      // The pauses end at multiples of their length, so that waiters share requests.
      const stepMs = Math.min(pauseMs.max, 2 ** Math.floor(Math.log2(Math.max(pauseMs.min, (nowMs - beganMs) / 4))))
      await pause(timers, stepMs - (nowMs % stepMs), options.signal)
    }
  }

  #statusOf({ state, value, obstacle }: FoundJob): JobStatus {
    if (state === "again")
      throw new TimeoutError(
        `${this.#name} cannot be found now: ${obstacle ?? "the brokers are still reading the keys"}`,
      )
    if (state === "forgotten") {
      const why =
        "a record of the results topic is damaged, or a broker of release 0.7 has more keys than ottla.queue.unique.keys.max"
      throw new ClientError("KEYS_EXCEEDED", `${this.#name} cannot be found: ${why}`, false)
    }
    if (state === "done") return { state, result: value }
    if (state === "failed") return { state, error: value?.toString() ?? "" }
    if (state === "unreported" && value !== null) return { state: "done", error: value.toString() }
    if (state === "unknown" && obstacle !== null) return { state, cause: obstacle }
    return { state: state === "unreported" ? "done" : state }
  }
}
