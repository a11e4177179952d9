/** Orders the jobs of one response, which come in the order of the log, as their leader has chosen them. */
import { priorityOf, tenantOf } from "../../core/protocol/job-headers.js"
import type { LockedRecord } from "./delivery.js"

/** The lowest priority first, and its tenants in turns. */
export function inStartOrder(jobs: readonly LockedRecord[]): LockedRecord[] {
  const turns = new Map<string, number>()
  const ranked = jobs.map((job) => {
    const priority = priorityOf(job.record)
    const lane = `${priority} ${tenantOf(job.record)}`
    const turn = turns.get(lane) ?? 0
    turns.set(lane, turn + 1)
    return { job, priority, turn }
  })
  return ranked.sort((a, b) => a.priority - b.priority || a.turn - b.turn).map(({ job }) => job)
}
