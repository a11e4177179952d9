/**
 * Decides when a compacted partition is too far behind its source.
 *
 * The source removes tombstones and markers after `delete.retention.ms`. A destination that has not read them by then
 * would keep the deleted keys for ever. The time of the last complete state is stored in the metadata now and then,
 * because the next leader needs it.
 */
import type { Change, Step } from "./step.js"

/** How often the time is stored within the allowed lag. */
const reportsPerLimit = 8

type Watched = Pick<Step, "home" | "partition" | "mirror" | "memory" | "source">

/** Wall time at which the partition last had all records of the source. -1: unknown, or never. */
export function caughtUpAtMs({ home, partition, mirror, memory }: Watched): number {
  const { clock } = home.env
  const ageMs = clock.monotonicMs() - memory.lag.completeAtMs(partition.highWatermark)
  return Math.max(mirror.caughtUpAtMs, Math.floor(clock.wallMs() - ageMs))
}

const lagMaxMs = ({ partition, source }: Watched): number =>
  Math.max(partition.log.config.deleteRetentionMs, source.number("mirror.compaction.lag.min.ms"))

/** `isBehind`: records are about to be appended. Undefined: nothing has to change. */
export function compactionChange(step: Watched, isBehind: boolean): Change | undefined {
  const { home, partition, mirror } = step
  if (!partition.log.config.cleanupPolicy.compact) return undefined
  const atMs = caughtUpAtMs(step)
  // The first copy is not started again, because the next one would take as long.
  if (atMs < 0) return undefined
  if (!isBehind)
    return atMs - mirror.caughtUpAtMs > lagMaxMs(step) / reportsPerLimit ? { caughtUpAtMs: atMs } : undefined
  if (home.env.clock.wallMs() - atMs <= lagMaxMs(step)) return undefined
  const remark = "The partition was copied again, because its lag exceeded delete.retention.ms."
  return { state: "LOG_ALIGNMENT", startsAgain: true, remark }
}

export function compactionWarning({ partition }: Watched, lagMs: number): string | undefined {
  const { cleanupPolicy, deleteRetentionMs } = partition.log.config
  if (!cleanupPolicy.compact || lagMs <= deleteRetentionMs / 2) return undefined
  return "The lag exceeds half of delete.retention.ms. Beyond all of it, the source may remove deletions before they are copied."
}
