/**
 * Identifies the member that sent a request.
 *
 * Creates member ids and contains the checks that all requests of members need. Of the members with one instance id,
 * only the newest is accepted.
 */
import { type ErrorCode, Errors } from "../../../../core/protocol/errors.js"
import type { Random } from "../../../../core/env/env.js"
import type { Now, ShardContext } from "../contract.js"
import type { ClassicGroup } from "./classic-group.js"

/**
 * Characters of the client's name in a member id. A longer id might not fit into a message, and the leader receives the
 * ids of all members.
 */
export const namedCharactersMax = 1000

/** Creates a member id as Kafka does: a name that people recognize, and a random UUID in Java's text form. */
export function newMemberId(name: string, random: Random): string {
  const bytes = random.bytes(16)
  bytes[6] = (bytes[6]! & 0x0f) | 0x40
  bytes[8] = (bytes[8]! & 0x3f) | 0x80
  const hex = bytes.toString("hex")
  return `${name.slice(0, namedCharactersMax)}-${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${hex.slice(20)}`
}

/** Returns NONE, UNKNOWN_MEMBER_ID or FENCED_INSTANCE_ID. */
export function checkMember(group: ClassicGroup, memberId: string, groupInstanceId: string | null): ErrorCode {
  if (groupInstanceId !== null) {
    const known = group.staticMembers.get(groupInstanceId)
    if (known === undefined) return Errors.UNKNOWN_MEMBER_ID
    if (known !== memberId) return Errors.FENCED_INSTANCE_ID
  }
  return group.members.has(memberId) ? Errors.NONE : Errors.UNKNOWN_MEMBER_ID
}

/** Like `checkMember`, and adds a fenced member to the timeline, once. */
export function checkAndNoteMember(
  context: ShardContext,
  group: ClassicGroup,
  memberId: string,
  groupInstanceId: string | null,
  request: string,
  now: Now,
): ErrorCode {
  const error = checkMember(group, memberId, groupInstanceId)
  if (error === Errors.FENCED_INSTANCE_ID && group.lastFencedMemberId !== memberId) {
    group.lastFencedMemberId = memberId
    const reason = `its ${request} arrived after another member had taken over the instance id`
    context.note(group.groupId, { type: "member-fenced", memberId, instanceId: groupInstanceId!, reason }, now)
  }
  return error
}
