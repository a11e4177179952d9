/** Asks for the state of a job within a time limit, for the HTTP API, the commands and the console. */
import type { Timers } from "../../core/env/env.js"
import { TimeoutError } from "../errors.js"
import type { Job, JobStatus } from "./job.js"

export interface StatusLimits {
  /** For the ending of the job. Default: 0. */
  readonly waitMs?: number
  /** For its state after that time. */
  readonly answerMsMax: number
  readonly signal?: AbortSignal
}

/** Errors: those of `Job.state`. */
export async function statusWithin(
  timers: Timers,
  job: Job,
  { waitMs = 0, answerMsMax, signal }: StatusLimits,
): Promise<JobStatus> {
  const ask = async (call: "outcome" | "status", limitMs: number): Promise<JobStatus | undefined> => {
    const late = new AbortController()
    const timer = timers.after(limitMs, () => late.abort())
    try {
      return await job[call]({ signal: signal === undefined ? late.signal : AbortSignal.any([signal, late.signal]) })
    } catch (error) {
      if (error !== late.signal.reason) throw error
      return undefined
    } finally {
      timer.cancel()
    }
  }
  const found = (waitMs > 0 ? await ask("outcome", waitMs) : undefined) ?? (await ask("status", answerMsMax))
  if (found === undefined) throw new TimeoutError(`the brokers have not found the job within ${answerMsMax} ms`)
  return found
}
