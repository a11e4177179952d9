/** Runs all schedules of a client in one loop, with one consumer and one producer. */
import { zeroUuid } from "../../core/base/ids.js"
import type { Env } from "../../core/env/env.js"
import { backoffMs, Pauses, within } from "../../core/env/waiting.js"
import { Errors } from "../../core/protocol/errors.js"
import { metadata } from "../../core/protocol/messages/metadata.js"
import { inBackground } from "../background.js"
import type { ClientCore } from "../core.js"
import { BrokerError, ConfigError } from "../errors.js"
import { thrownText } from "../thrown-text.js"
import type { RunningSchedule } from "./schedule.js"
import { type Change, TickLog } from "./tick-log.js"

/** The wall clock can be set, and another instance can change a rule. */
const lookMsMax = 30_000
const retryMs = { min: 100, max: 5000 } as const
const standbyMs = { min: 200, spread: 200 } as const
const changesMax = 200
const stopMsMax = 5000

export class Scheduler {
  readonly env: Env
  readonly id: string
  /** How long this client leaves a tick to the writer of the last one. */
  readonly standbyMs: number
  #problem: string | undefined
  readonly #schedules = new Map<string, RunningSchedule>()
  readonly #pauses: Pauses
  #loop: { readonly stop: AbortController; readonly leaveClient: () => void } | undefined
  /** Of the last loop. The next one has the same transactional id. */
  #ended: Promise<void> = Promise.resolve()
  #committing: Promise<unknown> = Promise.resolve()

  constructor(private readonly client: ClientCore) {
    this.env = client.cluster.env
    this.id = this.env.random.uuid()
    this.standbyMs = standbyMs.min + this.env.random.int(standbyMs.spread)
    this.#pauses = new Pauses(this.env.timers)
  }

  get problem(): string | undefined {
    return this.#problem ?? this.client.cluster.problemOf([])
  }

  /** Errors: ConfigError, ClosedError. */
  add(schedule: RunningSchedule): void {
    if (this.#schedules.has(schedule.name))
      throw new ConfigError(`name: this client already runs the schedule ${schedule.name}. Close it first`)
    if (this.#loop === undefined) {
      const { stop } = (this.#loop = { leaveClient: this.client.closeWithMembers(this), stop: new AbortController() })
      this.#ended = this.#ended.then(() => this.#run(stop.signal))
      inBackground(this.env, "running schedules", this.#ended)
    }
    this.#schedules.set(schedule.name, schedule)
    this.env.timers.expectWork?.(1)
    this.#pauses.wake()
  }

  /** Resolves when the schedule sends no further record. */
  async delete(schedule: RunningSchedule): Promise<void> {
    if (this.#schedules.get(schedule.name) === schedule) this.#schedules.delete(schedule.name)
    const loop = this.#schedules.size === 0 ? this.#loop : undefined
    if (loop === undefined) return within(this.env.timers, stopMsMax, this.#committing)
    this.#loop = undefined
    loop.stop.abort()
    this.#pauses.wake()
    await within(this.env.timers, stopMsMax, this.#ended)
    loop.leaveClient()
  }

  async close(): Promise<void> {
    await Promise.all([...this.#schedules.values()].map((each) => each.close()))
    await within(this.env.timers, stopMsMax, this.#ended)
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { random, log: lines } = this.env
    let log: TickLog | undefined
    for (let failures = 0; !signal.aborted;)
      try {
        const topics = (): string[] => [...new Set(Array.from(this.#schedules.values(), ({ topic }) => topic))]
        log ??= await TickLog.open(this.client, this.id, topics(), signal)
        await log.catchUp(signal)
        await this.#step(log, signal)
        failures = 0
      } catch (error) {
        await log?.close()
        log = undefined
        const reason = thrownText(error)
        // A single failure is usual after a pause of the process, or a change of a leader.
        if (++failures > 1 && reason !== this.#problem && !signal.aborted) {
          this.#problem = reason
          lines.log("warn", "schedules cannot be stored now", { reason })
        }
        await this.#pause(backoffMs(failures, retryMs.min, retryMs.max, random), signal)
      }
    await log?.close()
  }

  async #pause(ms: number, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return
    this.env.timers.expectWork?.(ms)
    await this.#pauses.pause(Math.ceil(Math.min(ms, lookMsMax)))
  }

  async #step(log: TickLog, signal: AbortSignal): Promise<void> {
    const nowMs = this.env.clock.wallMs()
    const due: RunningSchedule[] = []
    let nextMs = Number.POSITIVE_INFINITY
    for (const schedule of this.#schedules.values()) {
      const dueMs = schedule.dueMs(log.states.find(schedule.name, schedule.topic).state)
      if (dueMs <= nowMs) due.push(schedule)
      nextMs = Math.min(nextMs, dueMs)
    }
    if (due.length === 0) {
      this.#problem = undefined
      return this.#pause(nextMs - nowMs, signal)
    }
    const healthy = due.filter(({ failures }) => failures === 0).slice(0, changesMax)
    const chosen = healthy.length > 0 ? healthy : due.sort((a, b) => a.retryAtMs - b.retryAtMs).slice(0, 1)
    await (this.#committing = this.#commit(log, chosen, nowMs, signal))
  }

  /** Also creates the topics, if that is allowed. A wait inside the transaction would hold up all other clients. */
  async #topicProblems(names: readonly string[]): Promise<Map<string | null, BrokerError>> {
    const { cluster } = this.client
    const { topics } = await cluster.askAny(metadata, {
      topics: [...new Set(names)].map((name) => ({ topicId: zeroUuid, name })),
      allowAutoTopicCreation: cluster.options.allowAutoTopicCreation,
      includeClusterAuthorizedOperations: false,
      includeTopicAuthorizedOperations: false,
    })
    const failed = topics.filter(({ errorCode }) => errorCode !== Errors.NONE)
    return new Map(failed.map(({ name, errorCode }) => [name, new BrokerError(errorCode, `topic ${name}`)]))
  }

  async #commit(log: TickLog, chosen: readonly RunningSchedule[], nowMs: number, signal: AbortSignal): Promise<void> {
    const changes = new Map<Change, RunningSchedule>()
    await Promise.all(
      chosen.map((each) =>
        each.change(log.states.find(each.name, each.topic), nowMs).then(
          (change) => changes.set(change, each),
          (error: unknown) => each.refused(error),
        ),
      ),
    )
    const problems = await this.#topicProblems(
      [...changes.keys()].flatMap(({ state, record }) => (record ?? state)?.topic ?? []),
    )
    for (const [change, schedule] of changes) {
      const problem = change.record && problems.get(schedule.topic)
      if (problem !== undefined && changes.delete(change)) schedule.refused(problem)
    }
    if (changes.size === 0) return
    const isCommitted = await log.commit([...changes.keys()], signal, (change, error) =>
      changes.get(change)!.refused(error),
    )
    if (isCommitted) for (const [change, schedule] of changes) schedule.committed(change)
  }
}
