/**
 * Describes a classic group for DescribeGroups.
 *
 * Metadata of members is included only while the group is stable, because only then one protocol is selected for all
 * members.
 */
import { Errors } from "../../../../core/protocol/errors.js"
import type { GroupBase, GroupProtocol } from "../contract.js"
import { type ClassicGroup, noBytes } from "./classic-group.js"

export function describeGroup(group: ClassicGroup) {
  const isStable = group.state === "Stable"
  return {
    errorCode: Errors.NONE,
    errorMessage: null,
    groupId: group.groupId,
    groupState: group.state,
    protocolType: group.protocolType ?? "",
    protocolData: (isStable ? group.protocolName : null) ?? "",
    members: [...group.members.values()].map((member) => ({
      memberId: member.memberId,
      groupInstanceId: member.groupInstanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      memberMetadata: (isStable ? member.metadata(group.protocolName) : undefined) ?? noBytes,
      memberAssignment: group.assignmentOf(member.memberId),
    })),
  }
}

/** The answer of DescribeGroups for a group of another protocol. */
export const notClassic = (groupId: string): ReturnType<GroupProtocol<GroupBase>["describe"]> => ({
  errorCode: Errors.GROUP_ID_NOT_FOUND,
  errorMessage: `Group ${groupId} is not a classic group.`,
  groupId,
  groupState: "Dead",
  protocolType: "",
  protocolData: "",
  members: [],
})
