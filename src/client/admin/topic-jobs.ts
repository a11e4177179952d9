/** Defines the result of `describeJobs`. It imports only a type, because the console's web app uses it too. */
import type { QueueRules } from "../../core/config/queue-rules.js"

export interface JobCounts {
  /** A worker can get them now. */
  readonly ready: number
  /** They wait for their time or their next attempt. */
  readonly delayed: number
  /** The part of `delayed` that has had an attempt. */
  readonly retrying: number
  readonly running: number
  /** They have no attempts left, and their dead letters are not stored yet. */
  readonly awaitingLetter: number
  /** A part of `ready` that the brokers have not read yet. It can contain delayed and aborted records. */
  readonly unexamined: number
  /** How long the oldest ready job has waited. Null: there is none. */
  readonly oldestReadyAgeMs: number | null
}

export interface PartitionJobs extends JobCounts {
  readonly partition: number
  /** False: its leader has not responded. All numbers are 0, and `obstacle` has the error. */
  readonly isCounted: boolean
  /** Null: there is no unfinished job. */
  readonly firstUnfinishedOffset: number | null
  /** Why jobs are not delivered, or letters are not stored. */
  readonly obstacle: string | null
}

export interface TopicJobs extends JobCounts {
  readonly topic: string
  /** Letters that are neither sent back nor dropped. Null: they cannot be read. */
  readonly dead: number | null
  /** The count of letters has ended at `deadMax` or at the time limit, or `hasUnknownDead` is set. */
  readonly hasMoreDead: boolean
  /** A function of the workers chooses the topics of dead letters, and the brokers do not know them. */
  readonly hasUnknownDead?: true
  /** Unfinished jobs that the log has deleted. Each broker counts from its start. */
  readonly deleted: number
  /** Empty: the queue has only dead letters of this topic, for example because it is deleted. */
  readonly partitions: readonly PartitionJobs[]
  /** Absent: the queue has none. */
  readonly rules?: QueueRules
  /** With priorities: the ready jobs of the ten best ones. */
  readonly priorities?: readonly { readonly priority: number; readonly ready: number }[]
  /** With priorities: the ten tenants with the most ready jobs. Each partition counts its 100 largest ones. */
  readonly tenants?: readonly { readonly tenant: string; readonly ready: number }[]
  /** With unique jobs: those that have given way to another job. Each broker counts from its start. */
  readonly replaced?: number
  /** With unique jobs: those that a tombstone has removed. */
  readonly cancelled?: number
  /** With unique jobs: the tombstones, also those that have found no job. */
  readonly cancellations?: number
}

export const deadText = ({ dead, hasMoreDead }: TopicJobs): string => `${dead ?? "?"}${hasMoreDead ? "+" : ""}`

const shownOffsetsMax = 3

/** `PARTITION@OFFSET`, first for the partitions whose jobs have waited longest. */
export function firstUnfinishedText({ partitions }: TopicJobs): string {
  const all = partitions
    .filter(({ firstUnfinishedOffset }) => firstUnfinishedOffset !== null)
    .sort((a, b) => (b.oldestReadyAgeMs ?? 0) - (a.oldestReadyAgeMs ?? 0))
    .map(({ partition, firstUnfinishedOffset }) => `${partition}@${firstUnfinishedOffset}`)
  return (all.length > shownOffsetsMax ? [...all.slice(0, shownOffsetsMax), "..."] : all).join(",") || "-"
}
