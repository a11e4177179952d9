/**
 * Identifies the member that sent a heartbeat, and applies the changes that the heartbeat reports.
 *
 * Checks member ids, instance ids and epochs. Only one member per instance id is accepted. A member may still send its
 * previous epoch if it reports only partitions that are assigned to it, because the response with the new epoch may
 * have been lost. Otherwise a member whose epoch is not the current one is refused, and has to join again.
 */
import { Errors } from "../../../../core/protocol/errors.js"
import type { ClientInfo } from "../contract.js"
import type { ConsumerGroup } from "./consumer-group.js"
import {
  type ConsumerMember,
  hasSameTopics,
  joiningEpoch,
  leavingStaticEpoch,
  type MemberPosition,
  memberStates,
  newMember,
  topicNames,
} from "./consumer-member.js"
import { type HeartbeatRequest, type Refused, refused } from "./heartbeat-request.js"
import { isWithin, type ReportedPartitions } from "./owned-partitions.js"

export interface IdentifiedMember {
  readonly member: ConsumerMember
  readonly how: "joins" | "rejoins" | "replaces" | "stays"
}

/**
 * Returns the member that sent the request. Errors: UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH, FENCED_INSTANCE_ID,
 * UNRELEASED_INSTANCE_ID.
 */
export function memberOf(
  group: ConsumerGroup,
  memberId: string,
  request: HeartbeatRequest,
): IdentifiedMember | Refused {
  const { instanceId, memberEpoch, topicPartitions } = request
  const known = group.members.get(memberId)
  const held = instanceId === null ? undefined : group.staticMember(instanceId)
  if (memberEpoch === joiningEpoch) {
    // The stored epoch is not checked, because a member that joins again reports that it has no partitions.
    if (held === undefined || held.memberId === memberId)
      return known === undefined ? { member: newMember(memberId), how: "joins" } : { member: known, how: "rejoins" }
    if (held.classic === null && held.memberEpoch !== leavingStaticEpoch)
      return unreleasedInstance(memberId, instanceId!, held.memberId)
    return { member: { ...held, memberId, memberEpoch: 0, previousMemberEpoch: 0 }, how: "replaces" }
  }
  if (instanceId !== null) {
    if (held === undefined) return refused(Errors.UNKNOWN_MEMBER_ID, `Instance id ${instanceId} is unknown.`)
    if (held.memberId !== memberId) return fencedInstance(memberId, instanceId, held.memberId)
  }
  if (known === undefined)
    return refused(Errors.UNKNOWN_MEMBER_ID, `Member ${memberId} is not a member of group ${group.groupId}.`)
  return fencedEpoch(known, memberEpoch, topicPartitions, "consumer") ?? { member: known, how: "stays" }
}

/**
 * Whether a later version wrote the member's state, which this version cannot read. Such a member can only start again
 * without partitions.
 */
export const isLost = ({ state }: ConsumerMember, { topicPartitions }: HeartbeatRequest): boolean =>
  state === memberStates.unknown &&
  (topicPartitions === null || topicPartitions.some(({ partitions }) => partitions.length > 0))

export const unreleasedInstance = (memberId: string, instanceId: string, ownerId: string): Refused =>
  refused(
    Errors.UNRELEASED_INSTANCE_ID,
    `Static member ${memberId} with instance id ${instanceId} cannot join the group because the instance id is owned by ${ownerId} member.`,
  )

export const fencedInstance = (memberId: string, instanceId: string, ownerId: string): Refused =>
  refused(
    Errors.FENCED_INSTANCE_ID,
    `Static member ${memberId} with instance id ${instanceId} was fenced by member ${ownerId}.`,
  )

export function fencedEpoch(
  member: MemberPosition,
  memberEpoch: number,
  reported: ReportedPartitions | null,
  kind: "consumer" | "streams",
): Refused | undefined {
  if (memberEpoch === member.memberEpoch) return undefined
  const isGreater = memberEpoch > member.memberEpoch
  // The response with the new epoch may have been lost.
  if (
    !isGreater &&
    memberEpoch === member.previousMemberEpoch &&
    reported !== null &&
    isWithin(reported, member.assigned)
  )
    return undefined
  return refused(
    Errors.FENCED_MEMBER_EPOCH,
    `The ${kind} group member has a ${isGreater ? "greater" : "smaller"} member epoch (${memberEpoch}) than the one known by the group coordinator (${member.memberEpoch}). The member must abandon all its partitions and rejoin.`,
  )
}

/** Returns the same object if the heartbeat changes nothing, which is the usual case. */
export function updatedMember(member: ConsumerMember, request: HeartbeatRequest, client: ClientInfo): ConsumerMember {
  const { instanceId, rackId, rebalanceTimeoutMs, subscribedTopicRegex, serverAssignor } = request
  const names = request.subscribedTopicNames === null ? null : topicNames(request.subscribedTopicNames)
  if (
    member.classic === null &&
    client.clientId === member.clientId &&
    client.clientHost === member.clientHost &&
    (instanceId === null || instanceId === member.instanceId) &&
    (rackId === null || rackId === member.rackId) &&
    (rebalanceTimeoutMs === -1 || rebalanceTimeoutMs === member.rebalanceTimeoutMs) &&
    (subscribedTopicRegex === null || subscribedTopicRegex === member.subscribedTopicRegex) &&
    (serverAssignor === null || serverAssignor === member.serverAssignor) &&
    (names === null || hasSameTopics(names, member))
  )
    return member
  return {
    ...member,
    instanceId: instanceId ?? member.instanceId,
    rackId: rackId ?? member.rackId,
    clientId: client.clientId,
    clientHost: client.clientHost,
    subscribedTopicNames: names ?? member.subscribedTopicNames,
    subscribedTopicRegex: subscribedTopicRegex ?? member.subscribedTopicRegex,
    rebalanceTimeoutMs: rebalanceTimeoutMs === -1 ? member.rebalanceTimeoutMs : rebalanceTimeoutMs,
    serverAssignor: serverAssignor ?? member.serverAssignor,
    classic: null,
  }
}
