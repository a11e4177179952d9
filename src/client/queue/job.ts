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
import {
  decodedStatus,
  type JobState,
  type JobStatus,
  type StoredStatus,
  statusOf,
  unsentStatus,
} from "./job-status.js"
import { groupOption } from "./options.js"
import { type JobOutboxes, OutboxCheck } from "./outbox-check.js"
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

/** A job has no result. `code`: `JOB_FAILED`, `JOB_CANCELLED`, `JOB_UNKNOWN`, `NO_RESULT` or `OUTBOX_UNCHECKED`. */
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
    private readonly outboxes: JobOutboxes,
    config: JobConfig,
  ) {
    refuseUnknownOptions("a job", config, jobOptionNames)
    this.#group = groupOption(config.group)
    this.#key = followedKey(config)
    this.#codec = new ResultCodec(this.#group, config.results ?? true)
  }

  /**
   * Returns the state, the attempts, the next time, and the result or the reason of the key's job, also if it has
   * failed. Errors: BrokerError if the queue has no `results` or a permission is missing;
   * TimeoutError; ClientError with the code `KEYS_EXCEEDED`; the signal's reason.
   */
  async status(options: Abortable = {}): Promise<JobStatus<Result>> {
    return decodedStatus(await this.storedStatus(options), (bytes) => this.#codec.decode(bytes) as Promise<Result>)
  }

  /** Returns only the state. Errors: JobError with the code `OUTBOX_UNCHECKED`; those of `status`. */
  async state(options: Abortable = {}): Promise<JobState> {
    return this.#checked(await this.storedStatus(options)).state
  }

  /**
   * Waits until the job has ended, and returns what its handler has returned; null for undefined. It waits a minute for
   * a job that the brokers do not know yet, and then as long as the job needs. Errors: JobError; CodecError; those of
   * `status`.
   */
  async result(options: Abortable = {}): Promise<Result> {
    const { state, result, reason } = this.#checked(await this.storedOutcome(options))
    if (result !== undefined) return (await this.#codec.decode(result)) as Result
    if (state === "failed") throw new JobError("JOB_FAILED", `${this.#name} has failed: ${reason}`, reason)
    if (state === "cancelled") throw new JobError("JOB_CANCELLED", `${this.#name} was cancelled`)
    if (state === "done" && reason !== undefined)
      throw new JobError("NO_RESULT", `${this.#name} is done, but its result cannot be stored: ${reason}`, reason)
    if (state === "done")
      throw new JobError(
        "NO_RESULT",
        `${this.#name} is done, but its worker has reported no result. It lacks the option results, or once has skipped the job as a repeat`,
      )
    throw new JobError(
      "JOB_UNKNOWN",
      `${this.#name} is unknown: ${reason ?? `it was not sent to ${this.#key.name}, an operator has removed it, or its outcome has expired`}`,
    )
  }

  /**
   * Like `status`, without decoding.
   * @internal
   */
  storedStatus(options: Abortable = {}): Promise<StoredStatus> {
    return this.#askUntil(options, ({ state }) => state !== "again")
  }

  /**
   * Like `result`, but returns each ending.
   * @internal
   */
  storedOutcome(options: Abortable = {}): Promise<StoredStatus> {
    const isLost = ({ state, place }: FoundJob) =>
      (state === "unknown" || state === "forgotten") && (place?.awaited ?? -1) >= 0
    return this.#askUntil(options, (found) => isEnded(found) || isLost(found), ["delayed", "ready", "running", "again"])
  }

  #checked(status: StoredStatus): StoredStatus {
    if (status.last === undefined) return status
    const advice =
      "Ask with the client that you give to postgres(). For a key that is used once, status() has it as last"
    throw new JobError("OUTBOX_UNCHECKED", `${this.#name} is unknown, because ${status.reason}. ${advice}`)
  }

  get #name(): string {
    return `the job ${inspect(this.#key.key, { breakLength: Number.POSITIVE_INFINITY })} of the queue ${this.#group}`
  }

  /** It has no time limit while the brokers answer with one of `patientStates`. */
  async #askUntil(
    options: Abortable,
    isFinal: (found: FoundJob) => boolean,
    patientStates: readonly FoundJob["state"][] = [],
  ): Promise<StoredStatus> {
    refuseUnknownOptions("a call of a job", options, onlySignal)
    const { finder } = this
    const { clock, timers } = finder.cluster.env
    const beganMs = clock.monotonicMs()
    const question = {
      group: this.#group,
      topic: this.#key.name,
      key: Buffer.from(await encodedKey(this.#key), "latin1"),
    }
    const check = new OutboxCheck(this.outboxes, question.topic, question.key)
    const ask = async (place: JobPlace | undefined): Promise<FoundJob> => {
      finder.closed.throwIfAborted()
      if (check.hasPassed || (await check.ask()) === undefined) return finder.ask({ ...question, place })
      return { state: "ready", value: null, obstacle: null, place: undefined }
    }
    for (let place: JobPlace | undefined, missedSinceMs = beganMs; ;) {
      const found = await unlessAborted(options, () => ask(place)).catch((error: unknown) => {
        const passes = error instanceof ClientError && (error.retriable || passingErrors.has(error.code))
        if (!passes || options.signal?.aborted) throw error
        return error
      })
      const nowMs = clock.monotonicMs()
      if (!(found instanceof ClientError)) {
        if (isFinal(found)) return this.#statusOf(found, check)
        // The job may still be sent, so the next question is a first one.
        place = found.state === "unknown" || found.state === "forgotten" ? undefined : found.place
      }
      if (check.unsent !== undefined) missedSinceMs = nowMs
      const isSeen =
        (place?.awaited ?? -1) >= 0 || (!(found instanceof ClientError) && patientStates.includes(found.state))
      if (!isSeen && nowMs - missedSinceMs >= unknownJobMsMax) {
        if (found instanceof ClientError)
          throw new TimeoutError(`${this.#name} cannot be found now: ${found.message}`, found)
        return this.#statusOf(found, check)
      }
      // The pauses end at multiples of their length, so that waiters share requests.
      const stepMs = Math.min(pauseMs.max, 2 ** Math.floor(Math.log2(Math.max(pauseMs.min, (nowMs - beganMs) / 4))))
      await pause(timers, stepMs - (nowMs % stepMs), options.signal)
    }
  }

  #statusOf(found: FoundJob, { unsent, gap }: OutboxCheck): StoredStatus {
    if (unsent !== undefined) return unsentStatus(unsent.notBeforeMs, this.finder.cluster.env.clock.wallMs())
    const { state, obstacle } = found
    if (state === "again")
      throw new TimeoutError(
        `${this.#name} cannot be found now: ${obstacle ?? "the brokers are still reading the keys"}`,
      )
    if (state === "forgotten") {
      const why =
        "a record of the results topic is damaged, or a broker of release 0.7 has more keys than ottla.queue.unique.keys.max"
      throw new ClientError("KEYS_EXCEEDED", `${this.#name} cannot be found: ${why}`, false)
    }
    return statusOf(found, gap)
  }
}
