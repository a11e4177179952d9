/**
 * Decides when a compacted partition is too far behind its source.
 *
 * The source removes tombstones and markers after `delete.retention.ms`. A destination that has not read them by then
 * would keep the deleted keys for ever. The time of the last complete state is stored in the metadata now and then,
 * because the next leader needs it. A repeated copy is kept even if it is too slow, because a third would be as slow.
 *
 * Each broker of the source compacts at its own pace, so a first copy must come from one leader. Another one may have
 * removed the tombstone of a copied record long before the copy began.
 */
import type { LeaderEpoch } from "../../../core/base/ids.js"
import { withSavedFile } from "./diverged-file.js"
import type { Change, Step } from "./step.js"

/** How often the time is stored within the allowed lag. */
const reportsPerLimit = 8

const repeatedRemark = "The partition was copied again, because its lag exceeded delete.retention.ms."
const otherLeaderRemark = "The partition was copied again, because the source's leader changed during its first copy."
const tooSlowRemark =
  "The partition may have keys that the source has deleted, because two copies took longer than delete.retention.ms. Raise that setting at the source, and mirror the topic again."

type Watched = Pick<Step, "home" | "partition" | "mirror" | "memory" | "source">

/** Wall time at which the partition last had all records of the source, or at which its copy began. -1: unknown. */
export function caughtUpAtMs({ home, partition, mirror, memory }: Watched): number {
  const { clock } = home.env
  const ageMs = clock.monotonicMs() - memory.lag.completeAtMs(partition.highWatermark)
  return Math.max(mirror.caughtUpAtMs, Math.floor(clock.wallMs() - ageMs))
}

const lagMaxMs = ({ partition, source }: Watched): number =>
  Math.max(partition.log.config.deleteRetentionMs, source.number("mirror.compaction.lag.min.ms"))

/** Undefined: the copy can continue at the source's leader of this epoch. */
export function firstCopyChange(step: Watched, sourceEpoch: LeaderEpoch): Change | undefined {
  const { partition, mirror } = step
  if (!partition.log.config.cleanupPolicy.compact) return undefined
  if (mirror.firstCopyEpoch < 0 || mirror.firstCopyEpoch === sourceEpoch) return undefined
  const atMs = caughtUpAtMs(step)
  // It has caught up, but that is not stored yet.
  if (atMs > mirror.caughtUpAtMs) return { caughtUpAtMs: atMs }
  const remark = withSavedFile(otherLeaderRemark, mirror.remark)
  return { state: "LOG_ALIGNMENT", startsAgain: true, firstCopyEpoch: sourceEpoch, remark }
}

/** `isBehind`: records are about to be appended. Undefined: nothing has to change. */
export function compactionChange(step: Watched, sourceEpoch: LeaderEpoch, isBehind: boolean): Change | undefined {
  const { home, partition, mirror } = step
  if (!partition.log.config.cleanupPolicy.compact) return undefined
  const atMs = caughtUpAtMs(step)
  const nowMs = Math.floor(home.env.clock.wallMs())
  // A copy that begins now can miss only later deletions.
  if (mirror.caughtUpAtMs < 0)
    return atMs < 0 ? { caughtUpAtMs: nowMs, firstCopyEpoch: sourceEpoch } : { caughtUpAtMs: atMs }
  const [lagMs, gainedMs, limitMs] = [nowMs - atMs, atMs - mirror.caughtUpAtMs, lagMaxMs(step)]
  if (!isBehind) {
    // The controller takes a new time as the end of a first or repeated copy.
    const isCopying = mirror.isRepeated || mirror.firstCopyEpoch >= 0
    const isDue = isCopying ? gainedMs > 0 && lagMs <= limitMs : gainedMs > limitMs / reportsPerLimit
    return isDue ? { caughtUpAtMs: atMs } : undefined
  }
  if (lagMs <= limitMs) return undefined
  if (!mirror.isRepeated)
    return { state: "LOG_ALIGNMENT", startsAgain: true, remark: withSavedFile(repeatedRemark, mirror.remark) }
  return mirror.remark?.startsWith(tooSlowRemark) ? undefined : { remark: withSavedFile(tooSlowRemark, mirror.remark) }
}

export function compactionWarning({ partition }: Watched, lagMs: number): string | undefined {
  const { cleanupPolicy, deleteRetentionMs } = partition.log.config
  if (!cleanupPolicy.compact || lagMs <= deleteRetentionMs / 2) return undefined
  return "The lag exceeds half of delete.retention.ms. Beyond all of it, the source may remove deletions before they are copied."
}
