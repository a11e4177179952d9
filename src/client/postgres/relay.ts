/** Runs a relay: competes for the lease, sends the outbox while it has it, and reports the status. */
import type { Env } from "../../core/env/env.js"
import { deferred, pause, within } from "../../core/env/waiting.js"
import { type Abortable, onlySignal } from "../abort.js"
import type { ClientCore } from "../core.js"
import { ClosedError, ConfigError } from "../errors.js"
import { failed, type Status, starting, stopped, waiting, waitingForMembers, working } from "../status.js"
import { clusterOf, refusalOf } from "./relay-cluster.js"
import { RelaySession } from "./relay-session.js"
import type { Lease, Overview, RelayTables } from "./relay-tables.js"
import { refuseUnknownOptions } from "../options/unknown-options.js"

/** The interval of renewing the lease, of asking for it, and of reading the status. */
const lookMs = 1000
const stopMsMax = 5000
const warnAgainMs = 60_000

export interface RelayStatus extends Status {
  /** How long the oldest row had been in the outbox at the last look, which is once a second. 0: it was empty. */
  readonly oldestRowAgeMs: number
}

export interface Relay extends AsyncDisposable {
  /** What the relay is doing, and why it is not working. */
  readonly status: RelayStatus
  /**
   * Sends the rows of the outbox until `signal` aborts, or the relay or its client is closed. It waits while the
   * database or the brokers are away. Errors: ConfigError if the tables lack a migration or have a newer version;
   * ClosedError.
   */
  run(options?: Abortable): Promise<void>
  /** Finishes the current batch, and leaves the work to another instance. */
  close(): Promise<void>
}

export class OutboxRelay implements Relay {
  readonly #env: Env
  readonly #tables: RelayTables
  readonly #stop = new AbortController()
  readonly #leaveClient: () => void
  #running: Promise<void> | undefined
  #session: RelaySession | undefined
  #overview: Overview = { oldestRowAgeMs: 0, problem: null }
  /** The status while no session sends. */
  #idle: Status = starting("the relay has not reached the database and the brokers yet")
  #databaseProblem: string | undefined
  #failure: ConfigError | undefined
  #warned = { text: "", atMs: 0 }

  constructor(
    private readonly client: ClientCore,
    tables: RelayTables,
  ) {
    this.#env = client.cluster.env
    this.#tables = tables
    this.#leaveClient = client.closeWithMembers(this)
  }

  get status(): RelayStatus {
    return { ...this.#state(), oldestRowAgeMs: this.#overview.oldestRowAgeMs }
  }

  #state(): Status {
    if (this.#failure !== undefined) return failed(this.#failure)
    if (this.#stop.signal.aborted) return stopped("the relay is closed")
    const outage = this.#databaseProblem ?? this.client.cluster.problemOf([])
    if (outage !== undefined) return waiting(outage)
    const [usual, problem] = this.#session?.hasStarted
      ? [working, this.#session.refused.problem]
      : [this.#idle, this.#overview.problem]
    return usual.ready && problem !== null ? { state: "waiting", reason: problem, ready: true } : usual
  }

  async run(options: Abortable = {}): Promise<void> {
    refuseUnknownOptions("a run of a relay", options, onlySignal)
    const { signal } = options
    if (this.#stop.signal.aborted) throw new ClosedError("the relay")
    if (this.#running !== undefined) throw new ConfigError("run: this relay is already running")
    const stop = (): void => this.#stop.abort()
    this.#running = this.#runUntilStopped()
    if (signal?.aborted) stop()
    signal?.addEventListener("abort", stop)
    await this.#running
    signal?.removeEventListener("abort", stop)
    this.#leaveClient()
    if (this.#failure !== undefined) throw this.#failure
  }

  async #runUntilStopped(): Promise<void> {
    const { promise, resolve } = deferred()
    this.#stop.signal.addEventListener("abort", resolve)
    const loops = Promise.all([this.#repeat(() => this.#look()), this.#repeat(() => this.#compete())])
    await promise
    await within(this.#env.timers, stopMsMax, loops)
  }

  async #repeat(step: () => Promise<void>): Promise<void> {
    const { signal } = this.#stop
    for (; !signal.aborted; await pause(this.#env.timers, lookMs, signal)) await step()
  }

  /** Runs beside the session, so that a topic with time-outs does not cost the lease. */
  async #look(): Promise<void> {
    const session = this.#session
    try {
      if (session !== undefined && !(await this.#tables.renew(session.lease, session.refused.problem)))
        session.isLost = true
      this.#overview = await this.#tables.overview()
      this.#databaseProblem = undefined
    } catch (error) {
      this.#databaseProblem = (error as Error).message
      if (error instanceof ConfigError) {
        this.#failure = error
        this.#stop.abort()
      }
    }
    const problem = this.#databaseProblem ?? session?.refused.problem
    if (problem) this.#warn(problem)
  }

  async #compete(): Promise<void> {
    let lease: Lease | undefined
    try {
      const cluster = await clusterOf(this.client)
      lease = await this.#tables.acquire(cluster)
      const refusal = lease === undefined ? refusalOf(await this.#tables.owner(), cluster) : undefined
      if (refusal !== undefined) throw new ConfigError(refusal)
      if (lease !== undefined && !this.#stop.signal.aborted) {
        this.#session = new RelaySession(this.client, this.#tables, lease, this.#stop.signal)
        await this.#session.run()
      }
      this.#idle = waitingForMembers("the relay of another instance sends the rows")
    } catch (error) {
      this.#idle = waiting((error as Error).message)
      this.#warn((error as Error).message)
    }
    const session = this.#session
    this.#session = undefined
    // A lease that cannot be released ends by its time.
    await Promise.allSettled([session?.close(), lease && this.#tables.release(lease)])
  }

  #warn(text: string): void {
    const atMs = this.#env.clock.monotonicMs()
    if (this.#stop.signal.aborted || (text === this.#warned.text && atMs - this.#warned.atMs < warnAgainMs)) return
    this.#warned = { text, atMs }
    this.#env.log.log("warn", "rows of the outbox cannot be sent now", { reason: text })
  }

  async close(): Promise<void> {
    this.#stop.abort()
    await this.#running
    this.#leaveClient()
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
