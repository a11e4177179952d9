/** Builds and reads the log records of streams groups. Every field is set, because a record is replayed as it is. */
import type { Assignment } from "../../../../core/assignment/assignor.js"
import { type MemberPosition, type MemberState, memberStates } from "../consumer/consumer-member.js"
import { type OwnedPartitions, ownedFromRecord, ownedToRecord } from "../consumer/owned-partitions.js"
import type { GroupRecord, GroupRecordOf, GroupRecordType } from "../group-records.js"
import { keyed, type Role, roleOf, subtopologyOf, type TaskLists, taskListsOf } from "./tasks.js"
import type { TopologyValue } from "./topology.js"

export type StreamsRecord = GroupRecordOf<Extract<GroupRecordType, `StreamsGroup${string}`>>
export const isStreamsRecord = (record: GroupRecord): record is StreamsRecord => record.type.startsWith("StreamsGroup")

export type GroupMetadata = NonNullable<GroupRecordOf<"StreamsGroupMetadata">["value"]>
export type MemberMetadata = NonNullable<GroupRecordOf<"StreamsGroupMemberMetadata">["value"]>
type Position = NonNullable<GroupRecordOf<"StreamsGroupCurrentMemberAssignment">["value"]>
type OwnedIds = Position["activeTasks"][number]

export const groupMetadata = (groupId: string, value: GroupMetadata | null): GroupRecord => ({
  type: "StreamsGroupMetadata",
  key: { groupId },
  value,
})

export const topology = (groupId: string, value: TopologyValue | null): GroupRecord => ({
  type: "StreamsGroupTopology",
  key: { groupId },
  value,
})

export const memberMetadata = (groupId: string, memberId: string, value: MemberMetadata | null): GroupRecord => ({
  type: "StreamsGroupMemberMetadata",
  key: { groupId, memberId },
  value,
})

export const targetMetadata = (
  groupId: string,
  value: { assignmentEpoch: number; assignmentTimestamp: number } | null,
): GroupRecord => ({ type: "StreamsGroupTargetAssignmentMetadata", key: { groupId }, value })

export const targetMember = (groupId: string, memberId: string, target: Assignment | null): GroupRecord => ({
  type: "StreamsGroupTargetAssignmentMember",
  key: { groupId, memberId },
  value: target && taskListsOf(target),
})

/** The states of members by their number in records, which differs from that of consumer groups. */
const recordedStates = new Map<number, MemberState>([
  [1, memberStates.stable],
  [2, memberStates.unrevokedPartitions],
  [3, memberStates.unreleasedPartitions],
])
const stateNumbers = new Map([...recordedStates].map(([number, state]) => [state, number]))

/** Only active tasks have epochs in records. */
function ownedIds(owned: OwnedPartitions, role: Role): OwnedIds[] {
  return ownedToRecord(new Map([...owned].filter(([key]) => roleOf(key) === role))).map((each) => ({
    subtopologyId: subtopologyOf(each.topicId),
    partitions: each.partitions,
    assignmentEpochs: role === "activeTasks" ? each.assignmentEpochs : [],
  }))
}

export const currentAssignment = (groupId: string, memberId: string, position: MemberPosition | null): GroupRecord => ({
  type: "StreamsGroupCurrentMemberAssignment",
  key: { groupId, memberId },
  value: position && {
    memberEpoch: position.memberEpoch,
    previousMemberEpoch: position.previousMemberEpoch,
    state: stateNumbers.get(position.state) ?? memberStates.unknown,
    activeTasks: ownedIds(position.assigned, "activeTasks"),
    standbyTasks: ownedIds(position.assigned, "standbyTasks"),
    warmupTasks: ownedIds(position.assigned, "warmupTasks"),
    activeTasksPendingRevocation: ownedIds(position.pendingRevocation, "activeTasks"),
    standbyTasksPendingRevocation: ownedIds(position.pendingRevocation, "standbyTasks"),
    warmupTasksPendingRevocation: ownedIds(position.pendingRevocation, "warmupTasks"),
  },
})

export function positionFrom(value: Position): MemberPosition {
  const owned = (lists: TaskLists<OwnedIds>) => ownedFromRecord(keyed(lists), value.memberEpoch)
  return {
    memberEpoch: value.memberEpoch,
    previousMemberEpoch: value.previousMemberEpoch,
    state: recordedStates.get(value.state) ?? memberStates.unknown,
    assigned: owned(value),
    pendingRevocation: owned({
      activeTasks: value.activeTasksPendingRevocation,
      standbyTasks: value.standbyTasksPendingRevocation,
      warmupTasks: value.warmupTasksPendingRevocation,
    }),
  }
}

/** The tasks are removed first: an owner of tasks must always be a member. */
export const memberTombstones = (groupId: string, memberId: string): GroupRecord[] => [
  currentAssignment(groupId, memberId, null),
  targetMember(groupId, memberId, null),
  memberMetadata(groupId, memberId, null),
]

/** Gives the place of a static member to its successor. */
export function replacement(
  groupId: string,
  replacedId: string,
  member: MemberPosition & { readonly memberId: string; readonly metadata: MemberMetadata },
  target: Assignment | undefined,
): GroupRecord[] {
  const { memberId } = member
  return [
    ...memberTombstones(groupId, replacedId),
    memberMetadata(groupId, memberId, member.metadata),
    targetMember(groupId, memberId, target ?? null),
    currentAssignment(groupId, memberId, member),
  ]
}

/** Removes a group without members. */
export const groupTombstones = (groupId: string): GroupRecord[] => [
  targetMetadata(groupId, null),
  topology(groupId, null),
  groupMetadata(groupId, null),
]
