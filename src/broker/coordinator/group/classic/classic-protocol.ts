/**
 * The classic group protocol: entry point for the group shard and for the consumer protocol.
 *
 * Handles heartbeats and expired sessions itself. Join, sync and leave requests have a file each. A group of another
 * protocol is treated like a group that does not exist.
 */
import { invariant } from "../../../../core/base/assert.js"
import { type ErrorCode, Errors } from "../../../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../../../core/protocol/message.js"
import type { heartbeat } from "../../../../core/protocol/messages/heartbeat.js"
import {
  type ClientInfo,
  type CommitIdentity,
  type ExplainedGroup,
  type GroupProtocol,
  type Groups,
  nothingToWrite,
  type Now,
  type GroupOutcome,
  type Respond,
  type ShardContext,
} from "../contract.js"
import type { GroupRecord, GroupRecordOf } from "../group-records.js"
import { ClassicGroup } from "./classic-group.js"
import type { JoinResponse, MemberProtocol, SyncResponse } from "./classic-member.js"
import { describeGroup } from "./describe.js"
import { explainGroup } from "./explain.js"
import { checkAndNoteMember, checkMember } from "./identity.js"
import { Join, type JoinRequest } from "./join.js"
import { Leave, type LeaveRequest, type LeaveResponse } from "./leave.js"
import { Membership } from "./membership.js"
import { namesOf, Rebalance } from "./rebalance.js"
import { groupTombstone } from "./records.js"
import { Sync, type SyncRequest } from "./sync.js"

export type HeartbeatRequest = RequestOf<typeof heartbeat>
export type HeartbeatResponse = ResponseInputOf<typeof heartbeat>

export class ClassicProtocol implements GroupProtocol<ClassicGroup> {
  readonly #membership: Membership
  readonly #rebalance: Rebalance
  readonly #join: Join
  readonly #sync: Sync
  readonly #leave: Leave

  constructor(
    private readonly context: ShardContext,
    private readonly groups: Groups,
  ) {
    this.#membership = new Membership(context, (group, memberId, now) => this.#onSessionOver(group, memberId, now))
    this.#rebalance = new Rebalance(context, this.#membership)
    this.#join = new Join(context, groups, this.#membership, this.#rebalance)
    this.#sync = new Sync(context, groups, this.#rebalance)
    this.#leave = new Leave(groups, this.#membership, this.#rebalance)
  }

  /**
   * `tombstones`: the records that remove an empty group of the consumer protocol with the same id, which the classic
   * group replaces. Replaying them must not remove the classic group, which exists already.
   */
  join(
    request: JoinRequest,
    client: ClientInfo,
    respond: Respond<JoinResponse>,
    now: Now,
    tombstones: readonly GroupRecord[] = [],
  ): GroupOutcome {
    return this.#join.join(request, client, respond, now, tombstones)
  }

  sync(request: SyncRequest, respond: Respond<SyncResponse>, now: Now): GroupOutcome {
    return this.#sync.sync(request, respond, now)
  }

  /** `members` must be filled for every request version. */
  leave(request: LeaveRequest, respond: Respond<LeaveResponse>, now: Now): GroupOutcome {
    return this.#leave.leave(request, respond, now)
  }

  heartbeat(request: HeartbeatRequest, respond: Respond<HeartbeatResponse>, now: Now): GroupOutcome {
    respond({ throttleTimeMs: 0, errorCode: this.#onHeartbeat(request, now) })
    return nothingToWrite
  }

  #onHeartbeat({ groupId, memberId, groupInstanceId, generationId }: HeartbeatRequest, now: Now): ErrorCode {
    if (groupId === "") return Errors.INVALID_GROUP_ID
    const group = this.groups.get(groupId)
    if (!(group instanceof ClassicGroup)) return Errors.UNKNOWN_MEMBER_ID
    if (group.state === "Dead") return Errors.COORDINATOR_NOT_AVAILABLE
    const error = checkAndNoteMember(this.context, group, memberId, groupInstanceId, "Heartbeat", now)
    if (error !== Errors.NONE) return error
    if (generationId !== group.generationId) return Errors.ILLEGAL_GENERATION
    this.#isAlive(group, memberId, now)
    return group.state === "PreparingRebalance" ? Errors.REBALANCE_IN_PROGRESS : Errors.NONE
  }

  #isAlive(group: ClassicGroup, memberId: string, now: Now): void {
    const member = group.members.get(memberId)
    if (member === undefined) return
    member.lastSeenMs = now.monotonicMs
    this.#membership.restartSession(group, member, now)
  }

  #onSessionOver(group: ClassicGroup, memberId: string, now: Now): GroupOutcome {
    if (group.state === "Dead") return nothingToWrite
    const pending = group.pendingJoins.get(memberId)
    if (pending !== undefined) {
      this.#membership.forgetPending(group, memberId)
      const { clientId, clientHost, sinceMs, timeoutMs } = pending
      const lateByMs = now.monotonicMs - sinceMs - timeoutMs
      const reason = "the client was given a member id and did not join with it"
      const event = { deadline: "join", memberId, clientId, clientHost, lateByMs, reason } as const
      this.#rebalance.note(group, { type: "member-missed-deadline", ...event }, now)
      return this.#rebalance.maybeCompleteJoin(group, now)
    }
    const member = group.members.get(memberId)
    if (member === undefined || member.isWaitingForUs) return nothingToWrite
    const wasNew = member.isNew
    const timeoutMs = member.sessionTimeoutMs
    const lateByMs = Math.max(0, now.monotonicMs - member.sessionStartMs - timeoutMs)
    const event = wasNew
      ? ({ deadline: "join", reason: "the client did not return to receive the response to its join" } as const)
      : ({ deadline: "session", lateByMs, reason: `the member sent no heartbeat for ${timeoutMs} ms` } as const)
    this.#membership.drop(group, member)
    this.#rebalance.note(group, { type: "member-missed-deadline", ...namesOf(member), ...event }, now)
    return this.#rebalance.prepareOrComplete(group, `member ${memberId} missed its ${event.deadline} deadline`, now)
  }

  replay({ key, value }: GroupRecordOf<"GroupMetadata">): void {
    const known = this.groups.get(key.group)
    if (value === null) {
      // If the group is no longer classic, the tombstone removes only its former record.
      if (!(known instanceof ClassicGroup)) return
      this.release(known, Errors.COORDINATOR_NOT_AVAILABLE)
      this.groups.remove(key.group)
      return
    }
    const group = known instanceof ClassicGroup ? known : new ClassicGroup(key.group)
    group.replay(value)
    if (group !== known) this.groups.put(group)
  }

  loaded(group: ClassicGroup, now: Now): GroupOutcome {
    this.#start(group, now)
    const { size } = group.members
    const event = { generation: group.generationId, members: size }
    this.#rebalance.note(group, { type: "group-loaded", ...event }, now)
    if (size > 0 && group.stateTimestampMs === undefined)
      return this.startRebalance(
        group,
        "the group was converted, and still has the assignment from before the conversion",
        now,
      )
    const { classicMaxSize } = this.context.settings
    if (size <= classicMaxSize) return nothingToWrite
    return this.startRebalance(
      group,
      `the group has ${size} members, but at most ${classicMaxSize} are allowed (group.max.size)`,
      now,
    )
  }

  #start(group: ClassicGroup, now: Now): void {
    group.isStarted = true
    for (const member of group.members.values()) {
      member.lastSeenMs = now.monotonicMs
      this.#membership.restartSession(group, member, now)
    }
  }

  /**
   * Takes over a group of the consumer protocol as a classic group, in the generation of `record`. The same outcome
   * writes the record. `protocolsOf` returns all protocols that a member supports, because the log has only the
   * selected one.
   */
  adopt(
    { key, value }: GroupRecordOf<"GroupMetadata">,
    protocolsOf: (memberId: string) => readonly MemberProtocol[],
    now: Now,
  ): ClassicGroup {
    invariant(value !== null, "the record of a group that becomes classic is a tombstone; it must have a value")
    const group = new ClassicGroup(key.group)
    group.replay(value)
    for (const member of group.members.values())
      group.update(member, {
        sessionTimeoutMs: member.sessionTimeoutMs,
        rebalanceTimeoutMs: member.rebalanceTimeoutMs,
        protocols: protocolsOf(member.memberId),
      })
    this.groups.put(group)
    this.#start(group, now)
    return group
  }

  unloaded(group: ClassicGroup, error: ErrorCode): void {
    this.release(group, error)
  }

  /** Ends a group that is no longer in this shard or no longer classic: answers waiting requests and cancels timers. */
  release(group: ClassicGroup, error: ErrorCode): void {
    if (group.state === "Dead") return
    this.#membership.endAll(group, error)
    this.#rebalance.end(group)
    group.transitionTo("Dead", group.stateTimestampMs ?? 0)
  }

  /** Makes all members join again. The group must have been started (`loaded`). */
  startRebalance(group: ClassicGroup, reason: string, now: Now): GroupOutcome {
    return this.#rebalance.prepareOrComplete(group, reason, now)
  }

  removeMember(group: ClassicGroup, memberId: string, reason: string, now: Now): GroupOutcome {
    if (this.#membership.forgetPending(group, memberId)) return this.#rebalance.maybeCompleteJoin(group, now)
    const member = group.members.get(memberId)
    if (member === undefined) return nothingToWrite
    this.#membership.drop(group, member)
    return this.#rebalance.prepareOrComplete(group, reason, now)
  }

  checkCommit(group: ClassicGroup, commit: CommitIdentity, now: Now): ErrorCode {
    const { memberId, groupInstanceId, generationIdOrMemberEpoch: generationId, isTransactional = false } = commit
    if (group.state === "Dead") return Errors.COORDINATOR_NOT_AVAILABLE
    // The commit comes from an administrator or from a consumer that assigns partitions to itself. It is allowed while
    // the group has no members.
    if (generationId < 0 && group.state === "Empty") return Errors.NONE
    // Old versions of TxnOffsetCommit do not have the member.
    if (generationId < 0 && memberId === "" && groupInstanceId === null)
      return isTransactional ? Errors.NONE : Errors.UNKNOWN_MEMBER_ID
    const error = checkMember(group, memberId, groupInstanceId)
    if (error !== Errors.NONE) return error
    if (generationId !== group.generationId) return Errors.ILLEGAL_GENERATION
    // The member is in this generation and can handle the error. It may no longer own the partitions it commits.
    if (group.state === "CompletingRebalance" && !isTransactional) return Errors.REBALANCE_IN_PROGRESS
    this.#isAlive(group, memberId, now)
    return Errors.NONE
  }

  checkFetch(group: ClassicGroup): ErrorCode {
    return group.state === "Dead" ? Errors.GROUP_ID_NOT_FOUND : Errors.NONE
  }

  checkDelete(group: ClassicGroup): ErrorCode {
    if (group.state === "Dead") return Errors.GROUP_ID_NOT_FOUND
    return group.state === "Empty" ? Errors.NONE : Errors.NON_EMPTY_GROUP
  }

  checkOffsetDelete(group: ClassicGroup): ErrorCode {
    const error = this.checkDelete(group)
    return error === Errors.NON_EMPTY_GROUP && group.isConsumerProtocolType ? Errors.NONE : error
  }

  listed(group: ClassicGroup) {
    return { groupState: group.state, protocolType: group.protocolType ?? "", groupType: "classic" }
  }

  describe(group: ClassicGroup) {
    return describeGroup(group)
  }

  tombstones(group: ClassicGroup): readonly GroupRecord[] {
    return [groupTombstone(group.groupId)]
  }

  isSubscribedTo(group: ClassicGroup, topic: string): boolean {
    // If a subscription of a consumer cannot be read, it counts as subscribed to all topics.
    return group.subscribedTopics?.has(topic) ?? group.isConsumerProtocolType
  }

  emptySinceMs(group: ClassicGroup): number | undefined {
    return group.state === "Empty" ? (group.stateTimestampMs ?? 0) : undefined
  }

  isRemovable(group: ClassicGroup): boolean {
    return group.state === "Empty" && group.pendingJoins.size === 0
  }

  explain(group: ClassicGroup, now: Now): ExplainedGroup {
    return explainGroup(group, now)
  }
}
