/**
 * Defines the interfaces between the group shard, the group protocols and the runtime below them.
 *
 * A group shard holds the groups of one `__consumer_offsets` partition. Only `replay` may change state that must
 * survive a crash. A decision returns the records that change it.
 */
import type { Logger, Random } from "../../../core/env/env.js"
import type { MetadataImage } from "../../metadata/image.js"
import type { ErrorCode } from "../../../core/protocol/errors.js"
import type { ResponseInputOf } from "../../../core/protocol/message.js"
import type { describeGroups } from "../../../core/protocol/messages/describe-groups.js"
import type { Now, ShardOutcome, ShardTimers } from "../shard.js"
import type { ShareStates } from "../share/contract.js"
import type { Respond } from "../shards.js"
import type { GroupRecord } from "./group-records.js"

/** The result of a decision. Every field of its records must be set, because they are replayed as they are. */
export type GroupOutcome = ShardOutcome<GroupRecord>

export const nothingToWrite: GroupOutcome = { records: [] }

export type GroupTimers = ShardTimers<GroupRecord>

/**
 * Settings of the coordinator. Those that take a group id can be overridden per group (`kafka-configs --entity-type
 * groups`).
 */
export interface GroupSettings {
  readonly classicMaxSize: number
  readonly minSessionTimeoutMs: number
  readonly maxSessionTimeoutMs: number
  readonly initialRebalanceDelayMs: number
  readonly offsetMetadataMaxBytes: number
  readonly offsetsRetentionMs: number
  /** The share of a shard in the bound of `empty-groups.ts`. */
  readonly emptyGroupsMax: number
  /** How long a request may wait until its records are written (`offsets.commit.timeout.ms`). */
  readonly writeTimeoutMs: number
  readonly consumerMaxSize: number
  /** Names of the supported assignors (uniform, range). The first one is the default. */
  readonly consumerAssignors: readonly string[]
  readonly consumerMigrationPolicy: "bidirectional" | "upgrade" | "downgrade" | "disabled"
  readonly consumerRegexRefreshIntervalMs: number
  readonly isConsumerProtocolEnabled: boolean
  consumerSessionTimeoutMs(groupId: string): number
  consumerHeartbeatIntervalMs(groupId: string): number
  consumerAssignmentIntervalMs(groupId: string): number
  readonly streamsMaxSize: number
  readonly isStreamsProtocolEnabled: boolean
  streamsSessionTimeoutMs(groupId: string): number
  streamsHeartbeatIntervalMs(groupId: string): number
  streamsAssignmentIntervalMs(groupId: string): number
  streamsInitialDelayMs(groupId: string): number
  streamsStandbyReplicas(groupId: string): number
  readonly shareMaxSize: number
  readonly isShareProtocolEnabled: boolean
  shareSessionTimeoutMs(groupId: string): number
  shareHeartbeatIntervalMs(groupId: string): number
  shareAssignmentIntervalMs(groupId: string): number
}

export interface ShardContext {
  readonly settings: GroupSettings
  readonly timers: GroupTimers
  readonly random: Random
  readonly log: Logger
  /** Reaches the share coordinators of all brokers. */
  readonly shareStates: Pick<ShareStates, "initialize" | "delete" | "summary">
  /** The committed cluster metadata. */
  image(): MetadataImage
  /** The clock that decides whether offsets have expired. It does not follow a jump of the wall clock at once. */
  trustedWallMs(): number
  /**
   * Adds an event to the group's timeline, which `ottla group explain` prints. The timeline has a limited length and is
   * not in the log.
   */
  note(groupId: string, event: GroupEvent, now: Now): void
}

/** The client that sent a request. `clientHost` has Kafka's format: "/127.0.0.1". */
export interface ClientInfo {
  readonly clientId: string
  readonly clientHost: string
  /** Version of the request. */
  readonly version: number
  /** Whether the client may describe a topic. Absent: it may describe all. */
  readonly seesTopic?: (name: string) => boolean
}

export type GroupEventType =
  | "group-created"
  | "group-emptied"
  | "group-loaded"
  | "group-converted"
  | "member-joined"
  | "member-rejoined"
  | "member-replaced"
  | "member-left"
  | "member-missed-deadline"
  | "member-fenced"
  | "rebalance-started"
  | "rebalance-completed"
  | "assignment-computed"
  | "assignment-received"
  | "partitions-revoked"
  | "offsets-expired"
  | "offsets-deleted"
  | "offsets-reset"
  | "state-change-failed"

/** One event in a group's timeline. Fields that do not apply are absent. */
export interface GroupEvent {
  readonly type: GroupEventType
  readonly memberId?: string
  readonly instanceId?: string
  readonly clientId?: string
  readonly clientHost?: string
  /** Generation of a classic group, or epoch of another group. */
  readonly generation?: number
  /** The cause of the event, as a sentence without a full stop. */
  readonly reason?: string
  /** The topic that `reason` names. Only clients that may describe it get the event. */
  readonly topic?: string
  /** How long after the deadline the event happened. */
  readonly lateByMs?: number
  readonly deadline?: "session" | "rebalance" | "sync" | "join" | "revocation"
  readonly tookMs?: number
  readonly members?: number
  readonly partitions?: number
}

export interface GroupBase {
  readonly groupId: string
  readonly kind: "classic" | "consumer" | "streams" | "share"
}

/** The groups of a shard by id. Includes classic groups that have no record in the log yet. */
export interface Groups<G extends GroupBase = GroupBase> {
  get(groupId: string): G | undefined
  put(group: G): void
  remove(groupId: string): void
}

/** The fields of an offset commit that identify the member. */
export interface CommitIdentity {
  readonly memberId: string
  readonly groupInstanceId: string | null
  /**
   * Generation of a classic group, or member epoch of a consumer group. Negative: the client is not a member of a
   * group.
   */
  readonly generationIdOrMemberEpoch: number
  readonly version: number
  readonly isTransactional?: boolean
}

export interface ExplainedMember {
  readonly memberId: string
  readonly instanceId: string | undefined
  readonly clientId: string
  readonly clientHost: string
  /** What the member is doing, and what it waits for. */
  readonly state: string
  readonly epoch: number
  /** Undefined: the group does not wait for the member. Negative: the time that is left. */
  readonly lateByMs: number | undefined
  readonly sinceLastHeartbeatMs: number
  readonly partitions: readonly { readonly topic: string; readonly partitions: readonly number[] }[]
}

export interface ExplainedGroup {
  readonly state: string
  readonly protocol: string
  readonly generation: number
  readonly members: readonly ExplainedMember[]
}

type DescribedClassicGroup = ResponseInputOf<typeof describeGroups>["groups"][number]

/** The functions that a group shard needs for groups of any protocol. */
export interface GroupProtocol<G extends GroupBase> {
  /** Called after the log has been read, before any request is answered. Starts the timers of the group. */
  loaded(group: G, now: Now): GroupOutcome
  /**
   * Called when this broker no longer coordinates the group. Answers waiting requests with `error`. The shard cancels
   * the timers.
   */
  unloaded(group: G, error: ErrorCode): void
  /** Removes a member before its session ends. An unknown member changes nothing. Share groups do not need this. */
  removeMember?(group: G, memberId: string, reason: string, now: Now): GroupOutcome
  /** NONE: the commit is valid. In a classic group it also extends the member's session. */
  checkCommit(group: G, commit: CommitIdentity, now: Now): ErrorCode
  /** If `memberId` is null or the epoch is negative, the client did not send them. This is allowed. */
  checkFetch(group: G, memberId: string | null, memberEpoch: number): ErrorCode
  listed(group: G): { readonly groupState: string; readonly protocolType: string; readonly groupType: string }
  /** The description for DescribeGroups. */
  describe(group: G): Omit<DescribedClassicGroup, "authorizedOperations">
  /** Returns NONE, NON_EMPTY_GROUP or GROUP_ID_NOT_FOUND. */
  checkDelete(group: G): ErrorCode
  /**
   * Whether single offsets can be deleted while the group has members. For consumers this is allowed for topics that
   * they do not subscribe to (`isSubscribedTo`). For other protocol types the topics in use are unknown, so it is
   * refused.
   */
  checkOffsetDelete(group: G): ErrorCode
  /** The records that remove the group, without those that remove its offsets. */
  tombstones(group: G): readonly GroupRecord[]
  isSubscribedTo(group: G, topic: string): boolean
  /**
   * The wall time at which the group lost its last member, or 0 if none is known. The retention of its offsets does not
   * begin earlier. Undefined: nothing of the group expires at present.
   */
  emptySinceMs(group: G): number | undefined
  /** Whether the group can be removed together with its last expired offset. */
  isRemovable(group: G): boolean
  explain(group: G, now: Now): ExplainedGroup
}

export type { GroupRecord, Now, Respond }
