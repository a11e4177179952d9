/**
 * Handles SyncGroup: the leader sends the assignment, and each member receives its part.
 *
 * Decides when a sync waits and when the assignment is written. A member receives its part only after the log holds the
 * assignment.
 */
import { type ErrorCode, Errors } from "../../../../core/protocol/errors.js"
import type { RequestOf } from "../../../../core/protocol/message.js"
import type { syncGroup } from "../../../../core/protocol/messages/sync-group.js"
import {
  type Groups,
  nothingToWrite,
  type Now,
  type GroupOutcome,
  type Respond,
  type ShardContext,
} from "../contract.js"
import { ClassicGroup, noBytes } from "./classic-group.js"
import type { SyncResponse } from "./classic-member.js"
import { checkAndNoteMember } from "./identity.js"
import type { Rebalance } from "./rebalance.js"
import { groupRecord } from "./records.js"
import { syncError, writeError } from "./responses.js"

export type SyncRequest = RequestOf<typeof syncGroup>

export class Sync {
  constructor(
    private readonly context: ShardContext,
    private readonly groups: Groups,
    private readonly rebalance: Rebalance,
  ) {}

  sync(request: SyncRequest, respond: Respond<SyncResponse>, now: Now): GroupOutcome {
    const refuse = (error: ErrorCode): GroupOutcome => {
      respond(syncError(error))
      return nothingToWrite
    }
    const { groupId, memberId } = request
    if (groupId === "") return refuse(Errors.INVALID_GROUP_ID)
    const group = this.groups.get(groupId)
    if (!(group instanceof ClassicGroup) || group.state === "Empty") return refuse(Errors.UNKNOWN_MEMBER_ID)
    const error = this.#check(group, request, now)
    if (error !== Errors.NONE) return refuse(error)
    if (group.state === "PreparingRebalance") return refuse(Errors.REBALANCE_IN_PROGRESS)
    const member = group.members.get(memberId)!
    member.lastSeenMs = now.monotonicMs
    this.rebalance.synced(group, memberId)
    if (group.state === "Stable") {
      const { protocolType = null, protocolName } = group
      const assignment = group.assignmentOf(memberId)
      respond({ throttleTimeMs: 0, errorCode: Errors.NONE, protocolType, protocolName, assignment })
      return nothingToWrite
    }
    // An older waiting sync was sent on a connection that the client has given up.
    member.parkedSync?.(syncError(Errors.REBALANCE_IN_PROGRESS))
    member.parkedSync = respond
    // If the leader syncs again, its first assignment counts.
    if (!group.isLeader(memberId) || group.isAssignmentBeingWritten) return nothingToWrite
    return this.#write(group, request, now)
  }

  #check(group: ClassicGroup, request: SyncRequest, now: Now): ErrorCode {
    if (group.state === "Dead") return Errors.COORDINATOR_NOT_AVAILABLE
    const { memberId, groupInstanceId, generationId, protocolType, protocolName } = request
    const error = checkAndNoteMember(this.context, group, memberId, groupInstanceId, "SyncGroup", now)
    if (error !== Errors.NONE) return error
    if (generationId !== group.generationId) return Errors.ILLEGAL_GENERATION
    // KIP-559. Older versions do not send these fields.
    if (protocolType !== null && group.protocolType !== undefined && protocolType !== group.protocolType)
      return Errors.INCONSISTENT_GROUP_PROTOCOL
    if (protocolName !== null && group.protocolName !== null && protocolName !== group.protocolName)
      return Errors.INCONSISTENT_GROUP_PROTOCOL
    return Errors.NONE
  }

  #write(group: ClassicGroup, { memberId, assignments }: SyncRequest, now: Now): GroupOutcome {
    const { generationId } = group
    const byMember = new Map(assignments.map(({ memberId: id, assignment }) => [id, assignment]))
    const without = [...group.members.keys()].filter((id) => !byMember.has(id)).length
    const reason = without === 0 ? {} : { reason: `it has no partitions for ${without} of the members` }
    const event = { memberId, generation: generationId, members: group.members.size, ...reason }
    this.rebalance.note(group, { type: "assignment-received", ...event }, now)
    group.isAssignmentBeingWritten = true
    return {
      records: [groupRecord(group, now.wallMs, (id) => byMember.get(id) ?? noBytes)],
      onWritten: (error) => {
        // If a member joined or left during the write, a new rebalance has started and this assignment is not valid.
        if (group.state !== "CompletingRebalance" || group.generationId !== generationId) return
        if (error === Errors.NONE) this.rebalance.complete(group, now)
        else this.rebalance.fail(group, writeError(error), now)
      },
    }
  }
}
