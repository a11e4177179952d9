/** Declares a job that an HTTP worker has, and remembers the last decisions about jobs for repeated requests. */
import type { Report } from "../../../client/queue/lock.js"
import { Problem } from "../../../core/http/problem.js"

/** Errors of all methods: Problem 409; errors of the client. */
export interface Job {
  readonly isLastAttempt: boolean
  /** `result`: for the waiters of a queue with results. */
  accept(result: Report | undefined): Promise<void>
  /** Returns the end of the lock. */
  extend(): Promise<number>
  /** Does not wait for the delay. */
  release(delayMs: number): Promise<void>
  /** Stores the dead letter first. If that fails, the job keeps its lock. */
  reject(reason: string): Promise<void>
}

/** As in the client's workers. */
const reasonLengthMax = 10_000

/** What the waiters of a failed job get. */
export const reportOf = (reason: string): Buffer => Buffer.from(reason.slice(0, reasonLengthMax))

/** For all callers together. */
const decisionsMax = 10_000

export class Decisions {
  /** Oldest first. */
  readonly #known = new Map<string, { readonly step: string; readonly result: Promise<unknown> }>()

  /** Runs `work` unless it has succeeded or is in progress. Errors: Problem 409 after another step; those of `work`. */
  async once<T>(key: string, step: string, work: () => Promise<T>): Promise<T> {
    const known = this.#known.get(key)
    if (known?.step === step) return known.result as Promise<T>
    if (known !== undefined) throw lockEnded(`the receipt was already used for ${known.step}`)
    const result = work()
    this.#known.set(key, { step, result })
    if (this.#known.size > decisionsMax) this.#known.delete(this.#known.keys().next().value!)
    result.catch(() => this.#known.delete(key))
    return result
  }
}

export const lockEnded = (
  detail = "the time of the lock is over, or the record was already acknowledged, released or rejected",
): Problem =>
  new Problem({
    status: 409,
    slug: "lock-ended",
    title: "The lock of the record has ended",
    field: "receipt",
    detail,
    remedy:
      "continue with receive: an unfinished record comes again with a new receipt. For long work, call extend before locked_until",
    kafka: "INVALID_RECORD_STATE",
  })
