/** Finds the records of a partition that only queues still keep, and those that they may not keep any longer. */
import type { Offset } from "../../core/base/ids.js"
import type { Partition } from "../replication/partition.js"
import type { Tiering } from "../replication/tiered/tiering.js"
import { hasTieredRetention } from "../storage/deletion/retention.js"

/** Queues can keep a partition at this multiple of `retention.bytes`. */
const retentionBytesFactor = 2

export interface JobLimit {
  readonly below: Offset
  /** A job with a later time stays. */
  readonly dueUntilMs: number
  /** A queue that a worker has used later keeps its jobs. */
  readonly usedUntilMs: number
  /** For the dead letters. */
  readonly reason: string
}

export interface JobLimits {
  /** Without queues, retention would delete the records below it, or compaction would have done so long ago. */
  readonly expiredEnd: Offset
  readonly limits: readonly JobLimit[]
}

export interface LimitFacts {
  readonly nowMs: number
  /** See `trusted-clock.ts`. */
  readonly trustedMs: number
  /** `ottla.queue.retention.extra.ms` */
  readonly extraMs: number
  readonly needsSpace: boolean
  readonly tiering: Tiering | undefined
}

/** Errors: DiskError. */
export async function jobLimits(partition: Partition, facts: LimitFacts): Promise<JobLimits> {
  const { nowMs, trustedMs, extraMs, needsSpace, tiering } = facts
  const { log } = partition
  const { config } = log
  const endBy = async (retentionMs: number, retentionBytes: number): Promise<Offset> => {
    const rules = { retentionMs, retentionBytes }
    if (log.logStartOffset >= log.localStartOffset) return log.local.endBy(rules, nowMs, trustedMs)
    return (await tiering?.expiredEnd(partition, rules)) ?? 0
  }
  const byAge = async (ageMs: number, endMax: Offset, what: string): Promise<JobLimit> => ({
    below: Math.min(endMax, await endBy(ageMs + extraMs, -1)),
    dueUntilMs: trustedMs - ageMs - extraMs,
    usedUntilMs: trustedMs - extraMs,
    reason: `no worker has finished the record within ${what} and ottla.queue.retention.extra.ms`,
  })
  const bySize = (below: Offset, what: string): JobLimit => ({
    below,
    dueUntilMs: Number.POSITIVE_INFINITY,
    usedUntilMs: Number.POSITIVE_INFINITY,
    reason: `no worker has finished the record, and ${what}`,
  })
  const { retentionMs, retentionBytes, cleanupPolicy } = config
  const deletes = config.remoteStorage ? hasTieredRetention(config) : cleanupPolicy.delete
  let expiredEnd = deletes ? await endBy(retentionMs, retentionBytes) : 0
  const limits: JobLimit[] = []
  if (deletes && retentionMs >= 0) limits.push(await byAge(retentionMs, expiredEnd, "retention.ms"))
  else if (cleanupPolicy.compact) {
    limits.push(
      await byAge(config.minCompactionLagMs, log.local.baseOffsetOf(log.logEndOffset), "min.compaction.lag.ms"),
    )
    expiredEnd = Math.max(expiredEnd, limits[0]!.below)
  }
  if (deletes && retentionBytes >= 0) {
    const below = await endBy(-1, retentionBytes * retentionBytesFactor)
    limits.push(bySize(below, `its partition has ${retentionBytesFactor} times its retention.bytes`))
  }
  if (needsSpace && !config.remoteStorage)
    limits.push(bySize(expiredEnd, "it is past retention on an almost full disk"))
  return { expiredEnd, limits }
}
