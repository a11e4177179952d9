/**
 * Decides how many jobs a run fetches beyond its free handlers.
 *
 * Each fetch waits for a write of the broker. Handlers that are faster than this write would mostly be idle.
 * But if a tenant has slow jobs, those that are fetched ahead would take all handlers from the other tenants.
 */
import { hasLimit, type QueueRules } from "../../core/config/queue-rules.js"
import { noTenant } from "../../core/protocol/job-headers.js"
import type { Job } from "./running-jobs.js"

/** A job that has not started within this time is given back, which costs no attempt. */
export const aheadMsMax = 50
/** An urgent job waits for those that are fetched ahead. */
const quickMsMax = { usual: 5, withPriorities: 1 } as const
/** This number of quick jobs in a row must have ended. */
const quickJobsMin = 64
/** Where jobs have tenants, nothing is fetched ahead for so many times the duration of a slow job. */
const calmDurations = 10
const aheadPerHandler = 7
const aheadMax = 256

export class FetchAhead {
  #quickJobs = 0
  #hasTenants = false
  #calmFromMs = Number.NEGATIVE_INFINITY
  readonly #quickMs: number
  readonly #count: number

  constructor(concurrency: number, rules: QueueRules | undefined) {
    this.#quickMs = rules?.hasPriorities ? quickMsMax.withPriorities : quickMsMax.usual
    // A job that is fetched ahead could not be cancelled any more, and would count for a limit.
    this.#count = rules?.unique || hasLimit(rules) ? 0 : Math.min(aheadMax, aheadPerHandler * concurrency)
  }

  /** `oldestStartMs`: of the jobs that run. */
  countAt(nowMs: number, oldestStartMs: number = nowMs): number {
    const hasSlowTenant = this.#hasTenants && (nowMs < this.#calmFromMs || nowMs - oldestStartMs > aheadMsMax)
    return this.areJobsQuick && !hasSlowTenant ? this.#count : 0
  }

  get areJobsQuick(): boolean {
    return this.#quickJobs >= quickJobsMin
  }

  ended({ first, startedMs, isDeclined }: Job, nowMs: number): void {
    const { partition, wasInterrupted, tenantId } = first.lock
    const durationMs = nowMs - startedMs
    this.#hasTenants ||= tenantId !== noTenant
    if (durationMs > aheadMsMax) this.#calmFromMs = Math.max(this.#calmFromMs, nowMs + calmDurations * durationMs)
    // A worker that fetched ahead would take even more of the jobs that only others can decode.
    const isQuick = partition.isQueue && !wasInterrupted && !isDeclined && durationMs <= this.#quickMs
    this.#quickJobs = isQuick ? this.#quickJobs + 1 : 0
  }
}
