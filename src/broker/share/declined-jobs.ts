/**
 * Decides how long a job waits after a worker has declined it, because that worker cannot decode it.
 *
 * The waits of a job grow, and add up to `undecodableMinutes`. So the stored number of declines measures this time,
 * whatever the age of the job is, and through restarts of workers and brokers.
 */
import type { Offset } from "../../core/base/ids.js"
import { undecodableMinutes } from "../../core/config/queue-rules.js"

const totalMs = undecodableMinutes * 60_000
const firstWaitMs = 200
/** Another worker gets many chances in the first seconds, and a job has about 65 deliveries in all. */
const growth = 1.1
const goldenRatio = (1 + Math.sqrt(5)) / 2

function waitedMs(offset: Offset, declines: number): number {
  if (declines === 0) return 0
  // Jobs that return together would mostly go to the worker that declines them, because it is always free.
  const phase = (offset * goldenRatio) % 1
  return Math.min(totalMs, Math.round((firstWaitMs * (growth ** (declines + phase) - 1)) / (growth - 1)))
}

/** The wait after one more decline. 0: the job's time is over. */
export const nextWaitMs = (offset: Offset, declines: number): number =>
  waitedMs(offset, declines + 1) - waitedMs(offset, declines)
