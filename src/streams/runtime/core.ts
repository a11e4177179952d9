/** A stream application: runs a topology with the brokers until it is closed. All I/O goes through `env`. */
import { Closing } from "../../client/handlers/closing.js"
import { boundedStop } from "../../core/env/bounded-stops.js"
import { type Abortable, onlySignal } from "../../client/abort.js"
import { ClosedError, ConfigError } from "../../client/errors.js"
import { thrownText } from "../../client/thrown-text.js"
import type { Env, StartThread, Timer } from "../../core/env/env.js"
import { deferred } from "../../core/env/waiting.js"
import type { ConnectionSecurity } from "../../core/security/connection-security.js"
import type { Topology } from "../dsl/topology.js"
import type { OperatorCounts } from "../engine/counts.js"
import type { Served, ServerParts } from "../http/server.js"
import { addUp, Meter, type StreamsMetrics } from "../observe/metrics.js"
import { prometheusText } from "../observe/prometheus.js"
import type { Plan } from "../plan/plan.js"
import { appReader, type QueryOf } from "../queries/app-reader.js"
import { localReader, QueryError } from "../queries/local-stores.js"
import { addressOf, type QueryOptions, Router } from "../queries/router.js"
import type { LocalState } from "../state/contract.js"
import { findStore, type Queryable, type ReaderOf } from "../stores/queries.js"
import { Workers } from "../threads/workers.js"
import type { TaskOwner } from "./group-protocol.js"
import { type Settings, type StreamsConfig, type StreamsState, settingsOf } from "./options.js"
import type { LocalTask } from "./task-slot.js"
import { StreamThread, type ThreadEvents } from "./thread.js"
import { failed, type Status, starting, stopped, waiting, waitingForMembers, working } from "../../client/status.js"
import type { Renewable } from "../../client/options/renewable.js"
import { refuseUnknownOptions } from "../../client/options/unknown-options.js"

/** What only a real process has. */
export interface Platform {
  readonly startThread?: StartThread
  readonly serve?: (parts: ServerParts) => Promise<Served>
  /** Replaces the options `tls` and `sasl` in the first thread. */
  readonly security?: ConnectionSecurity | undefined
}

/** The first assignment of a new member is often empty, and the next one follows soon. */
const withoutTasksMs = 3_000
const restoringText = "the application restores its stores"

export class StreamsCore implements AsyncDisposable {
  /** @internal */
  readonly plan: Plan
  readonly #thread: StreamThread
  readonly #workers: Workers
  readonly #meter: Meter
  /** @internal */
  readonly router: Router
  readonly #options: Renewable<StreamsConfig>
  readonly #settings: Settings
  readonly #platform: Platform
  #served: Served | undefined
  /** Opens the HTTP port and loads the workers. Does not reject. */
  #preparing: Promise<void> | undefined
  #state: StreamsState = "created"
  #failure: { readonly error: unknown } | undefined
  /** The first assignment has arrived, or the application has ended. */
  readonly #assigned = deferred()
  #hasStarted = false
  #hasWorked = false
  readonly #ended = deferred()
  readonly #closing: Closing
  #isEnding = false
  #runs = 0
  #tasksTimer: Timer | undefined

  /** Errors: ConfigError; TopologyError. */
  constructor(
    env: Env,
    topology: Topology,
    options: Renewable<StreamsConfig>,
    loadLmdb?: () => unknown,
    platform: Platform = {},
  ) {
    const settings = settingsOf(options)
    this.#options = options
    this.#settings = settings
    this.#platform = platform
    this.plan = topology.plan(settings.applicationId)
    const events: ThreadEvents = {
      changed: () => this.#follow(),
      restoring: (event) => this.#notify("onRestore", () => options.onRestore?.(event)),
      identified: (process) => this.#isEnding || this.#workers.start(process, settings.endpoint),
      failed: (error) => this.#failed(error),
    }
    const { security } = platform
    this.#thread = new StreamThread(env, this.plan, settings, { index: 0, loadLmdb, security }, events)
    this.#closing = new Closing(
      env.timers,
      () => this.#close(),
      () => [this.#thread.handlers],
      true,
    )
    this.#workers = new Workers(this.#thread.env, this.plan, options, events)
    this.#meter = new Meter(this.#thread, 0, this.plan)
    this.router = new Router({
      ...{ plan: this.plan, thread: this.#thread, isEnding: () => this.#isEnding },
      askWorkers: (request) => this.#workers.read(request),
    })
  }

  /** Such as "running" or "rebalancing". */
  get state(): StreamsState {
    return this.#state
  }

  /** What the application is doing, and why it is not working. `state` has the finer steps. */
  get status(): Status {
    const group = this.plan.applicationId
    if (this.#failure !== undefined) return failed(this.#failure.error)
    if (this.#isEnding) return stopped("the application is closed")
    if (this.#state === "created") return starting("neither run nor start has been called")
    const { outage } = this.#thread
    if (outage !== undefined) return waiting(outage)
    if (this.#state === "starting") return starting(`the application joins the group ${group}`)
    if (this.#state === "rebalancing")
      return waiting(`the application is out of the group ${group}, and joins it again`)
    // Tasks also move to a process that has been serving for long. Its probe must not fail because of that.
    if (this.#state === "restoring")
      return this.#hasWorked ? { ...waiting(restoringText), ready: true } : starting(restoringText)
    if (this.#hasActiveTask) return this.#thread.stuck.addTo(working)
    return waitingForMembers(`other members of the group ${group} have the tasks`)
  }

  /** Why the application has stopped. Undefined: it has not failed. */
  get error(): unknown {
    return this.#failure?.error
  }

  /** The guarantee in use. Undefined until the brokers have responded. */
  get processingGuarantee(): "exactly_once" | "at_least_once" | undefined {
    const { features } = this.#thread
    return features && (features.isTransactional ? "exactly_once" : "at_least_once")
  }

  /** The group protocol in use. Undefined until the brokers have responded. */
  get groupProtocol(): "streams" | "classic" | undefined {
    return this.#thread.parts?.group.protocol
  }

  /**
   * The active and standby tasks of this process.
   * @internal
   */
  get tasks(): LocalTask[] {
    return this.#thread.tasks?.all.filter(({ role }) => role !== "leaving") ?? []
  }

  /**
   * The stores of all tasks and the global tables. Undefined before the start.
   * @internal
   */
  get localState(): LocalState | undefined {
    return this.#thread.parts?.local
  }

  /**
   * By operator.
   * @internal
   */
  get counts(): ReadonlyMap<string, OperatorCounts> {
    return this.#thread.counts
  }

  /** The members that have the option `applicationServer`, with their tasks. */
  get owners(): readonly TaskOwner[] {
    return this.#thread.parts?.group.owners ?? []
  }

  /**
   * Returns the number of partitions of a topic. Undefined: the topology has no such topic, or the application has not
   * started.
   */
  partitionCount(topic: string): number | undefined {
    return this.#thread.topics.partitionCount(topic)
  }

  /** Such as "http://127.0.0.1:8080". Undefined: the option `http` is not set, or the port is not open yet. */
  get httpUrl(): string | undefined {
    return this.#served && `http://${addressOf(this.#served.endpoint)}`
  }

  /** Returns the metrics of this process. The numbers of worker threads are up to a second old. */
  metrics(): StreamsMetrics {
    const threads = [this.#meter.take(), ...this.#workers.all.flatMap(({ metrics }) => metrics ?? [])]
    return { applicationId: this.plan.applicationId, state: this.#state, ...addUp(threads) }
  }

  /** `metrics` in the text format of Prometheus. */
  metricsText(): string {
    return prometheusText(this.metrics())
  }

  /** Reads the partitions of a store that this process has. Errors: TopologyError; QueryError, also from each read. */
  store<T extends Queryable>(table: T): ReaderOf<T> {
    const found = findStore(this.plan, table)
    if (this.#settings.threads > 1 && found.subtopology !== undefined)
      throw new QueryError(
        "STORE_ELSEWHERE",
        `worker threads have parts of the store ${found.store.name}. Use app.query`,
      )
    return localReader(this.#thread, found, () => this.#state) as ReaderOf<T>
  }

  /** Reads a store in all threads and processes. Errors: TopologyError; from each read QueryError and ClosedError. */
  query<T extends Queryable>(table: T, options: QueryOptions = {}): QueryOf<T> {
    return appReader(this.router, findStore(this.plan, table), options) as QueryOf<T>
  }

  /**
   * Resolves when the first assignment is running or being restored, and no later record can be skipped. A later
   * failure is logged and sets `state` and `error`. Errors: StreamsError; ConfigError; ConnectionError;
   * AuthenticationError; BrokerError; ClosedError.
   */
  async start(): Promise<void> {
    if (this.#isEnding && this.#failure === undefined) throw new ClosedError("the application")
    this.#begin()
    await this.#assigned.promise
    if (this.#failure !== undefined) throw this.#failure.error
    if (!this.#hasStarted) throw new ClosedError("the application")
  }

  /** Starts, and resolves when the application is closed. `signal` closes it. Errors: whatever has stopped it. */
  async run(options: Abortable = {}): Promise<void> {
    refuseUnknownOptions("a run of a stream application", options, onlySignal)
    const { signal } = options
    const close = () => void this.#closing.begin()
    if (signal?.aborted === true) close()
    signal?.addEventListener("abort", close, { once: true })
    this.#runs++
    this.#begin()
    await this.#ended.promise
    signal?.removeEventListener("abort", close)
    if (this.#failure !== undefined) throw this.#failure.error
  }

  /** Commits, leaves the group and saves the stores. Does not reject. */
  close(): Promise<void> {
    return this.#closing.close()
  }

  #close(): Promise<void> {
    this.#isEnding = true
    this.#tasksTimer?.cancel()
    this.#become("closing")
    // A function of the topology may have called this, and must return first.
    void Promise.resolve()
      .then(() => Promise.all([this.#thread.close().catch((error) => this.#failed(error)), this.#workers.close()]))
      .then(() => this.#preparing)
      .then(() => this.#served?.close())
      .then(() => this.#end())
    return boundedStop(this.#ended.promise)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #begin(): void {
    if (this.#state !== "created") return
    this.#become("starting")
    if (this.#isEnding) return
    this.#meter.start()
    if (this.#settings.http === undefined && this.#settings.threads === 1) this.#thread.start()
    else this.#preparing = this.#prepare().catch((error: unknown) => void (this.#isEnding || this.#failed(error)))
  }

  async #prepare(): Promise<void> {
    const settings = this.#settings
    const { http, threads, endpoint: advertised } = settings
    const { serve, startThread } = this.#platform
    if (http !== undefined) {
      if (serve === undefined) throw new ConfigError("http: this environment has no HTTP server")
      this.#served = await serve({ env: this.#thread.env, app: this, router: this.router, http, advertised })
      settings.endpoint ??= this.#served.endpoint
    }
    if (threads > 1 && !this.#isEnding) await this.#workers.prepare(startThread)
    if (!this.#isEnding) this.#thread.start()
  }

  #follow(): void {
    const states = [this.#thread, ...this.#workers.all].map(({ state }) => state)
    const state = (["starting", "rebalancing", "restoring"] as const).find((each) => states.includes(each)) ?? "running"
    if (this.#isEnding || state === "starting") return
    this.#tasksTimer ??= this.#thread.env.timers.after(withoutTasksMs, () => this.#explainNoTasks())
    this.#hasStarted = true
    this.#hasWorked ||= state === "running"
    this.#assigned.resolve()
    this.#become(state)
  }

  get #hasActiveTask(): boolean {
    return (
      this.plan.subtopologies.length === 0 ||
      this.tasks.some(({ role }) => role === "active") ||
      this.#workers.all.some(({ metrics }) => metrics?.tasks.some(({ state }) => state !== "standby"))
    )
  }

  #explainNoTasks(): void {
    if (this.#hasActiveTask) return
    this.#thread.env.log.log(
      "info",
      `this process has no active task yet, because other members of the group ${this.plan.applicationId} have them. ` +
        "A process that was killed keeps its tasks until its session ends (sessionTimeout)",
    )
  }

  #failed(error: unknown): void {
    this.#failure ??= { error }
    void this.#closing.begin()
  }

  #end(): void {
    this.#meter.stop()
    const failure = this.#failure
    // Otherwise `start` or `run` throws the error.
    if (failure !== undefined && this.#hasStarted && this.#runs === 0)
      this.#thread.env.log.log("error", `the application has stopped: ${thrownText(failure.error)}`)
    this.#become(failure === undefined ? "closed" : "failed")
    this.#assigned.resolve()
    this.#ended.resolve()
  }

  #become(state: StreamsState): void {
    const previous = this.#state
    if (state === previous) return
    this.#state = state
    this.#notify("onStateChange", () => this.#options.onStateChange?.(state, previous))
  }

  #notify(option: string, call: () => void): void {
    try {
      call()
    } catch (error) {
      this.#thread.env.log.log("error", `the function ${option} has failed`, { error: thrownText(error) })
    }
  }
}
