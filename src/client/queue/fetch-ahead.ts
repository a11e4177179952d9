/**
 * Decides how many jobs a run fetches beyond its free handlers.
 *
 * Each fetch waits for a write of the broker. Handlers that are faster than this write would mostly be idle.
 */
import { hasLimit, type QueueRules } from "../../core/config/queue-rules.js"
import type { Lock } from "./lock.js"

/** A job that has not started within this time is given back, which costs no attempt. */
export const aheadMsMax = 50
/** An urgent job waits for those that are fetched ahead. */
const quickMsMax = { usual: 5, withPriorities: 1 } as const
/** This number of quick jobs in a row must have ended. */
const quickJobsMin = 64
const aheadPerHandler = 7
const aheadMax = 256

export class FetchAhead {
  #quickJobs = 0
  readonly #quickMs: number
  readonly #count: number

  constructor(concurrency: number, rules: QueueRules | undefined) {
    this.#quickMs = rules?.hasPriorities ? quickMsMax.withPriorities : quickMsMax.usual
    // A job that is fetched ahead could not be cancelled any more, and would count for a limit.
    this.#count = rules?.unique || hasLimit(rules) ? 0 : Math.min(aheadMax, aheadPerHandler * concurrency)
  }

  get count(): number {
    return this.areJobsQuick ? this.#count : 0
  }

  get areJobsQuick(): boolean {
    return this.#quickJobs >= quickJobsMin
  }

  ended({ partition, wasInterrupted }: Lock, durationMs: number): void {
    this.#quickJobs = partition.isQueue && !wasInterrupted && durationMs <= this.#quickMs ? this.#quickJobs + 1 : 0
  }
}
