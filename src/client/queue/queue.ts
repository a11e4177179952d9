/**
 * A queue: a member of a share group (KIP-932). A program either pulls records with `receive` and acknowledges each,
 * or gives a handler to `run`.
 *
 * The queue joins its group at the first of these calls, because the group assigns partitions to each member, also to
 * one that does not read.
 */
import { retryTopicOf } from "../../core/config/letter-topics.js"
import { ruleSettings } from "../../core/config/queue-rules.js"
import { boundedStop } from "../../core/env/bounded-stops.js"
import type { Env } from "../../core/env/env.js"
import { pause } from "../../core/env/waiting.js"
import { type Abortable, onlySignal, unlessAborted } from "../abort.js"
import { Admin } from "../admin/admin.js"
import { inBackground } from "../background.js"
import type { Cluster } from "../cluster/cluster.js"
import type { ConsumerRecord } from "../record.js"
import { durationMs } from "../options/duration.js"
import { ClosedError, ConfigError, TimeoutError } from "../errors.js"
import { Closing } from "../handlers/closing.js"
import { numberOption } from "../options/options.js"
import type { Producer } from "../producer/producer.js"
import { QueueDefiner } from "./define-queue.js"
import type { Delivery } from "./delivery.js"
import { ensureGroupSettings } from "./group-settings.js"
import { readCommitted, resetSetting } from "./new-queue.js"
import {
  type CheckedQueueConfig,
  type JobHandler,
  type QueueRunOptions,
  receiveOptionNames,
  type ReceiveOptions,
} from "./options.js"
import { patiently } from "../admin/patiently.js"
import { QueueRun, recordsMax } from "./queue-run.js"
import { receiveFrom } from "./receive.js"
import { ensureResultsTopic } from "./results-topic.js"
import { mayRead, permitted } from "./retry-topics.js"
import { checkRules, setsRules, warnUnlessPriorities } from "./rules.js"
import { type MemberOptions, ShareMember, type Taker } from "./share-member.js"
import { noShareGroups } from "./share-membership.js"
import { storeStartAtEnd } from "./start-at-end.js"
import { StoredRules } from "./stored-rules.js"
import type { Tracing } from "../tracing/tracing.js"
import { failed, type Status, starting, stopped, waiting, working } from "../status.js"
import { refuseUnknownOptions } from "../options/unknown-options.js"

export interface QueueOwner {
  /** Creates a producer for dead letters, which the queue closes. */
  producer(): Producer
  /** Called once, when the queue is closed. */
  closed(): void
  readonly tracing?: Tracing | undefined
}

export class Queue<R = ConsumerRecord, Result = unknown> implements AsyncDisposable {
  /** @internal */
  readonly definer: QueueDefiner
  /** @internal */
  readonly closing: Closing
  /**
   * Set it before the first call to leave the group as one of Kafka's share consumers would.
   * @internal
   */
  isPlainMember = false
  /**
   * What the queue has logged about its rules: stored ones that it does not name, and priorities that it ignores.
   * @internal
   */
  warnings: readonly string[] = []
  readonly #member: ShareMember
  readonly #admin: Admin
  readonly #ended = new AbortController()
  #preparing: Promise<void> | undefined
  #hasJoined = false
  #passesJobsOn = false
  #run: { readonly run: QueueRun; readonly ended: Promise<void> } | undefined
  /** How the last run has ended, until the program reads again. */
  #runEnd: Status | undefined

  constructor(
    private readonly env: Env,
    private readonly cluster: Cluster,
    private readonly options: CheckedQueueConfig & MemberOptions,
    private readonly owner: QueueOwner,
  ) {
    this.#member = new ShareMember(env, cluster, options, () => this.#restoreSettings())
    this.#admin = new Admin(env, cluster, { timeoutMs: options.maxBlockMs })
    this.#member.hasPriorities = options.settings[ruleSettings.hasPriorities] === "true"
    this.#member.startsAtEnd = options.settings[resetSetting] === "latest"
    this.#member.onPriority = async () => {
      const lines = await warnUnlessPriorities(cluster, this.#admin, options, this.#ended.signal)
      this.warnings = [...this.warnings, ...lines]
    }
    const { group, topics, settings } = options
    const keepsIsolation = "share.isolation.level" in settings
    this.definer = new QueueDefiner(cluster, this.#admin, { group, topics, keepsIsolation }, this.#ended.signal)
    if (resetSetting in settings) this.definer.keepStart()
    this.closing = new Closing(
      env.timers,
      () => boundedStop(this.#close()).finally(owner.closed),
      () => (this.#run === undefined ? [] : [this.#run.run.handlers]),
    )
  }

  /** What the queue is doing, and why it is not working. */
  get status(): Status {
    const { group, topics } = this.options
    const member = this.#member
    if (this.#runEnd?.state === "failed") return this.#runEnd
    if (this.closing.hasBegun) return stopped("the queue is closed")
    if (member.refusal !== undefined) return failed(member.refusal)
    if (this.#runEnd !== undefined || this.#run?.run.isStopping) return stopped("the run has ended")
    const problem = this.cluster.problemOf(topics)
    if (problem !== undefined) return waiting(problem)
    if (member.hasStarted) return this.#run?.run.stuck.addTo(working) ?? working
    return starting(
      this.#preparing === undefined ? "neither run nor receive has been called" : `the queue joins the group ${group}`,
    )
  }

  get memberId(): string {
    return this.#member.memberId
  }

  /**
   * Records that this member has held or released wait for the end of a delay.
   * @internal
   */
  get isHolding(): boolean {
    return this.#member.keeper.isHolding
  }

  /**
   * Within this time, the leaders of all its partitions have told the member that they have no record for it.
   * @internal
   */
  wasEmptyWithin(ms: number): boolean {
    const { isComplete, fetching } = this.#member.routes
    const sinceMs = this.env.clock.monotonicMs() - ms
    return isComplete && fetching.length > 0 && fetching.every(({ emptyMs }) => emptyMs >= sinceMs)
  }

  /**
   * For the letters that a caller of `receive` stores.
   * @internal
   */
  readonly retryTopicOf = (topic: string): string | undefined => {
    const name = retryTopicOf(this.options.group, topic)
    return this.#member.retryTopics.has(name) ? name : undefined
  }

  /**
   * For a caller of `receive` that stores the dead letters of records above this number of deliveries.
   * @internal
   */
  limitAttempts(attempts: { readonly count: number }): void {
    this.#member.attempts = attempts
  }

  /**
   * For a caller of `receive` that passes its jobs on, and reports their results: their locks last their whole time,
   * also at a new leader. Its workers cannot name rules, so it follows the stored ones.
   * @internal
   */
  keepWholeLocks(): void {
    this.#passesJobsOn = true
    this.#member.keepLocksMs = 2 ** 31 - 1
  }

  /**
   * Joins the group, and resolves when the member has partitions. Call it before a `receive` with a short `wait`, which
   * would otherwise end before the first assignment. A new group with "latest" starts during this call. Errors: as
   * `receive`; the signal's reason.
   */
  async ready(options: Abortable = {}): Promise<void> {
    refuseUnknownOptions("ready", options, onlySignal)
    const member = this.#member
    // A broker decides what "latest" is after the first fetch, when it has loaded the state of the partition.
    const opensSessions = this.options.settings[resetSetting] !== "earliest"
    return unlessAborted(options, async () => {
      await this.#join()
      await new Promise<void>((resolve, fail) => {
        const missed = () => {
          const { fetching } = member.routes
          const isReady = fetching.length > 0 && (!opensSessions || fetching.every(({ isOpen }) => isOpen))
          if (!isReady && options.signal?.aborted !== true) return
          member.takers.delete(taker)
          resolve()
        }
        const untilMs = Number.POSITIVE_INFINITY
        const taker: Taker = { wanted: 0, opensSessions, untilMs, take: () => {}, missed, fail }
        member.add(taker)
      })
      if (opensSessions) await pause(this.env.timers, member.waits.openingMs)
    })
  }

  /**
   * Returns up to `max` records as soon as there are any, each with its lock. The result is empty if `wait` is over or
   * `signal` aborts. Several calls may wait at the same time; they get records in the order of the calls.
   *
   * Errors: BrokerError or GroupError if a permission is missing or the brokers have no share groups; TimeoutError for
   * a missing topic; AuthenticationError; ConfigError; ClosedError.
   */
  async receive(options: ReceiveOptions = {}): Promise<Delivery<Result>[]> {
    refuseUnknownOptions("receive", options, receiveOptionNames)
    const { wait = Number.POSITIVE_INFINITY, signal } = options
    const max = numberOption("max", options.max, 1, 1, recordsMax)
    const waitMs = wait === Number.POSITIVE_INFINITY ? wait : durationMs(wait)
    if (this.closing.hasBegun) throw new ClosedError("the queue")
    this.#runEnd = undefined
    // The call fails as a taker, so that `wait` also limits the time for joining.
    if (!this.#hasJoined) this.#join().catch(this.#member.failed)
    const received = receiveFrom(this.#member, max, waitMs, signal)
    const { tracing } = this.owner
    return tracing?.look() ? tracing.poll(this.options.group, received, ({ record }) => record) : received
  }

  /**
   * Calls `handler` for every record that this member gets, for several records at the same time and in no fixed order.
   * If the handler resolves, the record is accepted. If it throws, the record is delivered again after a delay, and
   * after the last attempt it is stored in the dead-letter topic. Locks are renewed while handlers run.
   *
   * Ends when `signal` aborts or the queue is closed. Errors: those of `receive`; ClientError if the dead-letter topic
   * refuses a record.
   */
  async run(handler: JobHandler<R, Result>, options: QueueRunOptions = {}): Promise<void> {
    if (this.closing.hasBegun) throw new ClosedError("the queue")
    if (this.#run !== undefined) throw new ConfigError("run: this queue already has a running handler")
    const { producer, tracing } = this.owner
    const parts = { env: this.env, member: this.#member, admin: this.#admin, producer, tracing }
    const run = new QueueRun(
      { ...parts, definer: this.definer, retryTopicOf: this.retryTopicOf, config: this.options },
      handler as JobHandler<unknown>,
      options,
    )
    const ended = run.run(
      () => this.#prepare(),
      () => this.#join(),
    )
    this.#run = { run, ended }
    this.#runEnd = undefined
    try {
      await ended
      this.#runEnd = stopped("the run has ended")
    } catch (error) {
      this.#runEnd = failed(error)
      throw error
    } finally {
      this.#run = undefined
    }
  }

  async #join(): Promise<void> {
    await this.#prepare()
    this.#hasJoined = true
    this.#member.join()
  }

  /** After an error, the next call tries again. */
  #prepare(): Promise<void> {
    const prepare = () =>
      patiently(this.cluster, this.options.maxBlockMs, this.#ended.signal, () => this.#prepareGroup())
    this.#preparing ??= unlessAborted(this.#ended, prepare).catch((error: unknown) => {
      this.#preparing = undefined
      throw error
    })
    return this.#preparing
  }

  async #prepareGroup(): Promise<void> {
    const { group, settings } = this.options
    const { signal } = this.#ended
    const features = await this.#admin.describeFeatures({ signal })
    const level = features.find(({ name }) => name === "share.version")?.level ?? 0
    if (level < 1) throw noShareGroups(group, null)
    for (const each of await this.#admin.describeTopics(this.options.topics, { signal }))
      if (each.error === undefined) this.#member.routes.preparedFor(each.name, each.topicId)
    const canNameRules = !this.isPlainMember && !this.#passesJobsOn
    const storedRules = new StoredRules(this.env, this.#admin, this.options, signal)
    await storedRules.check({ canNameRules })
    if (setsRules(settings)) await checkRules(this.cluster, this.#admin, this.options, signal)
    if (this.options.results !== undefined) await ensureResultsTopic(this.cluster, this.#admin, this.options, signal)
    await this.#writeSettings()
    if (this.isPlainMember) return
    const names = this.options.topics.map((topic) => retryTopicOf(group, topic))
    const retryTopics = await permitted(this.cluster, names, mayRead)
    for (const name of retryTopics) this.#member.retryTopics.add(name)
    const defined = await this.definer.define({ retryTopics })
    if (defined === undefined && setsRules(settings))
      throw new TimeoutError(
        `the brokers have not stored the queue ${group}, which its rules need. Check its permissions`,
      )
    if (defined === undefined && !("share.isolation.level" in settings))
      await readCommitted(this.cluster, this.#admin, group, signal)
    if (defined === undefined) await storeStartAtEnd(this.cluster, this.#admin, this.options, signal)
    this.warnings = storedRules.warnOfUnnamed({ reportsResults: this.#passesJobsOn })
    if (canNameRules && defined !== undefined)
      inBackground(this.env, "it watched the rules of a queue", storedRules.watch())
  }

  async #writeSettings(): Promise<void> {
    const { group, settings } = this.options
    const { signal } = this.#ended
    if (Object.keys(settings).length > 0) await ensureGroupSettings(this.cluster, this.#admin, group, settings, signal)
  }

  /**
   * Writes the group's settings and its definition again. If a topic has a new id, the brokers may have lost all
   * their data, and the first fetch would then skip the existing records.
   */
  #restoreSettings(): Promise<void> {
    return patiently(this.cluster, Number.POSITIVE_INFINITY, this.#ended.signal, async () => {
      await this.#writeSettings()
      if (!this.isPlainMember) await this.definer.restore()
    })
  }

  /**
   * Ends a run after its handlers have finished, sends the waiting acknowledgements, releases all other records and
   * leaves the group. All steps have time limits.
   */
  close(): Promise<void> {
    return this.closing.close()
  }

  async #close(): Promise<void> {
    this.#run?.run.stop()
    this.#ended.abort(new ClosedError("the queue"))
    await this.#run?.ended.catch(() => {})
    await this.#member.close()
    await this.#admin.close()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
