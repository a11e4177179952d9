/**
 * Groups under the consumer protocol (KIP-848): entry point for the group shard.
 *
 * Receives requests, records and metadata changes, and answers queries. The rules are in the other files of this
 * folder. Only `replay` changes a group.
 */
import { zeroUuid } from "../../../../core/base/ids.js"
import { type ErrorCode, Errors } from "../../../../core/protocol/errors.js"
import type { JoinResponse, SyncResponse } from "../classic/classic-member.js"
import type {
  ClassicProtocol,
  HeartbeatRequest as ClassicHeartbeatRequest,
  HeartbeatResponse as ClassicHeartbeatResponse,
} from "../classic/classic-protocol.js"
import { notClassic } from "../classic/describe.js"
import type { JoinRequest } from "../classic/join.js"
import type { LeaveRequest, LeaveResponse } from "../classic/leave.js"
import type { SyncRequest } from "../classic/sync.js"
import type {
  ClientInfo,
  ExplainedGroup,
  GroupProtocol,
  GroupRecord,
  Groups,
  Now,
  GroupOutcome,
  Respond,
  ShardContext,
} from "../contract.js"
import { ClassicMembers } from "./classic-members.js"
import { ConsumerGroup } from "./consumer-group.js"
import { Conversions, tombstonesOf } from "./conversion.js"
import { type DescribedConsumerGroup, describeConsumerGroup, explainConsumerGroup } from "./describe.js"
import { GroupChanges } from "./group-changes.js"
import { Heartbeats } from "./heartbeat.js"
import type { HeartbeatRequest, HeartbeatResponse } from "./heartbeat-request.js"
import { checkMemberCommit, checkMemberFetch, type MemberCommit } from "./member-commits.js"

export class ConsumerProtocol implements GroupProtocol<ConsumerGroup> {
  readonly #changes: GroupChanges
  readonly #heartbeats: Heartbeats
  readonly #classicMembers: ClassicMembers
  /**
   * Groups by id, used to find those that subscribe to a topic. A group that has been converted to another protocol
   * stays here until the next search.
   */
  readonly #known = new Map<string, ConsumerGroup>()

  constructor(
    private readonly context: ShardContext,
    private readonly groups: Groups,
    classic: ClassicProtocol,
  ) {
    this.#changes = new GroupChanges(context, groups)
    const conversions = new Conversions(this.#changes, classic)
    this.#changes.downgrade = (group, leaving, now) => conversions.downgrade(group, leaving, now)
    this.#heartbeats = new Heartbeats(this.#changes, (groupId, now) => conversions.upgrade(groupId, now))
    this.#classicMembers = new ClassicMembers(this.#changes, classic)
  }

  heartbeat(
    request: HeartbeatRequest,
    client: ClientInfo,
    respond: Respond<HeartbeatResponse>,
    now: Now,
  ): GroupOutcome {
    return this.#heartbeats.decide(request, client, respond, now)
  }

  /** Requests of classic members. Their generation is their member epoch. */
  classicJoin(request: JoinRequest, client: ClientInfo, respond: Respond<JoinResponse>, now: Now): GroupOutcome {
    return this.#classicMembers.join(request, client, respond, now)
  }

  classicSync(request: SyncRequest, respond: Respond<SyncResponse>, now: Now): GroupOutcome {
    return this.#classicMembers.sync(request, respond, now)
  }

  classicHeartbeat(
    request: ClassicHeartbeatRequest,
    respond: Respond<ClassicHeartbeatResponse>,
    now: Now,
  ): GroupOutcome {
    return this.#classicMembers.heartbeat(request, respond, now)
  }

  classicLeave(request: LeaveRequest, respond: Respond<LeaveResponse>, now: Now): GroupOutcome {
    return this.#classicMembers.leave(request, respond, now)
  }

  describeConsumer(group: ConsumerGroup): DescribedConsumerGroup {
    return describeConsumerGroup(group, this.context.image(), this.context.settings)
  }

  replay(record: GroupRecord, writtenMs: number): void {
    switch (record.type) {
      case "ConsumerGroupMetadata":
      case "ConsumerGroupPartitionMetadata":
      case "ConsumerGroupMemberMetadata":
      case "ConsumerGroupTargetAssignmentMetadata":
      case "ConsumerGroupTargetAssignmentMember":
      case "ConsumerGroupCurrentMemberAssignment":
      case "ConsumerGroupRegularExpression":
        break
      default:
        return
    }
    const { groupId } = record.key
    let group = this.#changes.find(groupId)
    if (record.type === "ConsumerGroupMetadata" && record.value === null) {
      if (group === undefined) return
      this.groups.remove(groupId)
      this.#known.delete(groupId)
      return
    }
    if (group === undefined) {
      // A tombstone for a group that does not exist needs no group.
      if (record.value === null) return
      group = new ConsumerGroup(groupId)
      this.groups.put(group)
      this.#known.set(groupId, group)
    }
    group.replay(record)
    if (record.type === "ConsumerGroupMetadata") group.epochWrittenMs = writtenMs
  }

  onTopicsChanged(names: ReadonlySet<string>, now: Now): void {
    for (const [groupId, group] of this.#known) {
      if (this.groups.get(groupId) === group) this.#changes.onTopicsChanged(group, names, now)
      else this.#known.delete(groupId)
    }
  }

  loaded(group: ConsumerGroup, now: Now): GroupOutcome {
    return this.#changes.loaded(group, now)
  }

  /** No requests wait here: a heartbeat is answered at once, or when its records are written. */
  unloaded(_group: ConsumerGroup, _error: ErrorCode): void {}

  removeMember(group: ConsumerGroup, memberId: string, reason: string, now: Now): GroupOutcome {
    return group.members.has(memberId) ? this.#changes.remove(group, [memberId], reason, now) : { records: [] }
  }

  checkCommit(group: ConsumerGroup, commit: MemberCommit): ErrorCode {
    return checkMemberCommit(
      group.members,
      commit,
      (name) => this.context.image().topics.get(name)?.topicId ?? zeroUuid,
    )
  }

  checkFetch(group: ConsumerGroup, memberId: string | null, memberEpoch: number): ErrorCode {
    return checkMemberFetch(group.members, memberId, memberEpoch)
  }

  listed(group: ConsumerGroup): { groupState: string; protocolType: string; groupType: string } {
    return { groupState: group.state(), protocolType: "consumer", groupType: "consumer" }
  }

  describe({ groupId }: ConsumerGroup): ReturnType<GroupProtocol<ConsumerGroup>["describe"]> {
    return notClassic(groupId)
  }

  checkDelete(group: ConsumerGroup): ErrorCode {
    return group.isEmpty ? Errors.NONE : Errors.NON_EMPTY_GROUP
  }

  checkOffsetDelete(): ErrorCode {
    return Errors.NONE
  }

  tombstones(group: ConsumerGroup): readonly GroupRecord[] {
    return tombstonesOf(group)
  }

  isSubscribedTo(group: ConsumerGroup, topic: string): boolean {
    return group.isSubscribedTo(topic)
  }

  emptySinceMs(group: ConsumerGroup): number | undefined {
    return group.isEmpty ? group.epochWrittenMs : undefined
  }

  isRemovable(group: ConsumerGroup): boolean {
    return group.isEmpty
  }

  explain(group: ConsumerGroup, now: Now): ExplainedGroup {
    return explainConsumerGroup(group, this.context.image(), this.context.settings, this.#changes.live, now)
  }
}
