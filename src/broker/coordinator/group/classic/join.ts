/**
 * Handles JoinGroup: decides whether a member may join, under which id, and whether a rebalance follows.
 *
 * A request is refused, answered at once, or stored with its member and answered later, usually when all members have
 * joined. The rebalance itself is in `rebalance.ts`, the restart of a static member in `static-join.ts`.
 */
import { clientReason } from "../client-texts.js"
import { type ErrorCode, Errors } from "../../../../core/protocol/errors.js"
import type { RequestOf } from "../../../../core/protocol/message.js"
import type { joinGroup } from "../../../../core/protocol/messages/join-group.js"
import {
  type ClientInfo,
  type Groups,
  nothingToWrite,
  type Now,
  type GroupOutcome,
  type Respond,
  type ShardContext,
} from "../contract.js"
import type { GroupRecord } from "../group-records.js"
import { ClassicGroup } from "./classic-group.js"
import { ClassicMember, type JoinResponse, type ParkedJoin, termsOf } from "./classic-member.js"
import { checkAndNoteMember, newMemberId } from "./identity.js"
import { type Membership, newMemberJoinTimeoutMs } from "./membership.js"
import { memberList, namesOf, type Rebalance } from "./rebalance.js"
import { newGroupRecord } from "./records.js"
import { joinResponse, writeError } from "./responses.js"
import { StaticJoin } from "./static-join.js"

export type JoinRequest = RequestOf<typeof joinGroup>

/** A join request while it is being handled. */
export interface Joining {
  readonly request: JoinRequest
  readonly client: ClientInfo
  readonly join: ParkedJoin
  readonly now: Now
}

/**
 * KIP-394: from this version on a new dynamic member is first given an id. A client that retries its join does not
 * become two members.
 */
const memberIdRequiredVersion = 4

/**
 * Limit for the metadata that the members of one group send in total. Above it no new member may join, because the
 * metadata is kept in memory and sent to the leader in one response. By default the log accepts a sixteenth of this in
 * one record, so a group near the limit could never store an assignment.
 */
export const offeredBytesMax = 16 << 20

export class Join {
  readonly #staticJoin: StaticJoin

  constructor(
    private readonly context: ShardContext,
    private readonly groups: Groups,
    private readonly membership: Membership,
    private readonly rebalance: Rebalance,
  ) {
    this.#staticJoin = new StaticJoin(context, membership, rebalance)
  }

  /**
   * `tombstones`: records that remove an empty group of another protocol with the same id, which the new group
   * replaces.
   */
  join(
    request: JoinRequest,
    client: ClientInfo,
    respond: Respond<JoinResponse>,
    now: Now,
    tombstones: readonly GroupRecord[],
  ): GroupOutcome {
    const joining: Joining = { request, client, join: { respond, version: client.version }, now }
    const { groupId, sessionTimeoutMs, memberId } = request
    const { minSessionTimeoutMs, maxSessionTimeoutMs } = this.context.settings
    if (groupId === "") return refuse(joining, Errors.INVALID_GROUP_ID, memberId)
    if (sessionTimeoutMs < minSessionTimeoutMs || sessionTimeoutMs > maxSessionTimeoutMs)
      return refuse(joining, Errors.INVALID_SESSION_TIMEOUT, memberId)
    const group = this.groups.get(groupId)
    if (!(group instanceof ClassicGroup)) return this.#joinNewGroup(joining, tombstones)
    group.isStarted = true
    if (!this.#isAccepted(group, memberId)) return this.#refuseForSize(group, joining)
    return memberId === "" ? this.#joinAsNewcomer(group, joining) : this.#joinAsKnown(group, joining)
  }

  #joinNewGroup(joining: Joining, tombstones: readonly GroupRecord[]): GroupOutcome {
    const { request, now } = joining
    const { groupId, memberId } = request
    // A client that has a member id was a member of a group that no longer exists.
    if (memberId !== "") return refuse(joining, Errors.UNKNOWN_MEMBER_ID, memberId)
    const group = new ClassicGroup(groupId)
    group.isStarted = true
    group.stateTimestampMs = now.wallMs
    if (!group.supports(request.protocolType, request.protocols))
      return refuse(joining, Errors.INCONSISTENT_GROUP_PROTOCOL, "")
    this.groups.put(group)
    this.context.note(groupId, { type: "group-created" }, now)
    // The first rebalance waits for more members, so it has no records yet.
    this.#joinAsNewcomer(group, joining)
    return {
      records: [...tombstones, newGroupRecord(groupId, now.wallMs)],
      onWritten: (error) => {
        if (error === Errors.NONE || group.state === "Dead") return
        // The log does not contain the group, so it cannot have members.
        this.membership.endAll(group, writeError(error))
        this.rebalance.end(group)
        group.transitionTo("Dead", now.wallMs)
        if (this.groups.get(groupId) === group) this.groups.remove(groupId)
      },
    }
  }

  /**
   * Whether the member may join. Applies `group.max.size` by Kafka's rules, and a memory limit that Kafka does not
   * have.
   */
  #isAccepted(group: ClassicGroup, memberId: string): boolean {
    const { classicMaxSize } = this.context.settings
    if (group.offeredBytes > offeredBytesMax && !group.members.has(memberId)) return false
    switch (group.state) {
      case "Empty":
      case "Dead":
        return true
      case "PreparingRebalance":
        // Counts the members that have rejoined, not all members. If the limit was lowered below the size of the group,
        // the members that rejoin last are removed.
        return group.members.get(memberId)?.parkedJoin !== undefined || group.parkedJoins < classicMaxSize
      case "CompletingRebalance":
      case "Stable":
        return group.members.has(memberId) || group.members.size < classicMaxSize
    }
  }

  #refuseForSize(group: ClassicGroup, joining: Joining): GroupOutcome {
    const { memberId } = joining.request
    refuse(joining, Errors.GROUP_MAX_SIZE_REACHED, "")
    const member = group.members.get(memberId)
    if (member !== undefined) {
      this.membership.drop(group, member)
      const reason = `the group is full: it may have ${this.context.settings.classicMaxSize} members (group.max.size)`
      this.rebalance.note(group, { type: "member-left", ...namesOf(member), reason }, joining.now)
    } else if (!this.membership.forgetPending(group, memberId)) return nothingToWrite
    return this.rebalance.maybeCompleteJoin(group, joining.now)
  }

  #joinAsNewcomer(group: ClassicGroup, joining: Joining): GroupOutcome {
    const { request, client, now } = joining
    const { groupInstanceId } = request
    if (group.state === "Dead") return refuse(joining, Errors.COORDINATOR_NOT_AVAILABLE, "")
    if (!group.supports(request.protocolType, request.protocols))
      return refuse(joining, Errors.INCONSISTENT_GROUP_PROTOCOL, "")
    const memberId = newMemberId(groupInstanceId ?? client.clientId, this.context.random)
    if (groupInstanceId !== null) {
      const old = group.members.get(group.staticMembers.get(groupInstanceId) ?? "")
      if (old !== undefined) return this.#staticJoin.replace(group, old, memberId, joining)
    } else if (client.version >= memberIdRequiredVersion) {
      const { clientId, clientHost } = client
      const identity = { memberId, groupInstanceId, clientId, clientHost }
      this.membership.expect(group, identity, request.sessionTimeoutMs, now)
      return refuse(joining, Errors.MEMBER_ID_REQUIRED, memberId)
    }
    return this.#add(group, memberId, joining)
  }

  #joinAsKnown(group: ClassicGroup, joining: Joining): GroupOutcome {
    const { request, now } = joining
    const { memberId, groupInstanceId } = request
    if (group.state === "Dead") return refuse(joining, Errors.COORDINATOR_NOT_AVAILABLE, memberId)
    if (!group.supports(request.protocolType, request.protocols))
      return refuse(joining, Errors.INCONSISTENT_GROUP_PROTOCOL, memberId)
    // Only dynamic members are given ids in advance. A client that joins with such an id and an instance id is not the
    // client that was given it.
    if (groupInstanceId === null && this.membership.forgetPending(group, memberId))
      return this.#add(group, memberId, joining)
    const error = checkAndNoteMember(this.context, group, memberId, groupInstanceId, "JoinGroup", now)
    if (error !== Errors.NONE) return refuse(joining, error, memberId)
    return this.#rejoin(group, group.members.get(memberId)!, joining)
  }

  #rejoin(group: ClassicGroup, member: ClassicMember, joining: Joining): GroupOutcome {
    const { request, now } = joining
    const { memberId } = member
    const says = clientReason(request.reason)
    member.lastSeenMs = now.monotonicMs
    const isUnchanged = member.matches(request.protocols)
    switch (group.state) {
      case "PreparingRebalance":
        // The member rejoins because the broker asked it to, so the event needs no reason.
        return this.#update(group, member, undefined, joining)
      case "CompletingRebalance":
        // The member did not receive the response to its first join, so it gets it again.
        if (isUnchanged) return answerCurrent(group, member, joining)
        return this.#update(group, member, `the subscription of ${memberId} changed${says}`, joining)
      case "Stable":
        // The leader notices changes that are not in any subscription, such as new partitions of a topic.
        if (group.isLeader(memberId))
          return this.#update(group, member, `the leader ${memberId} rejoined${says}`, joining)
        if (!isUnchanged) return this.#update(group, member, `the subscription of ${memberId} changed${says}`, joining)
        return answerCurrent(group, member, joining)
      default:
        return refuse(joining, Errors.UNKNOWN_MEMBER_ID, memberId)
    }
  }

  #update(group: ClassicGroup, member: ClassicMember, reason: string | undefined, joining: Joining): GroupOutcome {
    group.update(member, termsOf(joining))
    group.parkJoin(member, joining.join)
    const because = reason === undefined ? {} : { reason }
    this.rebalance.note(group, { type: "member-rejoined", ...namesOf(member), ...because }, joining.now)
    return this.rebalance.prepareOrComplete(group, reason ?? "", joining.now)
  }

  #add(group: ClassicGroup, memberId: string, joining: Joining): GroupOutcome {
    const { request, client, join, now } = joining
    const { groupInstanceId, protocolType } = request
    const { clientId, clientHost } = client
    const member = new ClassicMember({ memberId, groupInstanceId, clientId, clientHost }, termsOf(joining))
    member.isNew = true
    member.lastSeenMs = now.monotonicMs
    if (group.members.size === 0) group.protocolType = protocolType
    if (group.state === "PreparingRebalance" && group.previousState === "Empty") group.newMemberAdded = true
    group.add(member)
    group.parkJoin(member, join)
    this.membership.restartSession(group, member, now, newMemberJoinTimeoutMs)
    const reason = `member ${memberId} joined${clientReason(request.reason)}`
    this.rebalance.note(group, { type: "member-joined", ...namesOf(member) }, now)
    return this.rebalance.prepareOrComplete(group, reason, now)
  }
}

function refuse({ join }: Joining, errorCode: ErrorCode, memberId: string): GroupOutcome {
  join.respond(joinResponse(join.version, { errorCode, memberId }))
  return nothingToWrite
}

/** Answers a member of the current generation, which continues. */
function answerCurrent(group: ClassicGroup, { memberId }: ClassicMember, { join }: Joining): GroupOutcome {
  const { generationId, protocolType = null, protocolName, leaderId = "" } = group
  const members = group.isLeader(memberId) ? memberList(group) : []
  const answer = {
    errorCode: Errors.NONE,
    memberId,
    generationId,
    protocolType,
    protocolName,
    leader: leaderId,
    members,
  }
  join.respond(joinResponse(join.version, answer))
  return nothingToWrite
}
