/**
 * Finishes a job by its receipt alone, at the leader of its partition. Its lock belongs to no gateway.
 *
 * The broker does not store who has ended a delivery. Before `lockedUntil` only the holder of the receipt can have done
 * it, so a request that finds the delivery ended then counts as repeated.
 */
import { ClientError, TimeoutError } from "../../../client/errors.js"
import type { Report } from "../../../client/queue/lock.js"
import type { JobAction, JobOrder, JobOutcome, JobSettler } from "../../../client/queue/settle-jobs.js"
import type { Env } from "../../../core/env/env.js"
import { resultWithin } from "../../../core/env/waiting.js"
import { problemOf } from "../../../client/http-problems.js"
import { type Job, lockEnded, reportOf } from "./queue-job.js"
import type { Receipt } from "./receipt-token.js"

export interface StoredJobParts {
  readonly env: Env
  readonly settler: JobSettler
  storeLetter(receipt: Receipt, reason: string): Promise<void>
}

/** No session has this id, so its locks do not end with a connection or a member. */
const memberId = "ottla-http"
const settleMsMax = 15_000
const takeOverMsMax = 2_000
const renewalGapMsMin = 100

export class StoredJob implements Job {
  readonly isLastAttempt: boolean

  constructor(
    private readonly parts: StoredJobParts,
    private readonly receipt: Receipt,
  ) {
    this.isLastAttempt = receipt.isLastAttempt
  }

  /** Takes the lock from the member that has fetched the job. `refused`: the group allows no renewals. */
  async takeOver(): Promise<JobOutcome | "refused"> {
    try {
      return (await this.#settle("renew", takeOverMsMax)).outcome
    } catch (error) {
      // The next leader has the lock without a member.
      if (error instanceof TimeoutError) return "done"
      if (error instanceof ClientError && error.code === "INVALID_RECORD_STATE") return "refused"
      throw error
    }
  }

  /** For a job that no worker has got. If it fails, the job comes again at the end of its lock. */
  async giveBack(): Promise<void> {
    await this.#settle("giveBack", settleMsMax)
  }

  async accept(result: Report | undefined): Promise<void> {
    await this.#expect("accept", ["finished"], { report: result })
  }

  async extend(): Promise<number> {
    return (await this.#expect("renew", [])).lockedUntil
  }

  async release(delayMs: number): Promise<void> {
    await this.#expect("release", this.#isInTime ? ["released", "lost", "finished"] : [], { delayMs })
  }

  async reject(reason: string): Promise<void> {
    const { clock, timers } = this.parts.env
    const { outcome, lockedUntil } = await this.#expect("renew", this.#isInTime ? ["finished"] : [])
    if (outcome === "finished") return
    const stored = this.parts.storeLetter(this.receipt, reason).then(() => true)
    const gapMs = Math.max(renewalGapMsMin, Math.floor((lockedUntil - clock.wallMs()) / 2))
    while ((await resultWithin(timers, gapMs, stored)) === undefined) await this.extend()
    await this.#expect("reject", ["finished"], { report: reportOf(reason) })
  }

  get #isInTime(): boolean {
    return this.parts.env.clock.wallMs() < this.receipt.lockedUntil
  }

  /** `repeated`: the outcomes that count as success beside `done`. */
  async #expect(action: JobAction, repeated: readonly JobOutcome[], details: Details = {}): Promise<Answer> {
    const answer = await this.#settle(action, settleMsMax, details).catch((error: unknown) => {
      throw error instanceof TimeoutError ? problemOf(error)!.with({ remedy: "repeat the request" }) : error
    })
    if (answer.outcome !== "done" && !repeated.includes(answer.outcome)) throw lockEnded()
    return answer
  }

  async #settle(action: JobAction, withinMs: number, details: Details = {}): Promise<Answer> {
    const { receipt } = this
    const { settler, env } = this.parts
    try {
      const order = { ...receipt, groupId: receipt.group, memberId, action, ...details }
      const { outcome, lockEndMs } = await settler.settle(order, withinMs)
      return { outcome, lockedUntil: Math.floor(env.clock.wallMs() + lockEndMs - env.clock.monotonicMs()) }
    } catch (error) {
      if (error instanceof ClientError && error.code === "UNKNOWN_TOPIC_ID") return { outcome: "lost", lockedUntil: 0 }
      throw error
    }
  }
}

type Details = Pick<JobOrder, "delayMs" | "report">

interface Answer {
  readonly outcome: JobOutcome
  readonly lockedUntil: number
}
