/**
 * One run of a queue: calls the handler for each record, and accepts the record, releases it after a delay, or sets it
 * aside.
 *
 * Invariants: a record is accepted only after its handler has resolved, and rejected only after its dead letter is
 * stored. The run wants as many records as it has free handlers, and those of `fetch-ahead.ts`.
 */
import { queueRulesOf } from "../../core/config/queue-rules.js"
import type { Env } from "../../core/env/env.js"
import { deferred, pause, within } from "../../core/env/waiting.js"
import { unlessAborted } from "../abort.js"
import { inBackground } from "../background.js"
import type { Admin } from "../admin/admin.js"
import { goodbyeMs } from "../consumer/group/commits.js"
import { FailedRecords, isTooLarge } from "../consumer/group/failed-records.js"
import { causesOf, textOf } from "../consumer/group/failure-text.js"
import { ClientError, ConfigError } from "../errors.js"
import {
  beginsRun,
  type Excuse,
  excusedLine,
  excusedPauseMs,
  type RecordHandler,
  type RunOfCalls,
} from "../handlers/call.js"
import { Handlers, notCalled, stopMsDefault } from "../handlers/handlers.js"
import { thrownText } from "../thrown-text.js"
import { durationOption, limitOption, numberOption } from "../options/options.js"
import type { Producer } from "../producer/producer.js"
import { LoopTurn } from "../progress/loop-turn.js"
import { StuckRecords } from "../progress/stuck-records.js"
import { deadLetterTopicOf } from "./dead-letters.js"
import type { QueueDefiner } from "./define-queue.js"
import type { LockedRecord } from "./delivery.js"
import { FetchAhead } from "./fetch-ahead.js"
import { ensureDeadLetterTopic } from "../admin/letter-topic.js"
import { Ack, type Lock, type LockLostError, type Report } from "./lock.js"
import { type CheckedQueueConfig, type JobHandler, queueRunOptionNames, type QueueRunOptions } from "./options.js"
import { readsCommitted } from "./new-queue.js"
import { patiently } from "../admin/patiently.js"
import { Attempts, attemptsDefault } from "./run-setup.js"
import { Job, RunningJobs } from "./running-jobs.js"
import type { ShareMember, Taker } from "./share-member.js"
import { SlowJobs } from "./slow-jobs.js"
import { StartGate } from "./start-gate.js"
import { storeLetter } from "./store-letter.js"
import { isUndecodable, UndecodableJobs } from "./undecodable-jobs.js"
import type { Tracing } from "../tracing/tracing.js"
import { refuseUnknownOptions } from "../options/unknown-options.js"
import { optionMs } from "../options/duration.js"

export interface RunParts {
  readonly env: Env
  readonly member: ShareMember
  readonly admin: Admin
  readonly definer: QueueDefiner
  readonly config: CheckedQueueConfig
  producer(): Producer
  retryTopicOf(topic: string): string | undefined
  readonly tracing?: Tracing | undefined
}

/** Limit for `concurrency`, and for `max` of `receive`. */
export const recordsMax = 10_000
const concurrencyDefault = 8
/** Without `timeoutMs`, a job that may have killed a worker runs alone for this time. */
const aloneMsDefault = 30_000
/** Pause before a dead letter is sent again, after the producer has given up. */
const deadLetterPauseMs = 1_000

export function attemptsUsedUp(deliveryCount: number): ClientError {
  const what = `no worker has finished the record in ${deliveryCount - 1} deliveries. The workers have crashed or stopped, or have lost the lock`
  return new ClientError("ATTEMPTS_USED_UP", what, false)
}

export class QueueRun implements Taker {
  readonly untilMs = Number.POSITIVE_INFINITY
  readonly stuck: StuckRecords
  readonly handlers: Handlers
  readonly #ofCalls: RunOfCalls
  readonly #concurrency: number
  readonly #stopTimeoutMs: number
  readonly #deadLetterTopic: NonNullable<QueueRunOptions["deadLetterTopic"]>
  readonly #failures: FailedRecords
  readonly #undecodable: UndecodableJobs
  readonly #attempts: Attempts
  readonly #jobs = new RunningJobs()
  /** Since when and why a job waits after excused failures. */
  readonly #excused = new WeakMap<Lock, { readonly sinceMs: number; readonly error: string }>()
  readonly #gate: StartGate
  readonly #ahead: FetchAhead
  readonly #slow = new SlowJobs()
  readonly #stopping = new AbortController()
  /** Aborts when the time for the last handlers is over. */
  readonly #ended = new AbortController()
  #readsCommitted = false
  #failure: { readonly error: unknown } | undefined

  /** Errors: ConfigError. */
  constructor(
    private readonly parts: RunParts,
    private readonly handler: JobHandler<unknown>,
    private readonly options: QueueRunOptions,
  ) {
    if (typeof handler !== "function") throw new ConfigError("run: the handler is not a function")
    refuseUnknownOptions("a run of a queue", options, queueRunOptionNames)
    const timeoutMs = optionMs("timeout", options.timeout ?? Number.POSITIVE_INFINITY)
    const { env, admin, config, producer, retryTopicOf } = parts
    const { group: groupId, topics } = config
    const { retry: given = {}, deadLetterTopic = deadLetterTopicOf(groupId) } = options
    const retry = typeof given === "object" && given ? { ...given, attempts: given.attempts ?? attemptsDefault } : given
    this.#concurrency = numberOption("concurrency", options.concurrency, concurrencyDefault, 1, recordsMax)
    this.#stopTimeoutMs = durationOption("stopTimeout", options.stopTimeout, stopMsDefault)
    this.#deadLetterTopic = deadLetterTopic
    this.#failures = new FailedRecords({ env, groupId, topics, producer, retryTopicOf }, { retry, deadLetterTopic })
    this.#undecodable = new UndecodableJobs(env.clock, this.#failures)
    this.#attempts = new Attempts(env, admin, groupId, given.attempts)
    const limitMs = timeoutMs === Number.POSITIVE_INFINITY ? undefined : limitOption("timeout", timeoutMs, 0, 1)
    this.handlers = new Handlers(env, {
      group: groupId,
      turn: new LoopTurn(env),
      tracing: parts.tracing,
      timeoutMs: limitMs,
      typedTopics: config.typedTopics,
      onRegistryAway: (record, error) => this.#failures.warn("a job waits for the schema registry", record, error, {}),
    })
    this.#ofCalls = {
      group: groupId,
      memberId: () => parts.member.memberId,
      readsCommitted: async () => (this.#readsCommitted ||= await readsCommitted(admin, config, this.#ended.signal)),
      fail: (error) => this.fail(error),
    }
    this.stuck = new StuckRecords(env, groupId, () =>
      Array.from(this.#jobs.all, ({ first, startedMs, problem }) => ({
        sinceMs: startedMs,
        error: problem,
        ...first.record,
        ...this.#excused.get(first.lock),
      })),
    )
    this.#ahead = new FetchAhead(
      this.#concurrency,
      queueRulesOf((name) => config.settings[name]),
    )
    this.#gate = new StartGate({
      member: parts.member,
      attempts: this.#attempts,
      aloneMs: limitMs ?? aloneMsDefault,
      hasJobStartedAfter: (ms) => [...this.#jobs.all].some(({ startedMs }) => startedMs > ms),
      start: (delivery) => this.#start(delivery),
    })
  }

  get #room(): number {
    return Math.min(this.#gate.room, this.#concurrency - this.#jobs.all.size)
  }

  get wanted(): number {
    return this.#stopping.signal.aborted ? 0 : this.#room
  }

  get ahead(): number {
    if (this.parts.member.hasTenants && this.hasSlowJobs) return 0
    return this.#gate.mayHoldMore && !this.#stopping.signal.aborted ? this.#ahead.count : 0
  }

  get hasSlowJobs(): boolean {
    return this.#slow.existAt(this.parts.env.clock.monotonicMs(), this.#jobs.oldest?.startedMs)
  }

  get isStopping(): boolean {
    return this.#stopping.signal.aborted
  }

  readonly stop = (): void => this.#stopping.abort()

  fail(error: unknown): void {
    if (!this.#stopping.signal.aborted) this.#failure = { error }
    this.stop()
  }

  async run(prepare: () => Promise<void>, join: () => Promise<void>): Promise<void> {
    const { member, admin, config, definer } = this.parts
    const { signal } = this.#stopping
    const topic = this.#deadLetterTopic
    const mayCreate = member.cluster.options.allowAutoTopicCreation
    const step = <T>(work: () => Promise<T>): Promise<T> =>
      unlessAborted({ signal }, () => patiently(member.cluster, config.maxBlockMs, signal, work))
    const stopped = deferred()
    signal.addEventListener("abort", stopped.resolve, { once: true })
    if (this.options.signal?.aborted === true) this.stop()
    this.options.signal?.addEventListener("abort", this.stop, { once: true })
    Object(this.handler)[beginsRun]?.(this.#ofCalls)
    try {
      await unlessAborted({ signal }, prepare)
      await step(() => this.#attempts.start(signal, definer))
      if (typeof topic === "string")
        await step(() => ensureDeadLetterTopic(admin, topic, config.topics, mayCreate, signal, this.parts.env.log))
      const deadLetterTopic = typeof topic === "string" ? topic : undefined
      const letters = { deadLetterTopic, choosesLetterTopics: deadLetterTopic === undefined }
      const defined = await step(() => definer.define({ ...letters, attempts: this.#attempts.count }))
      if (defined === undefined) this.#gate.oneByOne = this.#concurrency
      await unlessAborted({ signal }, join)
      member.attempts = this.#attempts
      member.add(this)
    } catch (error) {
      this.fail(error)
    }
    await stopped.promise
    this.options.signal?.removeEventListener("abort", this.stop)
    await this.#finish()
    if (this.#failure !== undefined) throw this.#failure.error
  }

  async #finish(): Promise<void> {
    const { env, member } = this.parts
    this.handlers.halt()
    this.#gate.giveBack(({ lock }) => lock.partition.isQueue)
    // With Apache Kafka, records of the last fetches are processed too, because a release would cost an attempt.
    const finished = member.when(() => {
      if (this.#ended.signal.aborted) return true
      if (this.#failure === undefined) this.take(member.takeReady(this.#room))
      else this.#gate.close()
      if (this.#jobs.all.size > 0 || !this.#gate.isEmpty) return false
      return member.isQuiet || member.takers.size > (member.takers.has(this) ? 1 : 0)
    })
    await this.handlers.stop(finished, this.#stopTimeoutMs)
    this.handlers.end()
    member.takers.delete(this)
    member.attempts = undefined
    this.#ended.abort()
    this.stuck.end()
    this.#gate.close()
    if (this.#jobs.all.size > 0) {
      const fields = { groupId: member.group, jobs: this.#jobs.all.size, stopTimeoutMs: this.#stopTimeoutMs }
      env.log.log("warn", "the run ends before its handlers have finished. Their jobs are released", fields)
    }
    for (const job of this.#jobs.all) {
      job.isAbandoned = true
      if (job.returned === undefined) job.delivery.abandon("the run has ended before the handler (stopTimeout)")
      else this.#accept(job, member.results!.refused(job.record, "its worker has stopped before the codec has ended"))
    }
    await this.#failures.close()
    await within(
      env.timers,
      goodbyeMs,
      member.when(() => member.isAcknowledged),
    )
  }

  take(deliveries: readonly LockedRecord[]): void {
    for (const { lock } of deliveries) lock.onLost = this.#lost
    this.#gate.pass(this.#jobs.continueWith(deliveries))
  }

  missed(): void {
    this.#gate.pass()
  }

  readonly #lost = (error: LockLostError): void => {
    if (!this.#ended.signal.aborted) this.#failures.warn("the lock of a record is lost", error, error, {})
  }

  #start(delivery: LockedRecord): void {
    const job = new Job(this.#ofCalls, delivery, this.parts.env.clock.monotonicMs(), this.parts.member.cluster)
    this.#jobs.add(job)
    this.stuck.watch()
    const { deliveryCount, error } = delivery
    if (error !== undefined || deliveryCount > this.#attempts.count) {
      const failure = error ?? attemptsUsedUp(deliveryCount)
      this.handlers.failedBefore(job, failure)
      return void this.#failed(job, failure)
    }
    const called = this.handlers.withRecord(job, this.#handlerFor(job) as RecordHandler<unknown>, job.startedMs)
    if (called === undefined) this.#succeeded(job)
    else
      called.then(
        () => this.#succeeded(job),
        (thrown: unknown) => (thrown === notCalled ? this.#giveBack(job) : this.#failed(job, thrown)),
      )
  }

  #handlerFor(job: Job): JobHandler<unknown> {
    const { handler, parts } = this
    if (parts.member.results === undefined) return handler
    return async (record, context) => {
      const result = await handler(record, context)
      if (!job.isRepeat) job.returned = { result }
    }
  }

  /** In a queue this costs no attempt. */
  #giveBack(job: Job, delayMs = 0): void {
    const { lock } = job.delivery
    if (!lock.isSettled && delayMs > 0) this.parts.member.keeper.releaseAfter(lock, delayMs, undefined, Ack.giveBack)
    else if (!lock.isSettled) lock.acknowledge(Ack.giveBack)
    this.#free(job)
  }

  /** In an outage the job keeps its place, because the next job would fail in the same way. */
  async #callAgain(job: Job, error: unknown, excuse: Excuse): Promise<void> {
    const { first, startedMs } = job
    this.#excused.set(first.lock, {
      sinceMs: this.#excused.get(first.lock)?.sinceMs ?? startedMs,
      error: thrownText(error),
    })
    this.#failures.warn(excusedLine, first.record, error, {})
    if (excuse !== "outage") return this.#stepAside(job)
    await pause(this.parts.env.timers, excusedPauseMs)
    const { delivery } = job
    if (this.isStopping || delivery.lock.isSettled || delivery.lock.lost !== undefined) return this.#giveBack(job)
    this.#free(job)
    // The copy has a new signal.
    this.take([delivery.with(delivery.record)])
  }

  /** With Apache Kafka the worker keeps the lock, because a release would cost an attempt. */
  #stepAside(job: Job): void {
    const { lock } = job.delivery
    // Jobs that return together would conflict again.
    const delayMs = 1 + this.parts.env.random.int(2 * excusedPauseMs)
    if (lock.partition.isQueue || lock.isSettled) return void this.#giveBack(job, delayMs)
    this.parts.member.offerAgain(job.delivery, delayMs)
    this.#free(job)
  }

  #succeeded(job: Job): void {
    if (job.laterMs !== undefined) return void this.#giveBack(job, job.laterMs)
    const report = job.returned && this.parts.member.results!.of(job.returned.result, job.record, this.#stopping.signal)
    if (!(report instanceof Promise)) return void this.#accept(job, report)
    // The codec is code of the program too, but `timeout` is over with the handler.
    const accepted = Promise.resolve(this.handlers.call(async () => this.#accept(job, await report), undefined))
    inBackground(this.parts.env, "reporting a result", accepted, (defect) => this.fail(defect))
  }

  #accept(job: Job, report: Report | undefined): void {
    job.delivery.lock.mayLinger = report !== undefined && this.#ahead.areJobsQuick && this.parts.member.hasBacklog
    this.#jobs.finish(job, { ack: Ack.accept, report })
    this.#free(job)
  }

  #failed(job: Job, error: unknown): void {
    const { watched, delivery } = job
    if (watched !== undefined && watched !== delivery && !delivery.lock.isSettled) {
      // The signal of an earlier lock has ended the handler, so the new delivery has not been tried.
      this.#free(job)
      this.#gate.pass([delivery])
    } else
      inBackground(this.parts.env, "handling a failed record", this.#handleFailure(job, error), (defect) =>
        this.fail(defect),
      )
  }

  async #handleFailure(job: Job, error: unknown): Promise<void> {
    if (job.laterMs !== undefined) return this.#giveBack(job, job.laterMs)
    const excuse = job.excuseFor && (await job.excuseFor(error))
    if (excuse !== undefined) return this.#callAgain(job, error, excuse)
    const { lock, record, deliveryCount } = job.delivery
    const isUsedUp = deliveryCount > this.#attempts.count
    try {
      // The handler has probably thrown because its signal has aborted. Apache Kafka does not repeat a last delivery.
      if (lock.isSettled || (lock.lost !== undefined && (lock.partition.isQueue || !isUsedUp))) return
      // So the late attempts at the start of this run are ordinary retries.
      if (!isUsedUp) this.#gate.oneByOne = 0
      const cannotDecode = isUndecodable(job, error)
      job.isDeclined = cannotDecode && (await this.#undecodable.decline(job, error))
      if (job.isDeclined) return
      const isFinal =
        deliveryCount >= this.#attempts.count || cannotDecode || job.first.error?.code === "DELAY_TOO_LONG"
      const delayMs = isFinal ? undefined : this.#failures.delayAfter(record, error, deliveryCount)
      if (delayMs === undefined) await this.#setAside(job, error)
      else this.parts.member.keeper.releaseAfter(lock, delayMs)
    } catch (failure) {
      if (this.#ended.signal.aborted) return
      this.#failure ??= { error: failure }
      this.stop()
      if (!job.delivery.lock.isSettled) job.delivery.lock.acknowledge(Ack.release)
    } finally {
      this.#free(job)
    }
  }

  /** Continues without the lock too, because this may be the last delivery of the record. */
  async #setAside(job: Job, error: unknown): Promise<void> {
    const { signal } = this.#ended
    const { delivery } = job
    for (;;) {
      try {
        await storeLetter(this.#failures, delivery, error, signal)
        break
      } catch (failure) {
        if (isTooLarge(failure) && delivery.lock.partition.isQueue) {
          const line =
            "a job stays in its queue until max.message.bytes of the dead-letter topic allows its dead letter"
          this.#failures.warn(line, delivery.record, failure, {})
          if (!job.delivery.lock.isSettled) job.delivery.lock.acknowledge(Ack.release)
          return
        }
        if (!(failure instanceof ClientError) || !failure.retriable) throw failure
        this.#failures.warn("a dead letter is not stored yet, and is sent again", delivery.record, failure, {})
        await pause(this.parts.env.timers, deadLetterPauseMs)
        signal.throwIfAborted()
      }
    }
    const report = this.parts.config.results && Buffer.from([textOf(error), causesOf(error) ?? []].flat().join("\n"))
    this.#jobs.finish(job, { ack: Ack.reject, report })
  }

  #free(job: Job): void {
    this.#jobs.remove(job)
    const nowMs = this.parts.env.clock.monotonicMs()
    // A worker that fetched ahead would take even more of the jobs that only others can decode.
    this.#ahead.ended(job.first.lock, job.isDeclined ? Number.POSITIVE_INFINITY : nowMs - job.startedMs)
    this.#slow.ended(job.startedMs, nowMs)
    this.#gate.ended(job.first)
  }
}
