/** Defines the calls for consumer groups. */
import type { Finding, GroupEvent, GroupPartition, Member, Place } from "../../../client/admin/diagnosis/types.js"
import type { TopicJobs } from "../../../client/admin/topic-jobs.js"
import type { Call } from "./calls.js"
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

export interface PlannedOffset extends Place {
  readonly topicId: string
  readonly before: number | null
  readonly after: number
  /** Negative: records that are read again. Deleted records do not count. Null: there is no committed offset. */
  readonly skipped: number | null
  readonly lag: number
}

export interface NewOffset extends Place {
  readonly offset: number
  /** That of the plan. If the topic has another one now, no offset is set. */
  readonly topicId?: string | undefined
}

export interface GroupCalls {
  /** With `topic`: only the groups that read it, with their lag in this topic. */
  "groups.list": Call<{ readonly topic?: string | undefined }, WithGaps<ListedGroup>>
  "groups.describe": Call<{ readonly group: string }, Group>
  "groups.planOffsets": Call<OffsetMove, readonly PlannedOffset[]>
  "groups.setOffsets": Call<{ readonly group: string; readonly offsets: readonly NewOffset[] }, null>
  "groups.deleteOffsets": Call<{ readonly group: string; readonly topic: string }, null>
  "groups.delete": Call<{ readonly group: string }, null>
}
