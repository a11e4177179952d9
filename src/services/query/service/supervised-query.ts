/** Keeps one query running in this instance: starts it again after a failure, and ends it if it hangs. */
import type { Env, Timer } from "../../../core/env/env.js"
import { backoffMs, within } from "../../../core/env/waiting.js"
import type { QueryStatus } from "../contract.js"
import type { Launched, Launcher, Report, StoredQuery } from "./options.js"
import type { Progress } from "./progress.js"

const restartMs = { first: 1_000, max: 300_000 }
/** A query that has run for this time has recovered. */
const recoveredMs = 10_000
/** After this time, the next failure counts as the first. */
const stableMs = 600_000
export const silentMsMax = 60_000
const stopMsMax = 20_000
/** A query stops if its author's rights could not be checked for this time. */
const permitMs = 60_000
/** An older result has a note. */
const behindMsMax = 10_000

export class SupervisedQuery {
  report: Report | undefined
  #launched: Launched | undefined
  #stopping: Promise<void> | undefined
  #permit: Timer | undefined
  #error: string | undefined
  #failures = 0
  #startMs = Number.NEGATIVE_INFINITY

  constructor(
    private readonly env: Env,
    private readonly launcher: Launcher,
    readonly stored: StoredQuery,
    readonly progress: Progress,
  ) {}

  get status(): Pick<QueryStatus, "state" | "error"> {
    if (this.#error !== undefined) return { state: "ERROR", error: this.#error }
    return { state: this.report?.isRunning ? "RUNNING" : "STARTING" }
  }

  get isStopped(): boolean {
    return this.#launched === undefined
  }

  /** Why its result may be old. Undefined: it is not. */
  get staleness(): string | undefined {
    if (this.#error !== undefined) return "has failed; see SHOW QUERIES"
    const { completeAtMs } = this.progress
    if (completeAtMs === undefined) return "has not reached the end of its sources yet"
    const behindMs = this.env.clock.monotonicMs() - completeAtMs
    return behindMs > behindMsMax ? `is up to ${Math.ceil(behindMs / 1000)} s behind its sources` : undefined
  }

  /** The query may run. */
  permit(): void {
    this.#permit?.cancel()
    this.#permit = this.env.timers.after(permitMs, () =>
      this.forbid("the brokers do not confirm its topics and rights"),
    )
    if (this.isStopped && this.env.clock.monotonicMs() >= this.#startMs) this.#launch()
  }

  forbid(reason: string): void {
    if (reason !== this.#error) this.#fail(reason)
    void this.stop()
  }

  #fail(reason: string): void {
    this.#error = reason
    this.env.log.log("warn", "a query has stopped", { query: this.stored.query.id, reason })
  }

  #launch(): void {
    const { clock, timers } = this.env
    const launchedMs = clock.monotonicMs()
    let hasHung = false
    const watch = (): Timer =>
      timers.after(silentMsMax, () => {
        hasHung = true
        launched.kill()
      })
    // Only after the launch, which throws if the system has no memory for a process.
    let silence: Timer | undefined
    const launched = this.launcher.launch(this.stored, (report) => {
      silence?.cancel()
      silence = watch()
      this.report = report
      const hasRecovered = this.#failures === 0 || clock.monotonicMs() - launchedMs >= recoveredMs
      if (report.isRunning && hasRecovered && this.#stopping === undefined) this.#error = undefined
    })
    silence ??= watch()
    this.#launched = launched
    this.#stopping = undefined
    void launched.ended.then((reason) => {
      silence?.cancel()
      this.#launched = undefined
      if (this.#stopping !== undefined) return
      this.#failures = clock.monotonicMs() - launchedMs > stableMs ? 1 : this.#failures + 1
      this.#startMs = clock.monotonicMs() + backoffMs(this.#failures, restartMs.first, restartMs.max)
      this.#fail(hasHung ? `it has not responded for ${silentMsMax / 1000} s` : reason)
    })
  }

  async stop(): Promise<void> {
    this.#permit?.cancel()
    if (this.#launched === undefined) return
    this.#stopping ??= this.#end(this.#launched)
    await this.#stopping
  }

  async #end(launched: Launched): Promise<void> {
    launched.stop()
    await within(this.env.timers, stopMsMax, launched.ended)
    launched.kill()
    await launched.ended
  }
}
