/** One schedule of a client: checks its options, and decides what its stored state needs next. */
import { inspect } from "node:util"
import { isValidTopicName } from "../../core/base/ids.js"
import { backoffMs, deferred } from "../../core/env/waiting.js"
import type { Abortable } from "../abort.js"
import { inBackground } from "../background.js"
import { ClosedError, ConfigError } from "../errors.js"
import { refuseUnknownOptions } from "../options/option-names.js"
import type { ReadTopic } from "../options/read-topics.js"
import type { ProducerRecord } from "../producer/producer.js"
import type { Bytes, Headers } from "../producer/producer-batch.js"
import { problemOf } from "../producer/record-problems.js"
import { failed, type Status, starting, stopped, waiting, waitingForMembers, working } from "../status.js"
import { thrownText } from "../thrown-text.js"
import { CodecError, type Topic } from "../typed/topic.js"
import { CronRule } from "./cron-rule.js"
import type { Scheduler } from "./scheduler.js"
import { schedulesTopic, type StoredSchedule } from "./stored-ticks.js"
import type { Change } from "./tick-log.js"

type Sent<T, Part extends "key" | "value"> = T extends { encode(record: infer R): unknown } ? R[Part & keyof R] : Bytes

export interface ScheduleConfig<T extends ReadTopic = ReadTopic> {
  /** Schedules with the same name in a cluster are one schedule. */
  readonly name: string
  /** Minute, hour, day, month and weekday, such as "0 8 * * MON". A sixth field before them is the second. */
  readonly cron: string
  /** Such as "Europe/Oslo". Default: "UTC". */
  readonly timeZone?: string | undefined
  /** A name, or a typed topic. The `timestamp` of each record is the planned time of its tick. */
  readonly topic: T
  readonly key?: Sent<T, "key">
  readonly value: NonNullable<Sent<T, "value">>
  readonly headers?: Headers | undefined
}

export interface ScheduleStatus extends Status {
  /** The planned times, in milliseconds since 1970. Null: there is none, or it is not known yet. */
  readonly lastTickMs: number | null
  readonly nextTickMs: number | null
}

export interface Schedule extends AsyncDisposable {
  /** What the schedule is doing, and why it is not working. */
  readonly status: ScheduleStatus
  /**
   * Sends the records until `signal` aborts, or the schedule or its client is closed. It waits while the brokers are
   * away or refuse a record. Errors: CodecError; ConfigError; ClosedError.
   */
  run(options?: Abortable): Promise<void>
  /** Stops this instance. The next one continues with the missed tick. */
  close(): Promise<void>
  /** Closes the schedule and deletes its state. An instance that still runs it stores it again. Errors: ClosedError. */
  remove(): Promise<void>
}

const nameLengthMax = 500
const clockDifferenceMsMax = 60_000
const retryMs = { min: 1000, max: 30_000 } as const

/** @internal */
export class RunningSchedule implements Schedule {
  readonly name: string
  readonly topic: string
  /** Of its own record. It then has a transaction for itself. */
  failures = 0
  /** In wall time. */
  retryAtMs = 0
  readonly #rule: CronRule
  readonly #encode: () => ProducerRecord | Promise<ProducerRecord>
  #ended = deferred()
  #step: "new" | "starting" | "running" | "removing" | "removed" | "closed" = "new"
  #startedMs = 0
  #state: StoredSchedule | undefined
  #problem: string | undefined
  #clockProblem: string | undefined
  #failure: CodecError | undefined

  /** Errors: ConfigError, CodecError. */
  constructor(
    private readonly scheduler: Scheduler,
    config: ScheduleConfig,
  ) {
    refuseUnknownOptions("schedule", config)
    const { name, cron, timeZone = "UTC", topic, key, value, headers = [] } = config
    if (typeof name !== "string" || name === "" || name.length > nameLengthMax || `${Buffer.from(name)}` !== name)
      throw new ConfigError(`name: a schedule needs a name of 1 to ${nameLengthMax} characters`)
    this.name = name
    this.topic = typeof topic === "string" ? topic : topic?.name
    if (typeof this.topic !== "string" || !isValidTopicName(this.topic))
      throw new ConfigError(`topic: ${inspect(topic)} is neither the name of a topic nor a typed topic`)
    if (value === undefined || value === null)
      throw new ConfigError("value: a schedule needs one. A record without it would cancel a job")
    this.#rule = new CronRule(cron, timeZone)
    const content = { key, value, headers }
    this.#encode = () =>
      typeof topic === "string" ? { ...content, topic } : (topic as Topic<unknown, unknown>).encode(content)
    const first = this.#encode()
    if (first instanceof Promise) first.catch((error: unknown) => this.refused(error))
    const problem = first instanceof Promise ? undefined : problemOf(first)
    if (problem !== undefined) throw new ConfigError(problem)
  }

  get status(): ScheduleStatus {
    return { ...this.#status(), lastTickMs: this.#state?.lastMs ?? null, nextTickMs: this.#state?.nextMs ?? null }
  }

  #status(): Status {
    if (this.#failure !== undefined) return failed(this.#failure)
    if (this.#step === "new") return starting("run has not been called")
    if (this.#step !== "starting" && this.#step !== "running") return stopped("the schedule is closed")
    const problem = this.#problem ?? this.scheduler.problem
    if (problem !== undefined) return waiting(problem)
    if (this.#clockProblem !== undefined) return waitingForMembers(this.#clockProblem)
    return this.#step === "running" ? working : starting("the schedule is not stored yet")
  }

  async run({ signal }: Abortable = {}): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure
    if (this.#step === "closed" || this.#step === "removed") throw new ClosedError("the schedule")
    if (signal?.aborted === true) return this.close()
    const stop = (): void => void this.close()
    this.scheduler.add(this)
    this.#step = "starting"
    this.#startedMs = this.scheduler.env.clock.wallMs()
    signal?.addEventListener("abort", stop)
    await this.#ended.promise
    signal?.removeEventListener("abort", stop)
    if (this.#failure !== undefined) throw this.#failure
  }

  /** Takes the stored state, and returns the wall time of the next change. */
  dueMs(state: Change["expected"]): number {
    if (state === "unreadable" || this.#step === "removing") return this.retryAtMs
    const { cron, timeZone } = this.#rule
    const isOwn = state?.cron === cron && state.timeZone === timeZone && state.topic === this.topic
    if (isOwn && this.#step === "starting") this.#step = "running"
    if (state !== this.#state && state?.nextMs !== this.#state?.nextMs) this.#succeeded()
    this.#state = state
    this.#checkClocks(state?.lastMs ?? 0)
    if (state === undefined || this.#step === "starting") return this.retryAtMs
    return Math.max(this.retryAtMs, state.nextMs + (state.writer === this.scheduler.id ? 0 : this.scheduler.standbyMs))
  }

  #checkClocks(lastMs: number): void {
    const { clock, log } = this.scheduler.env
    const reason =
      lastMs - clock.wallMs() <= clockDifferenceMsMax
        ? undefined
        : `an instance has already sent the tick of ${new Date(lastMs).toISOString()}. Correct the clocks, and call remove() to start again`
    if (reason !== undefined && this.#clockProblem === undefined)
      log.log("warn", "a schedule waits", { name: this.name, reason })
    this.#clockProblem = reason
  }

  /** An instance stores its rule at its start and with its ticks. So a deployment has one series of ticks. */
  async change(expected: Change["expected"], nowMs: number): Promise<Change> {
    const { name, topic } = this
    const { cron, timeZone } = this.#rule
    const writer = this.scheduler.id
    const stateOf = (lastMs: number | null, nextMs: number): StoredSchedule => ({
      version: 1,
      cron,
      timeZone,
      topic,
      lastMs,
      nextMs,
      writer,
    })
    if (this.#step === "removing") return { name, expected, state: null }
    if (expected === "unreadable") throw new Error(`its state in ${schedulesTopic} is damaged, or of a later release`)
    if (expected === undefined || this.#step === "starting") {
      const lastMs = expected?.lastMs ?? null
      const sinceMs = Math.max(this.#step === "starting" ? this.#startedMs : nowMs, lastMs ?? 0)
      const nextMs = expected !== undefined && expected.nextMs <= nowMs ? expected.nextMs : this.#rule.after(sinceMs)
      return { name, expected, state: stateOf(lastMs, nextMs) }
    }
    const isOwn = expected.cron === cron && expected.timeZone === timeZone
    const lastMs = (isOwn ? this.#rule : new CronRule(expected.cron, expected.timeZone)).lastUpTo(
      nowMs,
      expected.nextMs,
    )
    const record = { ...(await this.#encode()), timestamp: lastMs }
    return { name, expected, state: stateOf(lastMs, this.#rule.after(nowMs)), record }
  }

  committed({ expected, state }: Change): void {
    this.#succeeded()
    if (this.#step === "starting") this.#step = "running"
    if (state === null) inBackground(this.scheduler.env, "removing a schedule", this.close("removed"))
    else if (typeof expected === "object") {
      const [before, now] = [expected, state].map(({ cron, timeZone, topic }) => `${cron} in ${timeZone} to ${topic}`)
      const line = "a schedule has changed for all instances. If it is another schedule, give it its own name"
      if (before !== now) this.scheduler.env.log.log("warn", line, { name: this.name, before, now })
    }
  }

  #succeeded(): void {
    this.failures = this.retryAtMs = 0
    this.#problem = undefined
  }

  refused(error: unknown): void {
    const { clock, log } = this.scheduler.env
    if (error instanceof CodecError) {
      this.#failure = error
      return void this.close()
    }
    const reason = thrownText(error)
    if (reason !== this.#problem)
      log.log("warn", "a schedule cannot send its record, and keeps trying", { name: this.name, reason })
    this.#problem = reason
    this.retryAtMs = clock.wallMs() + backoffMs(++this.failures, retryMs.min, retryMs.max)
  }

  async remove(): Promise<void> {
    if (this.#step !== "removing") {
      await this.close()
      this.scheduler.add(this)
      this.#ended = deferred()
      this.#step = "removing"
      this.#succeeded()
    }
    await this.#ended.promise
    if ((this.#step as string) !== "removed") throw new ClosedError("the schedule")
  }

  async close(step: "closed" | "removed" = "closed"): Promise<void> {
    const ended = this.#ended
    if (this.#step !== "removed") this.#step = step === "removed" ? step : "closed"
    await this.scheduler.delete(this)
    ended.resolve()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
