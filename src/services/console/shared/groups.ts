/** Defines the calls for consumer groups. */
import type { Finding, GroupEvent, GroupPartition, Member, Place } from "../../../client/admin/diagnosis/types.js"
import type { TopicJobs } from "../../../client/admin/topic-jobs.js"
import type { Call, Preview, Previewed } from "./calls.js"
import type { WithGaps } from "./topics.js"

export type { Finding, GroupEvent, GroupPartition, Member, Place }

export interface ListedGroup {
  readonly id: string
  /** Such as `classic`, `consumer`, `share` or `connect`. */
  readonly type: string
  readonly state: string
  readonly members: number | null
  readonly topics: readonly string[]
  /** Of the partitions whose lag is known. */
  readonly lag: number | null
  readonly reason: Pick<Finding, "title" | "tone">
}

/** The tasks are lists such as `0_1,0_2`. */
export interface MemberTasks {
  readonly memberId: string
  readonly endpoint: string | null
  readonly active: string
  readonly standby: string
}

export interface Group extends Omit<ListedGroup, "members" | "reason"> {
  readonly coordinator: number
  readonly assignor: string
  /** Null: Kafka's protocol for consumers does not describe the members of this type of group. */
  readonly members: readonly Member[] | null
  readonly partitions: readonly GroupPartition[]
  /** The most important is the first. */
  readonly findings: readonly Finding[]
  /** The newest is the first. Null: the coordinator does not report them. */
  readonly events: readonly GroupEvent[] | null
  /** Null: it is not a share group, or the brokers do not report them. */
  readonly jobs: readonly TopicJobs[] | null
  /** Null: it is not a stream application, or the brokers do not describe it. */
  readonly tasks: readonly MemberTasks[] | null
  readonly mayMoveOffsets: boolean
  readonly mayDelete: boolean
}

export type OffsetTarget =
  | { readonly kind: "earliest" | "latest" }
  /** `value` is a time, an offset, or a number of records that is negative for moving back. */
  | { readonly kind: "time" | "offset" | "shift"; readonly value: number }

export interface OffsetMove {
  readonly group: string
  /** Default: all partitions with a committed offset. */
  readonly topic?: string | undefined
  readonly partitions?: readonly number[] | undefined
  readonly to: OffsetTarget
}

export interface NewOffset extends Place {
  readonly topicId: string
  /** Null: there is no committed offset. */
  readonly before: number | null
  readonly after: number
}

export interface PlannedOffset extends NewOffset {
  /** Negative: records that are read again. Deleted records do not count. Null: there is no committed offset. */
  readonly skipped: number | null
  /** `skipped` may be nearer to 0. */
  readonly isLimit: boolean
  readonly lag: number
}

export type OffsetsPreview = Preview<readonly NewOffset[]> & {
  readonly rows: readonly PlannedOffset[]
  /** A sentence about a target that may not be meant. */
  readonly warning?: string | undefined
}

export type Commit = Place & { readonly offset: number }

export interface DeletedGroup {
  readonly type: string
  readonly offsets: readonly Commit[]
  /** Of a queue. They are deleted with it. */
  readonly retryTopics: readonly string[]
  /** The redrives of that group keep their progress in this one. */
  readonly redriveOwner: string | null
}

export type GroupCalls = Previewed<"groups.moveOffsets", OffsetMove, OffsetsPreview> &
  Previewed<"groups.deleteOffsets", { readonly group: string; readonly topic: string }, Preview<readonly Commit[]>> &
  Previewed<"groups.delete", { readonly group: string }, Preview<DeletedGroup>> & {
    /** With `topic`: only the groups that read it, with their lag in this topic. */
    "groups.list": Call<{ readonly topic?: string | undefined }, WithGaps<ListedGroup>>
    "groups.describe": Call<{ readonly group: string }, Group>
  }
