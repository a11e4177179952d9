/**
 * Builds the log records of classic groups.
 *
 * `ClassicGroup.replay` reads them. Every field is set, because a new record is applied to the group as this object,
 * not as the decoded bytes. Nothing would add missing default values.
 */
import type { GroupRecordOf } from "../group-records.js"
import { type ClassicGroup, noBytes } from "./classic-group.js"

/** The record of the group's current state, with the assignment of each member. */
export const groupRecord = (
  group: ClassicGroup,
  wallMs: number,
  assignmentOf: (memberId: string) => Uint8Array,
): GroupRecordOf<"GroupMetadata"> => ({
  type: "GroupMetadata",
  key: { group: group.groupId },
  value: {
    protocolType: group.protocolType ?? "",
    generation: group.generationId,
    protocol: group.protocolName,
    leader: group.leaderId ?? null,
    currentStateTimestamp: group.stateTimestampMs ?? wallMs,
    members: [...group.members.values()].map((member) => ({
      memberId: member.memberId,
      groupInstanceId: member.groupInstanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      rebalanceTimeout: member.rebalanceTimeoutMs,
      sessionTimeout: member.sessionTimeoutMs,
      subscription: member.metadata(group.protocolName) ?? noBytes,
      assignment: asBuffer(assignmentOf(member.memberId)),
    })),
  },
})

/** The record of a new group that has no generation yet. */
export const newGroupRecord = (groupId: string, wallMs: number): GroupRecordOf<"GroupMetadata"> => ({
  type: "GroupMetadata",
  key: { group: groupId },
  value: {
    protocolType: "",
    generation: 0,
    protocol: null,
    leader: null,
    currentStateTimestamp: wallMs,
    members: [],
  },
})

export const groupTombstone = (groupId: string): GroupRecordOf<"GroupMetadata"> => ({
  type: "GroupMetadata",
  key: { group: groupId },
  value: null,
})

const asBuffer = (bytes: Uint8Array): Buffer =>
  Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
