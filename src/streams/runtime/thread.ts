/**
 * One member of an application, with its own connections, stores, producer and tasks.
 *
 * It shares nothing with other threads, so it can run in a worker.
 */
import { inputTopicsOf } from "../../core/assignment/streams-topology.js"
import type { Admin } from "../../client/admin/admin.js"
import { Fetcher } from "../../client/consumer/fetcher.js"
import { ClientCore } from "../../client/core.js"
import { Handlers } from "../../client/handlers/handlers.js"
import { StuckRecords } from "../../client/progress/stuck-records.js"
import { thrownText } from "../../client/thrown-text.js"
import type { Env, Timer } from "../../core/env/env.js"
import type { ConnectionSecurity } from "../../core/security/connection-security.js"
import { pause, within } from "../../core/env/waiting.js"
import type { OperatorCounts } from "../engine/counts.js"
import { StreamsError } from "../errors.js"
import { EarlierRun } from "../formats/earlier-run.js"
import { registryFailed, releaseFormats, settleFormats } from "../formats/settle.js"
import { WarningCounts } from "../observe/warning-counts.js"
import type { Plan } from "../plan/plan.js"
import type { LocalState } from "../state/contract.js"
import { openLocalState } from "../state/local-state.js"
import { chooseFeatures, type Features } from "./features.js"
import { Group } from "./group.js"
import { OffsetCopies } from "./offset-copies.js"
import type { RestoreEvent, Settings, StreamsState } from "./options.js"
import { refuseOrphans } from "./orphans.js"
import { Output } from "./output.js"
import { type ProcessId, processIdIn } from "./process-id.js"
import { handleRefusal } from "./refused-records.js"
import { Remains } from "./remains.js"
import { ResultTopics } from "./result-topics.js"
import { Retries } from "./retries.js"
import { StoredStarts } from "./stored-starts.js"
import { TaskLoop } from "./task-loop.js"
import { TaskSet } from "./task-set.js"
import type { SlotParts } from "./task-slot.js"
import { TopicLimits } from "./topic-limits.js"
import { Topics } from "./topics.js"
import { Trimming } from "./trimming.js"
import { ArrivalWatch } from "./arrival-watch.js"
import { UpstreamWatch } from "./upstream-watch.js"

export interface ThreadOptions {
  /** From 0. */
  readonly index: number
  /** `loadLmdb` of `env/node/lmdb.ts`. */
  readonly loadLmdb: (() => unknown) | undefined
  /** Default: the id in the state folder, or a new one. */
  readonly process?: ProcessId
  readonly security?: ConnectionSecurity | undefined
}

export interface ThreadEvents {
  /** `state` may have changed. */
  changed(): void
  restoring(event: RestoreEvent): void
  /** The thread has locked its folder and knows the id of the process. */
  identified?(process: ProcessId): void
  /** The application must stop. The receiver calls `close`. */
  failed(error: unknown): void
}

/** Shorter than the client's default, because the start needs several rounds of metadata. */
const retryBackoffMs = 25
/** Memory for fetched records. A partition holds up to two responses. */
const inputBytes = 64 << 20
const partitionBytesMin = 16 << 10
const partitionBytesMax = 1 << 20
/** A task learns that a topic is empty only when a fetch ends. */
const fetchWaitMs = 250
/** How often old records of internal topics are deleted, and new partitions are looked for. */
const housekeepingMs = 30_000
/** How long closing waits for tasks that are about to start at the end of a topic. */
const startsMs = 2_000
/** How long closing waits for the trimming of changelogs. A short run has no other occasion for it. */
const lastTrimMs = 1_000

export class StreamThread {
  readonly counts = new Map<string, OperatorCounts>()
  readonly topics: Topics
  readonly stuck: StuckRecords
  readonly handlers: Handlers
  /** They are set during `start`. */
  features: Features | undefined
  parts: SlotParts | undefined
  tasks: TaskSet | undefined
  readonly #client: ClientCore
  readonly #admin: Admin
  /** With the logger of the options. */
  readonly env: Env
  #local: LocalState | undefined
  #loop: TaskLoop | undefined
  #starting: Promise<unknown> | undefined
  #housekeeping: Timer | undefined
  #unreachableSinceMs: number | undefined
  readonly #trimming: Trimming
  readonly #globalRetries: Retries
  readonly #startRetries: Retries
  readonly #starts: StoredStarts
  /** Only in the first thread, which waits for the tasks of all. */
  #awaitsStarts = false
  #hasFailed = false
  #isClosed = false

  constructor(
    env: Env,
    private readonly plan: Plan,
    private readonly settings: Settings,
    private readonly options: ThreadOptions,
    private readonly events: ThreadEvents,
  ) {
    const client = { clientId: settings.applicationId, retryBackoff: retryBackoffMs, ...settings.client }
    // A source or internal topic must never be created with the defaults of the broker.
    this.#client = new ClientCore(
      env,
      { ...client, allowAutoTopicCreation: false, tracing: false },
      undefined,
      options.security,
    )
    this.env = this.#client.cluster.env
    this.#admin = this.#client.impatientAdmin({ timeout: Math.min(settings.taskTimeoutMs, 60_000) })
    this.#globalRetries = new Retries(this.env, settings.taskTimeoutMs, "a global table could not be updated")
    this.#startRetries = new Retries(this.env, settings.taskTimeoutMs, "the application could not start")
    this.#trimming = new Trimming(this.env.log, this.#admin, settings.applicationId)
    this.handlers = new Handlers(this.env, { group: settings.applicationId })
    this.stuck = new StuckRecords(this.env, settings.applicationId, () =>
      (this.tasks?.all ?? []).flatMap(({ task }) => task?.inWork ?? []),
    )
    this.topics = new Topics(this.env, this.#client.cluster, this.#admin, plan, settings)
    this.#starts = new StoredStarts(this.env, this.#admin, this.topics, plan, settings)
  }

  get state(): Extract<StreamsState, "starting" | "restoring" | "running" | "rebalancing"> {
    return this.#awaitsStarts ? "starting" : (this.tasks?.state ?? "starting")
  }

  /** Why no broker can be used. Undefined: at least one can. */
  get outage(): string | undefined {
    return this.#client.cluster.problemOf([])
  }

  get commits(): TaskLoop["commits"] {
    return this.#loop?.commits ?? { succeeded: 0, failed: 0, totalMs: 0 }
  }

  start(): void {
    this.#starting = this.#start().catch((error: unknown) => this.#fail(error))
  }

  readonly #countsOf = (operator: string): OperatorCounts => {
    let counts = this.counts.get(operator)
    if (counts === undefined) this.counts.set(operator, (counts = new WarningCounts(this.env)))
    return counts
  }

  readonly #fail = (error: unknown): void => {
    if (this.#hasFailed || this.#isClosed) return
    this.#hasFailed = true
    this.#loop?.end()
    this.parts?.output.halt(error)
    this.events.failed(error)
  }

  async #start(): Promise<void> {
    const { env, plan, settings, options } = this
    const { cluster } = this.#client
    const existing = await this.topics.check(options.index === 0)
    const features = await chooseFeatures(cluster, settings)
    const run = new EarlierRun(this.#client, this.#admin, settings, existing)
    const copies = new OffsetCopies(run)
    await new Remains(run, plan, copies, features.isTransactional).settle()
    const results = new ResultTopics(run, plan)
    const settle = async (): Promise<void> => {
      if (options.index === 0) await results.prepare().catch(registryFailed)
      await refuseOrphans(run, new Set(this.topics.all))
      await settleFormats(run.again(), plan, this)
    }
    await settle().catch((error: unknown) => this.#startRetries.untilRegistryAnswers(error, settle))
    if (features.protocol === "streams") await this.topics.createChangelogs(() => run.hasMembers())
    this.#awaitsStarts = options.index === 0 && !(await this.#starts.areComplete())
    if (this.#isClosed) return
    this.features = features
    const local = await openLocalState(env, cluster, plan, {
      ...{ ...settings.state, thread: options.index, isTransactional: features.isTransactional },
      ...{ loadLmdb: options.loadLmdb, onError: settings.onError, counts: this.#countsOf, failed: this.#fail },
      retry: (error, attempt) => this.#globalRetries.untilRegistryAnswers(error, attempt),
    })
    this.#local = local
    const process = options.process ?? (await processIdIn(env, settings.state.directory, settings.applicationId))
    if (this.#isClosed) return
    this.events.identified?.(process)
    const { loop, tasks, parts } = this.#assemble(features, local, process, copies, results)
    loop.begin()
    local.loadGlobalTables().then(() => tasks.globalTablesLoaded(), this.#fail)
    this.#housekeeping = env.timers.after(housekeepingMs, () => this.#keepHouse(parts, tasks))
    if (plan.subtopologies.length === 0) tasks.assign([])
    else parts.group.join(features.protocol).catch(this.#fail)
    if (!this.#awaitsStarts || !(await this.#starts.completed())) return
    this.#awaitsStarts = false
    this.events.changed()
  }

  #assemble(
    { isTransactional }: Features,
    local: LocalState,
    process: ProcessId,
    copies: OffsetCopies,
    results: ResultTopics,
  ) {
    const { env, plan, settings, topics, events } = this
    const { cluster } = this.#client
    const { index } = this.options
    const isReadCommitted = settings.isolationLevel !== "read_uncommitted"
    const arrivals: ArrivalWatch = new ArrivalWatch({ env, plan, topics, settings }, this.#admin, isReadCommitted, {
      tasks: () => tasks.all,
      advanced: () => loop.stir(),
      failed: this.#fail,
    })
    const upstream: UpstreamWatch = new UpstreamWatch({ env, plan, topics, arrivals, settings }, this.#admin, {
      tasks: () => tasks.all,
      advanced: () => loop.woken(),
      failed: this.#fail,
    })
    // Windows and joins behind a repartition topic wait for a commit of the tasks before it.
    const atLeastOnceMs = upstream.flow.feeders.size > 0 || arrivals.readsCommits ? 1_000 : 30_000
    const commitIntervalMs = settings.commitIntervalMs ?? (isTransactional ? 100 : atLeastOnceMs)
    const transactionalId = isTransactional ? `${settings.applicationId}-${process.id}-${index}` : undefined
    const sinks = plan.subtopologies.flatMap((each) => [...each.sinkTopics, ...each.repartitionSinkTopics])
    const written = new Set(sinks.concat(...topics.changelogs, plan.deadLetterTopics, settings.deadLetterTopic ?? []))
    const limits = new TopicLimits(env.clock, this.#admin, written, settings.producer)
    const output: Output = new Output(
      env,
      this.#client,
      topics,
      copies,
      limits,
      settings,
      transactionalId,
      commitIntervalMs,
      {
        created: (topic) => results.created(topic).catch(registryFailed),
        broken: (error) => loop.broken(error),
        refused: (refusal) => {
          try {
            handleRefusal(refusal, settings, output, this.#countsOf, env.clock.wallMs())
          } catch (stop) {
            this.#fail(stop)
          }
        },
      },
    )
    const group = new Group(env, cluster, this.#admin, topics, settings, process, index, {
      assign: (assigned) => tasks.assign(assigned),
      revoke: (revoked, isLost) => tasks.revoke(revoked, isLost),
      failed: this.#fail,
    })
    const inputsMax = Math.max(...plan.subtopologies.map((each) => inputTopicsOf(each).length))
    const fetching = {
      ...{ ...cluster.options, maxWaitMs: fetchWaitMs, minBytes: 1, maxBytes: 50 << 20, rackId: "" },
      ...{ isReadCommitted, checkCrcs: true, resetTo: "earliest" as const, groupId: settings.applicationId },
      // With a common limit, other partitions could use the memory of one that a task waits for.
      bufferBytes: Number.POSITIVE_INFINITY,
      get partitionMaxBytes() {
        const share = Math.floor(inputBytes / 2 / Math.max(1, loop.size * inputsMax))
        return Math.max(partitionBytesMin, Math.min(partitionBytesMax, share))
      },
    }
    const fetcher = new Fetcher(env, cluster, fetching, {
      arrived: () => loop.stir(),
      recreated: (topic) => {
        tasks.recreated(topic)
        group.stir()
      },
      failed: this.#fail,
    })
    // Also a thread without tasks must know the sources, to notice that one is created again.
    for (const topic of topics.sources) fetcher.lives.of(topic)
    const { onError, deadLetterTopic, functionTimeoutMs, idleTimeoutMs, futureMsMax } = settings
    const cacheBytes = () => Math.ceil(settings.cacheBytes / Math.max(1, loop.size))
    const observed = settings.mergesAllUpdates ? plan.observed.always : plan.observed.byDefault
    const parts: SlotParts = {
      ...{ env, plan, settings, topics, fetcher, group, output, local, copies },
      upstream,
      arrivals,
      taskOptions: { cacheBytes, observed, onError, deadLetterTopic, functionTimeoutMs, idleTimeoutMs, futureMsMax },
      host: {
        partitionCount: (topic) => topics.partitionCount(topic),
        log: env.log,
        problemOfChange: limits.problemOfChange.bind(limits),
        wallMs: () => env.clock.wallMs(),
        monotonicMs: () => env.clock.monotonicMs(),
        after: (delayMs, run) => env.timers.after(delayMs, run),
        pause: (delayMs) => pause(env.timers, delayMs),
        expectWork: env.timers.expectWork?.bind(env.timers),
        called: (ended, timeoutMs, attempt) => {
          this.stuck.watch()
          void this.handlers.follow(ended, timeoutMs, attempt)
        },
        awaitsOthers: () => upstream.stir(),
        wake: () => loop.woken(),
        counts: this.#countsOf,
      },
    }
    const loop: TaskLoop = new TaskLoop(parts, commitIntervalMs, { changed: () => tasks.report(), failed: this.#fail })
    const tasks: TaskSet = new TaskSet(parts, loop, events)
    this.parts = parts
    this.#loop = loop
    this.tasks = tasks
    return { loop, tasks, parts }
  }

  #keepHouse(parts: SlotParts, tasks: TaskSet): void {
    const { env } = this
    const { cluster } = this.#client
    this.#housekeeping = env.timers.after(housekeepingMs, () => this.#keepHouse(parts, tasks))
    parts.output.limits.refresh().catch(this.#fail)
    cluster.onRefreshed(() => {
      if (this.#isClosed) return
      this.#watchBrokers(cluster.failure)
      // Records are deleted by the name of their topic. The metadata has just shown that it is still the same topic.
      if (cluster.failure === undefined) void this.#trimming.trim(tasks.processed, tasks.expired)
      if (tasks.all.length > 0) this.topics.learn()
      parts.group.stir()
      tasks.keepHouse()
    })
    cluster.refresh()
  }

  #watchBrokers(failure: unknown): void {
    const { taskTimeoutMs } = this.settings
    const nowMs = this.env.clock.monotonicMs()
    this.#unreachableSinceMs = failure === undefined ? undefined : (this.#unreachableSinceMs ?? nowMs)
    if (nowMs - (this.#unreachableSinceMs ?? nowMs) < taskTimeoutMs) return
    const message = `the brokers were not reachable for taskTimeout = ${taskTimeoutMs} ms: ${thrownText(failure)}`
    this.#fail(new StreamsError("TIMED_OUT", message, failure))
  }

  get #lacksStart(): boolean {
    return !this.#hasFailed && (this.tasks?.all.some((task) => task.lacksStart) ?? false)
  }

  /** Without a commit of its first position, the next run would skip the records that arrive until then. */
  async #awaitStarts(): Promise<void> {
    for (let waitedMs = 0; waitedMs < startsMs && this.#lacksStart; waitedMs += retryBackoffMs)
      await pause(this.env.timers, retryBackoffMs)
  }

  /** Commits unless the thread has failed, leaves the group and saves the stores. Does not reject. */
  async close(): Promise<void> {
    const { env } = this
    if (this.#lacksStart) await this.#awaitStarts()
    const finished = this.#hasFailed ? undefined : this.#loop?.finish()
    if (finished !== undefined) {
      const closingMs = this.settings.stopTimeoutMs
      let problem: unknown = `it has taken more than ${closingMs} ms`
      await within(
        env.timers,
        closingMs,
        finished.then((reason) => (problem = reason)),
      )
      if (problem !== undefined && !this.#hasFailed)
        env.log.log("warn", "the last commit has failed, so the next start repeats some records", {
          error: thrownText(problem),
        })
      const expired = problem === undefined ? (this.tasks?.expired ?? []) : []
      if (expired.length > 0) await within(env.timers, lastTrimMs, this.#trimming.trim([], expired))
    }
    this.#isClosed = true
    this.#starts.close()
    this.#trimming.close()
    this.#housekeeping?.cancel()
    this.stuck.end()
    this.#loop?.end()
    this.#globalRetries.end()
    this.#startRetries.end()
    this.topics.close()
    this.tasks?.close()
    const { parts } = this
    parts?.upstream.close()
    parts?.arrivals.close()
    parts?.fetcher.close()
    // Others take the tasks sooner if the transaction is aborted first.
    await parts?.output.close()
    await Promise.all([parts?.group.close(), parts?.local.close()])
    await this.#client.close()
    await this.#starting
    releaseFormats(this.plan, this)
    if (parts === undefined) await this.#local?.close()
  }
}
