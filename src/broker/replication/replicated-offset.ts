/**
 * Finds the offset below which every assigned replica of a partition has all records.
 *
 * Compaction removes tombstones and transaction markers only below it. The leader takes it from the positions of its
 * followers, and sends it in its fetch responses. The in-sync set alone would not do, because a follower with old
 * metadata still gets new records. Nothing is stored: the offset is 0 until it is known.
 */
import type { Offset } from "../../core/base/ids.js"
import type { PartitionImage } from "../metadata/image.js"
import type { LeaderState } from "./leader-state.js"

/** The parts of a partition that the offset depends on. */
interface Replica {
  readonly state: PartitionImage
  readonly leadership: LeaderState | undefined
  readonly highWatermark: Offset
  readonly leaderReplicatedOffset: Offset
  readonly isMoving: boolean
}

export function replicatedOffsetOf(replica: Replica): Offset {
  const { state, leadership, highWatermark } = replica
  // The last position of a replica that is out of sync does not count, because it may have lost records since.
  if (state.isr.length < state.replicas.length || replica.isMoving) return 0
  if (leadership === undefined) return Math.min(highWatermark, replica.leaderReplicatedOffset)
  let offset = highWatermark
  for (const { safeOffset } of leadership.followers) offset = Math.min(offset, safeOffset)
  return Math.max(0, offset)
}
