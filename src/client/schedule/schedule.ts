/**
 * One schedule of a client: checks its options, and decides what its stored state needs next.
 *
 * An instance follows only its own rule. All rules of a schedule share `lastMs`, so no time has two records.
 */
import { inspect } from "node:util"
import { isValidTopicName } from "../../core/base/ids.js"
import { backoffMs, deferred } from "../../core/env/waiting.js"
import { type Abortable, onlySignal } from "../abort.js"
import { inBackground } from "../background.js"
import { ClosedError, CodecError, ConfigError } from "../errors.js"
import type { ReadTopic, Sent } from "../options/read-topics.js"
import { anyTime, type AnyTimeRecord, type ProducerRecord } from "../producer-record.js"
import type { Headers } from "../record.js"
import { problemOf } from "../producer/record-problems.js"
import { failed, type Status, starting, stopped, waiting, waitingForMembers, working } from "../status.js"
import { thrownText } from "../thrown-text.js"
import type { Topic } from "../typed/topic.js"
import { CronRule } from "./cron-rule.js"
import { overdueMs } from "./listed-schedule.js"
import type { Scheduler } from "./scheduler.js"
import { type Found, type PlannedRule, schedulesTopic, type StoredSchedule } from "./stored-ticks.js"
import type { Change } from "./tick-log.js"
import { type OptionNames, refuseUnknownOptions } from "../options/unknown-options.js"

export interface ScheduleConfig<T extends ReadTopic = ReadTopic> {
  /** Schedules with the same name and topic in a cluster are one schedule. */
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

const scheduleOptionNames: OptionNames<ScheduleConfig> = {
  name: true,
  cron: true,
  timeZone: true,
  topic: true,
  key: true,
  value: true,
  headers: true,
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
/** An instance whose rule is not kept counts its ticks from its start, or from the last record. */
const otherRulesMax = 8

/** The rule of the state's writer is the first. */
const rulesOf = (state: StoredSchedule | undefined): PlannedRule[] =>
  state === undefined
    ? []
    : [{ cron: state.cron, timeZone: state.timeZone, nextMs: state.nextMs }, ...(state.others ?? [])]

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
  /** The start of this instance, or the last removal of its state. */
  #sinceMs = 0
  #state: StoredSchedule | undefined
  /** The next tick of its own rule. Null: the state is not read yet. */
  #nextMs: number | null = null
  #hasSeenOtherRule = false
  #problem: string | undefined
  #clockProblem: string | undefined
  #failure: CodecError | undefined

  /** Errors: ConfigError, CodecError. */
  constructor(
    private readonly scheduler: Scheduler,
    config: ScheduleConfig,
  ) {
    refuseUnknownOptions("a schedule", config, scheduleOptionNames)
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
    const nextTickMs = this.#state === undefined ? null : this.#nextMs
    return { ...this.#status(), lastTickMs: this.#state?.lastMs ?? null, nextTickMs }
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

  async run(options: Abortable = {}): Promise<void> {
    refuseUnknownOptions("a run of a schedule", options, onlySignal)
    const { signal } = options
    if (this.#failure !== undefined) throw this.#failure
    if (this.#step === "closed" || this.#step === "removed") throw new ClosedError("the schedule")
    if (signal?.aborted === true) return this.close()
    const stop = (): void => void this.close()
    this.scheduler.add(this)
    this.#step = "starting"
    this.#sinceMs = this.scheduler.env.clock.wallMs()
    signal?.addEventListener("abort", stop)
    await this.#ended.promise
    signal?.removeEventListener("abort", stop)
    if (this.#failure !== undefined) throw this.#failure
  }

  /** Takes the stored state, and returns the wall time of the next change. */
  dueMs(state: Found["state"]): number {
    if (state === "unreadable" || this.#step === "removing") return this.retryAtMs
    if (state !== this.#state || this.#nextMs === null) this.#follow(state)
    this.#checkClocks(state?.lastMs ?? 0)
    if (state === undefined) return this.retryAtMs
    const isOwn = this.#isOwn(state)
    if (isOwn && this.#step === "starting") this.#step = "running"
    if (this.#step === "starting") return this.retryAtMs
    const tickMs = this.#nextMs! + (state.writer === this.scheduler.id ? 0 : this.scheduler.standbyMs)
    // Lists show the stored rule, so this instance replaces one that no instance runs.
    return Math.max(this.retryAtMs, isOwn ? tickMs : Math.min(tickMs, state.nextMs + overdueMs))
  }

  #isOwn({ cron, timeZone }: PlannedRule): boolean {
    return cron === this.#rule.cron && timeZone === this.#rule.timeZone
  }

  #follow(state: StoredSchedule | undefined): void {
    const { clock, log } = this.scheduler.env
    const lastMs = state?.lastMs ?? 0
    if (lastMs < (this.#state?.lastMs ?? 0)) this.#sinceMs = clock.wallMs()
    const own = rulesOf(state).find((each) => this.#isOwn(each))
    const nextMs = own?.nextMs ?? this.#rule.after(Math.max(this.#sinceMs, lastMs))
    if (nextMs !== this.#nextMs) this.#succeeded()
    this.#state = state
    this.#nextMs = nextMs
    if (state === undefined || this.#isOwn(state) || this.#hasSeenOtherRule) return
    this.#hasSeenOtherRule = true
    const [stored, mine] = [state, this.#rule].map(({ cron, timeZone }) => `${cron} in ${timeZone}`)
    const line =
      "another instance has stored another rule for a schedule. Each rule ticks while an instance runs it. If it is another schedule, give it its own name"
    log.log("warn", line, { name: this.name, topic: this.topic, stored, own: mine })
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

  /** Returns the next state, with a record if a tick is due. `dueMs` must have got the same state. */
  async change(expected: Found, nowMs: number): Promise<Change> {
    const { name, topic } = this
    const { state } = expected
    if (this.#step === "removing") return { name, topic, expected, state: null }
    if (state === "unreadable") throw new Error(`its state in ${schedulesTopic} is damaged, or of a later release`)
    const rules = rulesOf(state)
    const changeTo = (lastMs: number | null, nextMs: number): Change => {
      const { cron, timeZone } = this.#rule
      const others = rules.filter((each) => !this.#isOwn(each) && each.nextMs > (lastMs ?? 0)).slice(0, otherRulesMax)
      const own = { version: 1, cron, timeZone, topic, lastMs, nextMs, writer: this.scheduler.id } as const
      return { name, topic, expected, state: others.length === 0 ? own : { ...own, others } }
    }
    const nextMs = this.#nextMs!
    if (state === undefined) return changeTo(null, nextMs)
    if (this.#step === "starting") {
      // A new rule makes up for a tick that the rule before it has missed.
      const inherits = state.nextMs <= nowMs && !rules.some((each) => this.#isOwn(each))
      return changeTo(state.lastMs, inherits ? state.nextMs : nextMs)
    }
    if (nextMs > nowMs) return changeTo(state.lastMs, nextMs)
    const lastMs = this.#rule.lastUpTo(nowMs, nextMs)
    const change = changeTo(lastMs, this.#rule.after(nowMs))
    const record: AnyTimeRecord = { ...(await this.#encode()), timestamp: lastMs, [anyTime]: true }
    return { ...change, record }
  }

  committed({ state }: Change): void {
    this.#succeeded()
    if (this.#step === "starting") this.#step = "running"
    if (state === null) inBackground(this.scheduler.env, "removing a schedule", this.close("removed"))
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
