/**
 * Handles the heartbeat of a member of a share group: it joins, receives its partitions, and leaves.
 *
 * A heartbeat that changes nothing writes no records, and its cost does not depend on the size of the group.
 * Source: KIP-932; Kafka's GroupMetadataManager for the errors.
 */
import { partitionsIn, sameAssignment } from "../../../../core/assignment/assignor.js"
import { Errors } from "../../../../core/protocol/errors.js"
import { writeError } from "../classic/responses.js"
import { joiningEpoch, leavingEpoch } from "../consumer/consumer-member.js"
import { type Refused, refusal, refused } from "../consumer/heartbeat-request.js"
import { topicPartitionsOf } from "../consumer/owned-partitions.js"
import {
  type ClientInfo,
  type GroupOutcome,
  type GroupRecord,
  type Now,
  nothingToWrite,
  type Respond,
} from "../contract.js"
import { fencedMember, type ShareHeartbeat, type ShareHeartbeatResponse, updatedMetadata } from "./heartbeat-request.js"
import type { LiveGroup, Membership } from "./membership.js"
import * as record from "./records.js"
import { newMember, notShareGroup, ShareGroup, type ShareMember } from "./share-group.js"
import type { StateChanges } from "./state-changes.js"
import { advanced, type Plan, plan, unchangedPlan } from "./target-assignment.js"

interface Decided extends GroupOutcome {
  readonly response: ShareHeartbeatResponse
}

/** While partitions have no state, the heartbeat interval is this part of the time that has passed. */
const shortIntervalShare = 0.5
const shortIntervalMinMs = 20

export class Heartbeats {
  constructor(
    private readonly membership: Membership,
    private readonly states: StateChanges,
  ) {}

  /** The request has passed `invalidHeartbeat`. */
  decide(
    request: ShareHeartbeat,
    client: ClientInfo,
    respond: Respond<ShareHeartbeatResponse>,
    now: Now,
  ): GroupOutcome {
    const decided = this.#decide(request, client, now)
    if ("error" in decided) {
      respond(refusal(decided))
      return nothingToWrite
    }
    const { records, response, onWritten } = decided
    return {
      records,
      onWritten: (error) => {
        onWritten?.(error)
        respond(
          error === Errors.NONE ? response : { errorCode: writeError(error), memberEpoch: 0, heartbeatIntervalMs: 0 },
        )
      },
    }
  }

  #decide(request: ShareHeartbeat, client: ClientInfo, now: Now): Refused | Decided {
    const { groupId, memberId, memberEpoch } = request
    const { membership } = this
    const isJoin = memberEpoch === joiningEpoch
    if (membership.isOfOtherType(groupId)) return notShareGroup(groupId)
    const group = membership.find(groupId) ?? (isJoin ? new ShareGroup(groupId) : undefined)
    if (group === undefined) {
      const what = memberEpoch === leavingEpoch ? "Group" : "Share group"
      return refused(Errors.GROUP_ID_NOT_FOUND, `${what} ${groupId} not found.`)
    }
    const { shareMaxSize } = membership.context.settings
    const known = group.members.get(memberId)
    if (known === undefined && memberEpoch !== leavingEpoch && group.members.size >= shareMaxSize) {
      const message = `The share group has reached its maximum capacity of ${shareMaxSize} members.`
      return refused(Errors.GROUP_MAX_SIZE_REACHED, message)
    }
    if (known === undefined && !isJoin)
      return refused(Errors.UNKNOWN_MEMBER_ID, `Member ${memberId} is not a member of group ${groupId}.`)
    if (memberEpoch === leavingEpoch) {
      membership.context.note(groupId, { type: "member-left", memberId }, now)
      const response = { errorCode: Errors.NONE, memberId, memberEpoch, heartbeatIntervalMs: 0 }
      return { ...membership.remove(group, memberId, `member ${memberId} left`, now), response }
    }
    if (this.states.isAdministered(groupId))
      return refused(Errors.COORDINATOR_LOAD_IN_PROGRESS, `The offsets of group ${groupId} are being changed.`)
    const before = known ?? newMember(memberId)
    return fencedMember(before, memberEpoch) ?? this.#accept(group, before, request, client, now)
  }

  #accept(group: ShareGroup, before: ShareMember, request: ShareHeartbeat, client: ClientInfo, now: Now): Decided {
    const { groupId, memberId } = request
    const { membership, states } = this
    const live = membership.touch(groupId, memberId, now)
    if (request.memberEpoch === joiningEpoch) this.#noteJoin(group, memberId, client, now)
    const metadata = updatedMetadata(before.metadata, request, client)
    const described = metadata === before.metadata ? before : { ...before, metadata }
    const hasNewTopics = metadata.subscribedTopicNames !== before.metadata.subscribedTopicNames
    const change = group.members.has(memberId) ? "has changed its subscription" : "joined"
    const planned = this.#plan(group, described, hasNewTopics ? `member ${memberId} ${change}` : undefined, live, now)
    const isCurrent = !hasNewTopics && before.memberEpoch === planned.assignmentEpoch
    const member = isCurrent ? described : advanced(membership, described, planned)
    const initializing =
      planned.missing.size === 0 || states.isRunning(groupId)
        ? nothingToWrite
        : states.initialize(group, planned.groupEpoch, planned.missing)

    const records: GroupRecord[] = [
      ...(described === before ? [] : [record.memberMetadata(groupId, memberId, metadata)]),
      ...planned.records,
      ...(member === described ? [] : [record.currentAssignment(groupId, memberId, member)]),
      ...initializing.records,
    ]
    if (records.length > 0) live.changedMs = now.monotonicMs
    const hasNewPartitions = !sameAssignment(before.assigned, member.assigned)
    if (hasNewPartitions) {
      const event = { memberId, generation: member.memberEpoch, partitions: partitionsIn(member.assigned) }
      membership.context.note(groupId, { type: "assignment-received", ...event }, now)
    }
    // With an older epoch, the member has not received the last response.
    const needsAssignment =
      hasNewPartitions || request.subscribedTopicNames !== null || request.memberEpoch !== before.memberEpoch
    return {
      records,
      onWritten: (error) => {
        if (error !== Errors.NONE) membership.restart(groupId, memberId, now)
        initializing.onWritten?.(error)
      },
      response: {
        errorCode: Errors.NONE,
        memberId,
        memberEpoch: member.memberEpoch,
        heartbeatIntervalMs: this.#intervalMs(group, planned, live, now),
        assignment: needsAssignment ? { topicPartitions: topicPartitionsOf(member.assigned) } : null,
      },
    }
  }

  #plan(group: ShareGroup, member: ShareMember, change: string | undefined, live: LiveGroup, now: Now): Plan {
    const { topics } = this.membership.context.image()
    const { version } = group
    if (change === undefined && live.settled?.version === version && live.settled.topics === topics)
      return unchangedPlan(group, member.memberId)
    const planned = plan(this.membership, group, member, change, now)
    const isSettled = planned.records.length === 0 && planned.missing.size === 0 && planned.delayMs === undefined
    live.settled = isSettled ? { version, topics } : undefined
    return planned
  }

  /** Returns a short interval while an assignment is expected, because members learn of it only by heartbeats. */
  #intervalMs({ groupId, members }: ShareGroup, { missing, delayMs }: Plan, live: LiveGroup, now: Now): number {
    const normalMs = this.membership.context.settings.shareHeartbeatIntervalMs(groupId)
    if (missing.size === 0 && delayMs === undefined) return normalMs
    const waitMs = delayMs ?? (now.monotonicMs - live.changedMs) * shortIntervalShare
    return Math.min(normalMs, Math.ceil(Math.max(shortIntervalMinMs, members.size, waitMs)))
  }

  #noteJoin({ groupId, members }: ShareGroup, memberId: string, { clientId, clientHost }: ClientInfo, now: Now): void {
    const { context } = this.membership
    if (this.membership.find(groupId) === undefined) context.note(groupId, { type: "group-created" }, now)
    const type = members.has(memberId) ? "member-rejoined" : "member-joined"
    context.note(groupId, { type, memberId, clientId, clientHost }, now)
  }
}
