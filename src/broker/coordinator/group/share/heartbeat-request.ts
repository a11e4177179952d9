/** Checks and reads the heartbeat of a member of a share group. The errors have Kafka's texts. */
import { Errors } from "../../../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../../../core/protocol/message.js"
import type { shareGroupHeartbeat } from "../../../../core/protocol/messages/share-group-heartbeat.js"
import { joiningEpoch, leavingEpoch } from "../consumer/consumer-member.js"
import { type Refused, refused } from "../consumer/heartbeat-request.js"
import type { ClientInfo } from "../contract.js"
import { distinctNames, type MemberMetadata, type ShareMember } from "./share-group.js"

export type ShareHeartbeat = RequestOf<typeof shareGroupHeartbeat>
export type ShareHeartbeatResponse = ResponseInputOf<typeof shareGroupHeartbeat>

/** The length of a UUID with hyphens. */
const memberIdLengthMax = 36

export function invalidHeartbeat(request: ShareHeartbeat): Refused | undefined {
  const { groupId, memberId, memberEpoch, rackId, subscribedTopicNames } = request
  const invalid = (message: string) => refused(Errors.INVALID_REQUEST, message)
  if (memberId === "" || memberId.length > memberIdLengthMax) return invalid("Invalid member id in the request.")
  if (memberId.trim() === "") return invalid("MemberId can't be empty.")
  if (groupId.trim() === "") return invalid("GroupId can't be empty.")
  if (rackId?.trim() === "") return invalid("RackId can't be empty.")
  if (memberEpoch === joiningEpoch && (subscribedTopicNames?.length ?? 0) === 0)
    return invalid("SubscribedTopicNames must be set in first request.")
  return memberEpoch < leavingEpoch ? invalid("MemberEpoch is invalid.") : undefined
}

/** The previous epoch is valid, because the response with the current one may have been lost. */
export function fencedMember({ memberEpoch, previousMemberEpoch }: ShareMember, sent: number): Refused | undefined {
  if (sent === joiningEpoch || sent === memberEpoch || (sent < memberEpoch && sent === previousMemberEpoch))
    return undefined
  const known = `member epoch (${sent}) than the one known by the group coordinator (${memberEpoch})`
  const problem =
    sent > memberEpoch
      ? `greater ${known}`
      : `smaller ${known}, and it does not match the previous member epoch (${previousMemberEpoch})`
  const message = `The share group member has a ${problem}. The member must abandon all its partitions and rejoin.`
  return refused(Errors.FENCED_MEMBER_EPOCH, message)
}

/** Returns `before` if nothing has changed, and its list of topics if that has not changed. */
export function updatedMetadata(before: MemberMetadata, request: ShareHeartbeat, client: ClientInfo): MemberMetadata {
  const { clientId, clientHost } = client
  const rackId = request.rackId ?? before.rackId
  const old = before.subscribedTopicNames
  const names = request.subscribedTopicNames && distinctNames(request.subscribedTopicNames)
  const hasSame = names === null || (names.length === old.length && names.every((name, at) => name === old[at]))
  if (hasSame && rackId === before.rackId && clientId === before.clientId && clientHost === before.clientHost)
    return before
  return { rackId, clientId, clientHost, subscribedTopicNames: hasSame ? old : names }
}
