/** A stream application: runs a topology with the brokers until it is closed. All I/O goes through `env`. */
import type { Abortable } from "../../client/abort.js"
import { deferred } from "../../client/consumer/group/waiting.js"
import { ClosedError } from "../../client/errors.js"
import { thrownText } from "../../client/thrown-text.js"
import type { Env } from "../../env/env.js"
import type { Topology } from "../dsl/topology.js"
import type { OperatorCounts } from "../engine/counts.js"
import type { Plan } from "../plan/plan.js"
import type { LocalState } from "../state/contract.js"
import type { TaskOwner } from "./group-protocol.js"
import { type StreamsOptions, type StreamsState, settingsOf } from "./options.js"
import type { LocalTask } from "./task-slot.js"
import { StreamThread } from "./thread.js"

export class StreamsCore implements AsyncDisposable {
  /** @internal */
  readonly plan: Plan
  readonly #thread: StreamThread
  readonly #options: StreamsOptions
  #state: StreamsState = "created"
  #failure: { readonly error: unknown } | undefined
  /** The first assignment has arrived, or the application has ended. */
  readonly #assigned = deferred()
  #hasStarted = false
  readonly #ended = deferred()
  #isEnding = false
  #runs = 0

  /** Errors: ConfigError; TopologyError. */
  constructor(env: Env, topology: Topology, options: StreamsOptions, loadLmdb?: () => unknown) {
    const settings = settingsOf(options)
    this.#options = options
    this.plan = topology.plan(settings.applicationId)
    this.#thread = new StreamThread(
      env,
      this.plan,
      settings,
      { index: 0, loadLmdb },
      {
        changed: () => this.#follow(),
        restoring: (event) => this.#notify("onRestore", () => options.onRestore?.(event)),
        failed: (error) => this.#failed(error),
      },
    )
  }

  get state(): StreamsState {
    return this.#state
  }

  /** Why the application has stopped. Undefined: it has not failed. */
  get error(): unknown {
    return this.#failure?.error
  }

  /** Undefined until the brokers have responded. */
  get processingGuarantee(): "exactly_once" | "at_least_once" | undefined {
    const { features } = this.#thread
    return features && (features.isTransactional ? "exactly_once" : "at_least_once")
  }

  /** Undefined until the brokers have responded. */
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

  /** Undefined: the topology has no such topic, or the application has not started. */
  partitionCount(topic: string): number | undefined {
    return this.#thread.topics.partitionCount(topic)
  }

  /**
   * Resolves when the first assignment is running or being restored. A later failure is logged and sets `state` and
   * `error`. Errors: StreamsError; ConfigError; ConnectionError; AuthenticationError; BrokerError; ClosedError.
   */
  async start(): Promise<void> {
    if (this.#isEnding && this.#failure === undefined) throw new ClosedError("the application")
    this.#begin()
    await this.#assigned.promise
    if (this.#failure !== undefined) throw this.#failure.error
    if (!this.#hasStarted) throw new ClosedError("the application")
  }

  /** Starts, and resolves when the application is closed. `signal` closes it. Errors: whatever has stopped it. */
  async run({ signal }: Abortable = {}): Promise<void> {
    const close = () => void this.close()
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
    if (!this.#isEnding) {
      this.#isEnding = true
      this.#become("closing")
      // A function of the topology may have called this, and must return first.
      void Promise.resolve()
        .then(() => this.#thread.close())
        .catch((error: unknown) => this.#failed(error))
        .then(() => this.#end())
    }
    return this.#ended.promise
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #begin(): void {
    if (this.#state !== "created") return
    this.#become("starting")
    if (!this.#isEnding) this.#thread.start()
  }

  #follow(): void {
    const { state } = this.#thread
    if (this.#isEnding || state === "starting") return
    this.#hasStarted = true
    this.#assigned.resolve()
    this.#become(state)
  }

  #failed(error: unknown): void {
    this.#failure ??= { error }
    void this.close()
  }

  #end(): void {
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
