/** Defines what the console knows about a group when it explains its lag. */
import type { GroupEvent, GroupPartition, Member } from "../../shared/groups.js"

export interface PartitionFacts extends GroupPartition {
  readonly hasLeader: boolean
  /** Records after the committed offset that were deleted. */
  readonly lost: number
  /** Offsets at the end that contain only transaction markers and aborted records. */
  readonly markers: number
  /** The first unread record is the first record of an open transaction. */
  readonly isBlocked: boolean
  /** For at least this time, the member has committed nothing although records were waiting. */
  readonly stalledMs: number
}

/** Records of the whole group in the last `overMs`. */
export interface Trend {
  readonly overMs: number
  readonly produced: number
  readonly committed: number
  /** The number of observations that have found new commits. */
  readonly advances: number
}

export interface GroupFacts {
  readonly type: string
  readonly state: string
  /** Null: unknown. */
  readonly members: readonly Member[] | null
  /** Undefined: unknown. */
  readonly subscribedTopics: readonly string[] | undefined
  readonly partitions: readonly PartitionFacts[]
  /** Why the committed offsets are unknown. */
  readonly failure?: string | undefined
  readonly trend?: Trend | undefined
  /** The newest is the first. */
  readonly events?: readonly GroupEvent[] | undefined
  /** Of the transactions that block partitions. */
  readonly transactionalIds?: readonly string[] | undefined
  /** Wall time. */
  readonly nowMs: number
}

export const lagOf = (partitions: readonly GroupPartition[]): number =>
  partitions.reduce((sum, { lag }) => sum + (lag ?? 0), 0)

/** Null: no partition has a known lag. */
export const totalLag = (partitions: readonly GroupPartition[]): number | null =>
  partitions.some(({ lag }) => lag !== null) ? lagOf(partitions) : null
