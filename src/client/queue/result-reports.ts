/**
 * Turns the result of a finished job into the report for its broker.
 *
 * Invariant: this never fails, because another attempt would repeat the job's work. The report then has the cause.
 */
import type { Env } from "../../core/env/env.js"
import { pause, resultWithin } from "../../core/env/waiting.js"
import { FailureLog, type Place } from "../consumer/group/failure-log.js"
import { textOf } from "../consumer/group/failure-text.js"
import { isRegistryUnavailable, registryPauseMs } from "../schema-errors.js"
import type { Report } from "./lock.js"
import type { ResultCodec } from "./result-codec.js"

export const refusedResultLine = "a job is done, but its result cannot be stored"
/** How long a finished job waits for the codec of its result, and for the schema registry. */
const encodingMsMax = 60_000

export class ResultReports {
  readonly #log: FailureLog

  constructor(
    private readonly env: Env,
    group: string,
    private readonly codec: ResultCodec,
  ) {
    this.#log = new FailureLog(env, group)
  }

  /** Returns no promise if the codec returns none. `stopping` ends the wait for the schema registry. */
  of(result: unknown, job: Place, stopping?: AbortSignal): Report | Promise<Report> {
    const refused = (error: unknown): Report => this.refused(job, error)
    try {
      const bytes = this.codec.encode(result)
      return bytes instanceof Promise ? this.#awaited(bytes, result, stopping).catch(refused) : bytes
    } catch (error) {
      return refused(error)
    }
  }

  /** Logs the cause, and returns its report. */
  refused(job: Place, cause: unknown): Report {
    this.#log.warn(refusedResultLine, job, cause, {})
    return textOf(cause)
  }

  async #awaited(first: Promise<Uint8Array>, result: unknown, stopping?: AbortSignal): Promise<Report> {
    const { clock, timers } = this.env
    const endMs = clock.monotonicMs() + encodingMsMax
    for (let encoding: Promise<Report> = first; ; encoding = Promise.try(() => this.codec.encode(result)))
      try {
        const bytes = await resultWithin(timers, endMs - clock.monotonicMs(), encoding)
        if (bytes === undefined) throw `its codec has not ended within ${encodingMsMax} ms`
        return bytes
      } catch (error) {
        const hasTime = clock.monotonicMs() + 2 * registryPauseMs < endMs && !stopping?.aborted
        if (!hasTime || !isRegistryUnavailable(error)) throw error
        await pause(timers, registryPauseMs, stopping)
      }
  }
}
