/**
 * Handles the join of a static member that has restarted and lost its member id (KIP-345).
 *
 * The member keeps its place under a new member id. If nothing else has changed, no rebalance is needed. The new id is
 * sent only after the log holds it. Otherwise the old and the new member could both own the instance id after a crash.
 */
import { clientReason } from "../client-texts.js"
import { Errors, errorName } from "../../../../core/protocol/errors.js"
import type { GroupOutcome, ShardContext } from "../contract.js"
import type { ClassicGroup } from "./classic-group.js"
import { ClassicMember, termsOf } from "./classic-member.js"
import type { Joining } from "./join.js"
import type { Membership } from "./membership.js"
import { memberList, namesOf, type Rebalance } from "./rebalance.js"
import { groupRecord } from "./records.js"
import { writeError } from "./responses.js"

/** KIP-814: from this version on a leader can be told to skip the assignment. */
const skipAssignmentVersion = 9

export class StaticJoin {
  constructor(
    private readonly context: ShardContext,
    private readonly membership: Membership,
    private readonly rebalance: Rebalance,
  ) {}

  replace(group: ClassicGroup, old: ClassicMember, memberId: string, joining: Joining): GroupOutcome {
    const { request, client, join, now } = joining
    const { clientId, clientHost } = client
    const formerLeaderId = group.leaderId ?? ""
    const identity = { memberId, groupInstanceId: old.groupInstanceId, clientId, clientHost }
    const member = new ClassicMember(identity, termsOf(joining))
    member.lastSeenMs = now.monotonicMs
    this.membership.replace(group, old, member, now)
    group.parkJoin(member, join)
    const says = clientReason(request.reason)
    const reason = `it replaced ${old.memberId}${says}`
    this.rebalance.note(group, { type: "member-replaced", ...namesOf(member), reason }, now)
    switch (group.state) {
      case "Stable":
        return group.selectProtocol() === group.protocolName
          ? this.#keepGeneration(group, old, member, formerLeaderId, joining)
          : this.rebalance.prepare(group, `static member ${memberId} changes the protocol of the group${says}`, now)
      case "CompletingRebalance":
        // The leader may already have received the old member id. It would then assign partitions to a member that no
        // longer exists.
        return this.rebalance.prepare(group, `static member ${memberId} replaced ${old.memberId}${says}`, now)
      default:
        return this.rebalance.maybeCompleteJoin(group, now)
    }
  }

  #keepGeneration(
    group: ClassicGroup,
    old: ClassicMember,
    member: ClassicMember,
    formerLeaderId: string,
    { client, now }: Joining,
  ): GroupOutcome {
    const { memberId } = member
    const { generationId } = group
    const record = groupRecord(group, now.wallMs, (id) => group.assignmentOf(id === memberId ? old.memberId : id))
    return {
      records: [record],
      onWritten: (error) => {
        // If a rebalance has started in the meantime, the member counts as joined and gets its response with the other
        // members.
        const isStillSo =
          group.state === "Stable" && group.generationId === generationId && group.members.get(memberId) === member
        if (!isStillSo || member.parkedJoin === undefined) return
        const { protocolType = null, protocolName } = group
        if (error !== Errors.NONE) {
          group.answerJoin(member, { errorCode: writeError(error), memberId: "" })
          this.membership.replace(group, member, old, now)
          this.context.log.log(
            "info",
            "cannot write the new member id of a static member; the member keeps its old id",
            {
              groupId: group.groupId,
              instanceId: old.groupInstanceId,
              error: errorName(error),
            },
          )
          return
        }
        // The session was paused while the request was waiting.
        this.membership.restartSession(group, member, now)
        const answer = { errorCode: Errors.NONE, memberId, generationId, protocolType, protocolName }
        if (client.version >= skipAssignmentVersion) {
          const isLeader = group.isLeader(memberId)
          const members = isLeader ? memberList(group) : []
          group.answerJoin(member, { ...answer, leader: group.leaderId ?? "", members, skipAssignment: isLeader })
        }
        // Before KIP-814, a member that is named as the leader computes a new assignment. To prevent this, the response
        // names the former member id as the leader.
        else group.answerJoin(member, { ...answer, leader: formerLeaderId })
      },
    }
  }
}
