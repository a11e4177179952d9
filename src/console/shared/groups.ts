/** Defines the calls for consumer groups. */
import type { TopicDeliveries } from "../../client/admin/topic-deliveries.js"
import type { Call } from "./calls.js"
import type { WithGaps } from "./topics.js"

export interface Place {
  readonly topic: string
  readonly partition: number
}

export interface GroupPartition extends Place {
  readonly committed: number | null
  /** Null: the leader is missing or has not responded. */
  readonly end: number | null
  /** Without a commit it counts from the first record. Deleted records do not count, nor do markers that were found. */
  readonly lag: number | null
  /** The offset of the first unread record. Null: there is none, or it is unknown. */
  readonly next: number | null
  /** The age of that record. */
  readonly lagMs: number | null
  readonly memberId: string | null
}

export interface Member {
  readonly id: string
  /** The instance id, or else the member id. */
  readonly name: string
  readonly clientId: string
  readonly host: string
  readonly partitions: readonly Place[]
  /** What it does in a rebalance. Null: the coordinator does not report it. */
  readonly state: string | null
  /** The rebalance waits for it. */
  readonly isAwaited: boolean
  readonly sinceHeartbeatMs: number | null
}

export interface GroupEvent {
  readonly atMs: number
  readonly type: string
  readonly reason: string | null
  readonly text: string
}

/** One statement about the lag of a group. */
export interface Finding {
  /** A few words, the same for all groups with this finding. */
  readonly title: string
  /** Null: it is not a problem. */
  readonly tone: "good" | "warn" | "bad" | null
  readonly text: string
  /** The first unread records that it is about. */
  readonly records?: readonly (Place & { readonly offset: number })[]
  readonly transactionalIds?: readonly string[]
}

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
  readonly deliveries: readonly TopicDeliveries[] | null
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
  readonly before: number | null
  readonly after: number
  /** Negative: records that are read again. Deleted records do not count. Null: there is no committed offset. */
  readonly skipped: number | null
  readonly lag: number
}

export interface GroupCalls {
  /** With `topic`: only the groups that read it, with their lag in this topic. */
  "groups.list": Call<{ readonly topic?: string | undefined }, WithGaps<ListedGroup>>
  "groups.describe": Call<{ readonly group: string }, Group>
  "groups.planOffsets": Call<OffsetMove, readonly PlannedOffset[]>
  "groups.setOffsets": Call<
    { readonly group: string; readonly offsets: readonly (Place & { readonly offset: number })[] },
    null
  >
  "groups.deleteOffsets": Call<{ readonly group: string; readonly topic: string }, null>
  "groups.delete": Call<{ readonly group: string }, null>
}
