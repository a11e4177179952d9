/** Defines the facts from which the lag of a group is explained. */
import type { TopicJobs } from "../topic-jobs.js"
import type { GroupEvent, GroupPartition, Member, OpenLetters } from "./types.js"

export interface PartitionFacts extends GroupPartition {
  readonly hasLeader: boolean
  /** Records after the committed offset that were deleted. */
  readonly lost: number
  /** The lag, if it consists only of transaction markers and aborted records. Otherwise 0. */
  readonly markers: number
  /** The first unread record is the first record of an open transaction. */
  readonly isBlocked: boolean
  /** For at least this time, the member has committed nothing although records were waiting. */
  readonly stalledMs: number
  /** For at least this time, the same record has been the first unread one, with any members or none. */
  readonly unmovedMs?: number
  /** An open transaction has a new offset for it. A member that asks for its offsets waits until that ends. */
  readonly hasPendingOffset?: boolean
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
  /** Without it, the retry topics of a queue count as ordinary ones. */
  readonly groupId?: string
  readonly type: string
  readonly state: string
  /** Null: unknown. */
  readonly members: readonly Member[] | null
  /** Undefined: unknown. */
  readonly subscribedTopics: readonly string[] | undefined
  /** The subscriptions, by member id. */
  readonly topicsByMember?: ReadonlyMap<string, readonly string[]> | undefined
  readonly assignor?: string | undefined
  readonly partitions: readonly PartitionFacts[]
  /** The redrives of that group keep their progress in this one. */
  readonly redriveOwner?: string | undefined
  /** Why the committed offsets are unknown. */
  readonly failure?: string | undefined
  readonly trend?: Trend | undefined
  /** The newest is the first. */
  readonly events?: readonly GroupEvent[] | undefined
  /** Of the transactions that block partitions. */
  readonly transactionalIds?: readonly string[] | undefined
  /** Of the transactions that can have the pending offsets. */
  readonly offsetTransactionIds?: readonly string[] | undefined
  /** Of a share group, if the brokers count them. */
  readonly jobs?: readonly TopicJobs[] | undefined
  /** Of a group without `jobs`. */
  readonly letters?: readonly OpenLetters[] | undefined
  /** Wall time. */
  readonly nowMs: number
}

/** Null: no partition has a known lag. */
export const totalLag = (partitions: readonly GroupPartition[]): number | null =>
  partitions.some(({ lag }) => lag !== null) ? partitions.reduce((sum, { lag }) => sum + (lag ?? 0), 0) : null
