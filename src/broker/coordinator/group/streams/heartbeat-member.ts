/**
 * Identifies the member that sent a heartbeat of a streams group.
 *
 * Only one member has an instance id. If it has left with the epoch -2, the next member with this instance id takes its
 * place and its tasks, as in a consumer group.
 */
import { isDeepStrictEqual } from "node:util"
import { Errors } from "../../../../core/protocol/errors.js"
import { joiningEpoch, leavingStaticEpoch } from "../consumer/consumer-member.js"
import { fencedInstance, unreleasedInstance } from "../consumer/heartbeat-member.js"
import { type Refused, refused } from "../consumer/heartbeat-request.js"
import type { HeartbeatRequest } from "./heartbeat-request.js"
import type { MemberMetadata } from "./records.js"
import type { StreamsGroup, StreamsMember } from "./streams-group.js"

export interface Sender {
  /** Undefined: a new member joins. */
  readonly known: StreamsMember | undefined
  /** The id of the static member whose place `known` takes. */
  readonly replacedId?: string
}

/** Errors: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, UNRELEASED_INSTANCE_ID. */
export function senderOf(
  group: StreamsGroup,
  { memberId, memberEpoch, instanceId }: HeartbeatRequest,
): Sender | Refused {
  const known = group.members.get(memberId)
  const isJoin = memberEpoch === joiningEpoch
  if (instanceId === null) {
    if (known !== undefined || isJoin) return { known }
    return refused(Errors.UNKNOWN_MEMBER_ID, `Member ${memberId} is not a member of group ${group.groupId}.`)
  }
  const held = group.staticMember(instanceId)
  if (held === undefined)
    return isJoin ? { known } : refused(Errors.UNKNOWN_MEMBER_ID, `Instance id ${instanceId} is unknown.`)
  if (held === known) return { known }
  if (!isJoin) return fencedInstance(memberId, instanceId, held.memberId)
  if (held.memberEpoch !== leavingStaticEpoch) return unreleasedInstance(memberId, instanceId, held.memberId)
  return { known: { ...held, memberId, memberEpoch: 0, previousMemberEpoch: 0 }, replacedId: held.memberId }
}

const assignedBy = ({ topologyEpoch, rackId, processId, clientTags }: MemberMetadata): unknown[] => [
  topologyEpoch,
  rackId,
  processId,
  clientTags,
]

/** A static member can return with another address or client id, and the assignment stays. */
export const needsAssignment = (old: MemberMetadata, updated: MemberMetadata): boolean =>
  old !== updated && (updated.instanceId === null || !isDeepStrictEqual(assignedBy(old), assignedBy(updated)))
