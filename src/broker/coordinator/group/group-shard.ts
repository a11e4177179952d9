/**
 * The groups of one partition of `__consumer_offsets`: passes each request to the rules that apply to its group.
 *
 * The rules are in `classic/` for classic groups, `consumer/` for consumer groups, `streams/` for streams groups,
 * `share/` for share groups and `offset-requests.ts` for offsets. Only `replay` changes state that is in the log.
 */
import type { Assignment } from "../../../core/assignment/assignor.js"
import type { ErrorCode } from "../../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../../core/protocol/message.js"
import type { consumerGroupDescribe } from "../../../core/protocol/messages/consumer-group-describe.js"
import type { consumerGroupHeartbeat } from "../../../core/protocol/messages/consumer-group-heartbeat.js"
import type { describeGroups } from "../../../core/protocol/messages/describe-groups.js"
import type { heartbeat } from "../../../core/protocol/messages/heartbeat.js"
import type { joinGroup } from "../../../core/protocol/messages/join-group.js"
import type { leaveGroup } from "../../../core/protocol/messages/leave-group.js"
import type { syncGroup } from "../../../core/protocol/messages/sync-group.js"
import type { ShardState } from "../shard.js"
import type {
  ClientInfo,
  ExplainedGroup,
  GroupBase,
  GroupEvent,
  GroupProtocol,
  GroupRecord,
  Groups,
  Now,
  GroupOutcome,
  Respond,
  ShardContext,
} from "./contract.js"
import type { GroupRecordOf } from "./group-records.js"
import { type GroupWithRules, OffsetRequests } from "./offset-requests.js"
import { OffsetStore, offsetTombstone, type TopicOffsets } from "./offset-store.js"
import { PendingOffsets } from "./pending-offsets.js"
import { isShareRecord, type ShareRecord } from "./share/records.js"
import { ShareProtocol } from "./share/share-protocol.js"
import type { DescribedStreamsGroup } from "./streams/describe.js"
import type { HeartbeatRequest as StreamsHeartbeat, HeartbeatResult } from "./streams/heartbeat-request.js"
import { isStreamsRecord, type StreamsRecord } from "./streams/records.js"
import { Timelines, type TimedGroupEvent } from "./timelines.js"
import { EmptyGroups } from "./empty-groups.js"

type Decide<Request, Response> = (
  request: Request,
  client: ClientInfo,
  respond: Respond<Response>,
  now: Now,
) => GroupOutcome

/**
 * The four requests of the classic protocol. Members of a consumer group can also send them, while the group is being
 * migrated.
 */
export interface ClassicRequests {
  readonly join: Decide<RequestOf<typeof joinGroup>, ResponseInputOf<typeof joinGroup>>
  readonly sync: Decide<RequestOf<typeof syncGroup>, ResponseInputOf<typeof syncGroup>>
  readonly heartbeat: Decide<RequestOf<typeof heartbeat>, ResponseInputOf<typeof heartbeat>>
  readonly leave: Decide<RequestOf<typeof leaveGroup>, ResponseInputOf<typeof leaveGroup>>
}

export interface ClassicRules extends ClassicRequests {
  readonly ofGroup: GroupProtocol<GroupBase>
  replay(record: GroupRecordOf<"GroupMetadata">): void
  /** Creates a group without members and without records, for a group id that only has offsets. */
  newGroup(groupId: string): GroupBase
}

type ConsumerRecord = Exclude<
  GroupRecord,
  GroupRecordOf<"GroupMetadata" | "OffsetCommit"> | StreamsRecord | ShareRecord
>

export interface ConsumerRules {
  readonly ofGroup: GroupProtocol<GroupBase>
  /** Handles the requests of classic members of a consumer group. */
  readonly classic: ClassicRequests
  readonly heartbeat: Decide<RequestOf<typeof consumerGroupHeartbeat>, ResponseInputOf<typeof consumerGroupHeartbeat>>
  /** The description for ConsumerGroupDescribe. Undefined: the group is not a consumer group. */
  describeConsumer(group: GroupBase): DescribedConsumerGroup | undefined
  replay(record: ConsumerRecord, writtenMs: number): void
  /** Called when topics were created or deleted, or have more partitions. */
  onTopicsChanged(names: ReadonlySet<string>, now: Now): void
}

export interface StreamsRules {
  readonly ofGroup: GroupProtocol<GroupBase>
  readonly heartbeat: Decide<StreamsHeartbeat, HeartbeatResult>
  /** The description for StreamsGroupDescribe. Undefined: the group is not a streams group. */
  describeStreams(group: GroupBase): DescribedStreamsGroup | undefined
  replay(record: StreamsRecord, writtenMs: number): void
}

export type GroupRules = (
  context: ShardContext,
  groups: Groups,
) => { readonly classic: ClassicRules; readonly consumer: ConsumerRules; readonly streams: StreamsRules }

type DescribedClassicGroup = Omit<ResponseInputOf<typeof describeGroups>["groups"][number], "authorizedOperations">
export type DescribedConsumerGroup = Omit<
  ResponseInputOf<typeof consumerGroupDescribe>["groups"][number],
  "authorizedOperations"
>

const expiryKey = "expire-offsets"

export interface ListedGroup {
  readonly groupId: string
  readonly protocolType: string
  readonly groupState: string
  readonly groupType: string
}

/** What the lag of a group depends on. */
export interface GroupOffsets {
  readonly groupId: string
  readonly hasMembers: boolean
  /** Also has the assigned topics in which nothing is committed. It is empty for a share group. */
  readonly offsets: TopicOffsets
  /** The partitions in which a share group has a state. */
  readonly sharePartitions: Assignment
}

export interface GroupExplanation extends ExplainedGroup, GroupOffsets {
  readonly kind: GroupBase["kind"]
  readonly events: readonly TimedGroupEvent[]
}

export class GroupShard implements ShardState<GroupRecord> {
  readonly offsets: OffsetRequests
  readonly share: ShareProtocol
  readonly #groups = new Map<string, GroupBase>()
  readonly #offsets = new OffsetStore()
  readonly #pendingOffsets = new PendingOffsets()
  readonly #timelines = new Timelines()
  readonly #classic: ClassicRules
  readonly #consumer: ConsumerRules
  readonly #streams: StreamsRules
  readonly #emptyGroups: EmptyGroups
  #context: ShardContext

  constructor(
    context: Omit<ShardContext, "note">,
    rules: GroupRules,
    private readonly submit: (decide: (now: Now) => GroupOutcome) => ErrorCode,
    private readonly expiryCheckIntervalMs: number,
  ) {
    this.#context = { ...context, note: (groupId, event, now) => this.#note(groupId, event, now) }
    this.#emptyGroups = new EmptyGroups(context)
    const groups: Groups = {
      get: (groupId) => this.#groups.get(groupId),
      put: (group) => {
        this.#groups.set(group.groupId, group)
        this.#timelines.added(group.groupId)
      },
      remove: (groupId) => {
        this.#groups.delete(groupId)
        this.#timelines.removed(groupId)
      },
    }
    const { classic, consumer, streams } = rules(this.#context, groups)
    this.#classic = classic
    this.#consumer = consumer
    this.#streams = streams
    this.share = new ShareProtocol(this.#context, groups, (groupId) => this.#hasOffsets(groupId))
    this.offsets = new OffsetRequests(this.#context, this.#offsets, this.#pendingOffsets, (groupId) =>
      this.find(groupId),
    )
  }

  #note(groupId: string, event: GroupEvent, now: Now): void {
    this.#timelines.note(groupId, event, now)
    // The group may never be created, for example if a request is refused or if it only has offsets that expire.
    if (!this.#groups.has(groupId)) this.#timelines.removed(groupId)
  }

  replay(record: GroupRecord, writtenMs: number): void {
    if (record.type === "OffsetCommit") {
      this.#offsets.replay(record)
      this.#pendingOffsets.replay(record)
    } else if (record.type === "GroupMetadata") this.#classic.replay(record)
    else if (isStreamsRecord(record)) this.#streams.replay(record, writtenMs)
    else if (isShareRecord(record)) this.share.replay(record)
    else this.#consumer.replay(record, writtenMs)
  }

  replayPending(record: GroupRecord, producerId: number): void {
    if (record.type === "OffsetCommit") this.#pendingOffsets.add(record, producerId)
  }

  replayEnd(producerId: number, isCommit: boolean): void {
    for (const record of this.#pendingOffsets.end(producerId, isCommit)) this.#offsets.replay(record)
  }

  loaded(now: Now): void {
    for (const group of [...this.#groups.values()]) {
      this.submit(() => this.#rulesOf(group).loaded(group, now))
    }
    this.#scheduleExpiry()
  }

  unloaded(error: ErrorCode): void {
    for (const group of this.#groups.values()) this.#rulesOf(group).unloaded(group, error)
  }

  #rulesOf(group: GroupBase): GroupProtocol<GroupBase> {
    if (group.kind === "share") return this.share
    if (group.kind === "streams") return this.#streams.ofGroup
    return (group.kind === "classic" ? this.#classic : this.#consumer).ofGroup
  }

  /** Returns the group with its rules. A group that only has offsets is included. */
  find(groupId: string): GroupWithRules | undefined {
    const group = this.#groups.get(groupId) ?? (this.#hasOffsets(groupId) ? this.#classic.newGroup(groupId) : undefined)
    return group === undefined ? undefined : { group, rules: this.#rulesOf(group) }
  }

  #hasOffsets(groupId: string): boolean {
    return this.#offsets.has(groupId) || this.#pendingOffsets.hasGroup(groupId)
  }

  #classicRequests(groupId: string): ClassicRequests {
    return this.#groups.get(groupId)?.kind === "consumer" ? this.#consumer.classic : this.#classic
  }

  readonly join: ClassicRequests["join"] = (request, client, respond, now) =>
    this.#classicRequests(request.groupId).join(request, client, respond, now)

  readonly sync: ClassicRequests["sync"] = (request, client, respond, now) =>
    this.#classicRequests(request.groupId).sync(request, client, respond, now)

  readonly heartbeat: ClassicRequests["heartbeat"] = (request, client, respond, now) =>
    this.#classicRequests(request.groupId).heartbeat(request, client, respond, now)

  readonly leave: ClassicRequests["leave"] = (request, client, respond, now) =>
    this.#classicRequests(request.groupId).leave(request, client, respond, now)

  readonly consumerHeartbeat: ConsumerRules["heartbeat"] = (request, client, respond, now) =>
    this.#consumer.heartbeat(request, client, respond, now)

  readonly streamsHeartbeat: StreamsRules["heartbeat"] = (request, client, respond, now) =>
    this.#streams.heartbeat(request, client, respond, now)

  /** Removes a member whose process was reloaded. It may be static: its next process can have another instance id. */
  removeReloaded(groupId: string, memberId: string, now: Now): GroupOutcome {
    const found = this.find(groupId)
    if (found?.rules.removeMember === undefined) return { records: [] }
    const isMember = found.rules.explain(found.group, now).members.some((each) => each.memberId === memberId)
    const reason = "its connection was closed and another member joined, which ottla dev takes as a reload"
    if (isMember) this.#note(groupId, { type: "member-left", memberId, reason }, now)
    return found.rules.removeMember(found.group, memberId, `member ${memberId} was reloaded`, now)
  }

  /** For a group of another protocol, the description says so. Undefined: the group does not exist. */
  describe(groupId: string): DescribedClassicGroup | undefined {
    const found = this.find(groupId)
    return found?.rules.describe(found.group)
  }

  describeConsumer(groupId: string): DescribedConsumerGroup | undefined {
    const group = this.#groups.get(groupId)
    return group === undefined ? undefined : this.#consumer.describeConsumer(group)
  }

  describeStreams(groupId: string): DescribedStreamsGroup | undefined {
    const group = this.#groups.get(groupId)
    return group === undefined ? undefined : this.#streams.describeStreams(group)
  }

  list(): ListedGroup[] {
    return [...this.#groupIds()].map((groupId) => {
      const { group, rules } = this.find(groupId)!
      return { groupId, ...rules.listed(group) }
    })
  }

  listOffsets(now: Now): GroupExplanation[] {
    return [...this.#groupIds()].map((groupId) => this.explain(groupId, now)!)
  }

  #groupIds(): Set<string> {
    const groupIds = new Set([...this.#groups.keys(), ...this.#offsets.groupIds()])
    for (const { group } of this.#pendingOffsets.keys()) groupIds.add(group)
    return groupIds
  }

  explain(groupId: string, now: Now): GroupExplanation | undefined {
    const found = this.find(groupId)
    if (found === undefined) return undefined
    const { group, rules } = found
    const explained = rules.explain(group, now)
    const offsets = new Map(this.#offsets.of(groupId))
    for (const { partitions } of group.kind === "share" ? [] : explained.members)
      for (const { topic } of partitions) if (!offsets.has(topic)) offsets.set(topic, new Map())
    return {
      groupId,
      kind: group.kind,
      ...explained,
      events: this.#timelines.of(groupId),
      hasMembers: explained.members.length > 0,
      offsets,
      sharePartitions: this.share.find(groupId)?.partitions.initialized ?? new Map(),
    }
  }

  /**
   * Informs the groups of changed topics, and deletes the offsets of deleted topics. With a slow disk, a new topic of
   * the same name can have offsets before this call. They stay: `idOf` returns the id that a name has now.
   */
  onTopicsChanged(
    names: ReadonlySet<string>,
    deleted: ReadonlySet<string>,
    idOf: (topic: string) => string | undefined,
    now: Now,
  ): GroupOutcome {
    this.#consumer.onTopicsChanged(names, now)
    const isOfNewTopic = (group: string, topic: string, partition: number): boolean => {
      const topicId = idOf(topic)
      if (topicId === undefined) return false
      const committed = this.#offsets.of(group).get(topic)?.get(partition)
      return committed?.topicId === topicId || this.#pendingOffsets.hasOfTopic({ group, topic, partition }, topicId)
    }
    const records: GroupRecord[] = []
    for (const { group, topic, partition } of this.#pendingOffsets.keys())
      if (deleted.has(topic) && !isOfNewTopic(group, topic, partition))
        records.push(offsetTombstone(group, topic, partition))
    if (deleted.size > 0)
      for (const groupId of this.#offsets.groupIds())
        for (const [topic, partitions] of this.#offsets.of(groupId)) {
          if (!deleted.has(topic)) continue
          const old = [...partitions.keys()].filter((partition) => !isOfNewTopic(groupId, topic, partition))
          if (old.length === 0) continue
          for (const partition of old) records.push(offsetTombstone(groupId, topic, partition))
          this.#note(
            groupId,
            { type: "offsets-deleted", partitions: old.length, topic, reason: `topic ${topic} was deleted` },
            now,
          )
        }
    if (deleted.size > 0)
      for (const groupId of this.share.groupIds()) records.push(...this.share.withoutDeletedTopics(groupId))
    return { records, mayBeSplit: true }
  }

  #scheduleExpiry(): void {
    this.#context.timers.schedule(expiryKey, this.expiryCheckIntervalMs, (now) =>
      this.#expireSome([...this.#groupIds()], 0, now),
    )
  }

  /** Checks the groups from index `first` on, until it must pause. */
  #expireSome(groupIds: readonly string[], first: number, now: Now): GroupOutcome {
    const records: GroupRecord[] = []
    let next = first
    while (next < groupIds.length) {
      for (const record of this.offsets.expire(groupIds[next++]!, now, this.#emptyGroups)) records.push(record)
      if (this.#context.timers.mustPause()) break
    }
    if (next >= groupIds.length) {
      this.#emptyGroups.endCheck()
      this.#scheduleExpiry()
    } else this.#context.timers.continueLater((later) => this.#expireSome(groupIds, next, later))
    return { records, mayBeSplit: true }
  }

  /** Deletes one of the groups of a DeleteGroups request. */
  delete(groupId: string, respond: Respond<ErrorCode>): GroupOutcome {
    const shareGroup = this.share.find(groupId)
    if (shareGroup !== undefined) return this.share.administration.deleteGroup(shareGroup, respond)
    const records = this.offsets.deleteGroup(groupId)
    if (typeof records === "number") {
      respond(records)
      return { records: [] }
    }
    // A group without records in the log is removed at once.
    if (records.length === 0) this.#groups.delete(groupId)
    return { records, mayBeSplit: true, onWritten: respond }
  }
}
