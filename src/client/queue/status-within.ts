/** Asks for the state of a job within a time limit, for the HTTP API, the commands and the console. */
import type { Timers } from "../../core/env/env.js"
import { TimeoutError } from "../errors.js"
import type { Job } from "./job.js"
import type { StoredStatus } from "./job-status.js"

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
): Promise<StoredStatus> {
  const ask = async (call: "storedOutcome" | "storedStatus", limitMs: number): Promise<StoredStatus | undefined> => {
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
  const found =
    (waitMs > 0 ? await ask("storedOutcome", waitMs) : undefined) ?? (await ask("storedStatus", answerMsMax))
  if (found === undefined) throw new TimeoutError(`the brokers have not found the job within ${answerMsMax} ms`)
  return found
}
