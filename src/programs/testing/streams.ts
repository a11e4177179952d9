/**
 * Runs the processes of a stream application on a simulated machine, one after the other.
 *
 * This file imports only types of `streams`. The topology brings the code, so tests without streams do not load it.
 */
import { ClientError, ClosedError } from "../../client/errors.js"
import { thrownText } from "../../client/thrown-text.js"
import type { SimulatedNode } from "../../core/sim/node.js"
import type { Topology } from "../../streams/dsl/topology.js"
import type { StreamsCore } from "../../streams/runtime/core.js"
import type { StreamsConfig, StreamsState } from "../../streams/runtime/options.js"
import type { TestCluster } from "./cluster.js"
import { manualClientDefaults, manualProducerDefaults } from "./short-pauses.js"
import type { Renewable } from "../../client/options/renewable.js"
import { refuseUnknownOptions } from "../../client/options/unknown-options.js"

export type TestStreamsConfig = Omit<StreamsConfig, "bootstrap">

const runningStates: readonly StreamsState[] = ["restoring", "running", "rebalancing"]
const restartPauseMs = 1_000

export class TestStreams implements AsyncDisposable {
  /** @internal */
  readonly machine: SimulatedNode
  /** The application in the latest process, with its state and stores. `restart` replaces it. */
  app: StreamsCore
  /** The promises of a killed process never settle. These functions end the waits for them. */
  readonly #waits = new Set<() => void>()
  #isClosed = false

  /** @internal Errors: ConfigError; TopologyError. */
  constructor(
    private readonly cluster: TestCluster,
    private readonly topology: Topology,
    private readonly options: Renewable<TestStreamsConfig>,
    /** Called when a process stops by itself. */
    private readonly onFailed: (reason: string) => void,
  ) {
    this.machine = cluster.addApplication()
    this.app = this.#create()
  }

  #create(): StreamsCore {
    const { cluster, options, machine } = this
    const env = cluster.envOf(machine)
    const to = (level: "warn" | "error") => (message: string, fields?: object) =>
      env.log.log(level, message, { ...fields })
    const isManual = cluster.time.pauses !== undefined
    let hasStarted = false
    const onStateChange = (state: StreamsState, previous: StreamsState) => {
      hasStarted ||= runningStates.includes(state)
      if (state === "failed" && hasStarted) this.onFailed(`${machine.name}: ${thrownText(app.error)}`)
      options.onStateChange?.(state, previous)
    }
    const app: StreamsCore = this.topology.application(env, {
      logger: { warn: to("warn"), error: to("error") },
      ...(isManual && manualClientDefaults),
      ...options,
      producer: { ...(isManual && manualProducerDefaults), ...options.producer },
      ...{ tls: false, bootstrap: cluster.bootstrap, onStateChange },
    })
    return app
  }

  /** The process has started, and has neither ended nor begun to close. */
  get isRunning(): boolean {
    return this.machine.alive && runningStates.includes(this.app.state)
  }

  /** @internal Resolves when the process has its first assignment or is killed. Errors: those of `Streams.start`. */
  start(): Promise<void> {
    if (!this.machine.alive) {
      this.machine.restart()
      this.app = this.#create()
    }
    return this.#whileAlive(this.app.start())
  }

  /** Kills the process. `power`: the files in `stateDir` also lose what was not synced. */
  crash(options: { readonly power?: boolean } = {}): void {
    refuseUnknownOptions("crash", options, { power: true })
    this.machine.crash(options.power ? "power" : "kill")
    for (const end of this.#waits) end()
    this.#waits.clear()
  }

  /** Starts a new process with the files of the last one, which is closed first. Errors: those of `Streams.start`. */
  async restart(): Promise<void> {
    await this.#stop()
    if (this.#isClosed) throw new ClosedError("the application")
    await this.start()
  }

  /** @internal Starts a process, and again while no broker responds to it, as a service manager would. */
  supervise(): void {
    if (this.#isClosed) return
    this.start().catch((error: unknown) => {
      const { machine } = this
      if (error instanceof ClosedError) return
      if (!(error instanceof ClientError && error.retriable))
        return this.onFailed(`${machine.name}: ${thrownText(error)}`)
      machine.env.timers.after(restartPauseMs, () => {
        this.crash()
        this.supervise()
      })
    })
  }

  /** Commits and leaves the group. */
  close(): Promise<void> {
    this.#isClosed = true
    return this.#stop()
  }

  async #stop(): Promise<void> {
    const { incarnation } = this.machine
    if (incarnation.alive) await this.#whileAlive(this.app.close())
    if (incarnation.alive) this.crash()
  }

  #whileAlive(work: Promise<void>): Promise<void> {
    const ended = new Promise<void>((resolve, reject) => {
      this.#waits.add(resolve)
      work.then(resolve, reject).finally(() => this.#waits.delete(resolve))
    })
    return this.cluster.time.passUntil(ended)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
