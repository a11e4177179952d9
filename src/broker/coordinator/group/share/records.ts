/** Builds the log records of share groups. Every field is set, because a record is replayed as it is. */
import type { Assignment } from "../../../../core/assignment/assignor.js"
import type { MetadataImage } from "../../../metadata/image.js"
import { memberStates } from "../consumer/consumer-member.js"
import { named } from "../consumer/describe.js"
import { topicPartitionsOf } from "../consumer/owned-partitions.js"
import type { GroupRecord, GroupRecordOf, GroupRecordType } from "../group-records.js"
import type { MemberMetadata, ShareMember, StatePartitions } from "./share-group.js"

export type ShareRecord = GroupRecordOf<Extract<GroupRecordType, `ShareGroup${string}`>>
export const isShareRecord = (record: GroupRecord): record is ShareRecord => record.type.startsWith("ShareGroup")

export const groupMetadata = (groupId: string, value: { epoch: number; metadataHash: number } | null): GroupRecord => ({
  type: "ShareGroupMetadata",
  key: { groupId },
  value,
})

export const memberMetadata = (groupId: string, memberId: string, value: MemberMetadata | null): GroupRecord => ({
  type: "ShareGroupMemberMetadata",
  key: { groupId, memberId },
  value,
})

export const targetMetadata = (
  groupId: string,
  value: { assignmentEpoch: number; assignmentTimestamp: number } | null,
): GroupRecord => ({ type: "ShareGroupTargetAssignmentMetadata", key: { groupId }, value })

export const targetMember = (groupId: string, memberId: string, target: Assignment | null): GroupRecord => ({
  type: "ShareGroupTargetAssignmentMember",
  key: { groupId, memberId },
  value: target && { topicPartitions: topicPartitionsOf(target) },
})

export const currentAssignment = (groupId: string, memberId: string, member: ShareMember | null): GroupRecord => ({
  type: "ShareGroupCurrentMemberAssignment",
  key: { groupId, memberId },
  value: member && {
    memberEpoch: member.memberEpoch,
    previousMemberEpoch: member.previousMemberEpoch,
    state: memberStates.stable,
    assignedPartitions: topicPartitionsOf(member.assigned),
  },
})

/** Topics that no longer exist are omitted. The share coordinator removes their states itself. */
export const statePartitions = (groupId: string, partitions: StatePartitions, image: MetadataImage): GroupRecord => ({
  type: "ShareGroupStatePartitionMetadata",
  key: { groupId },
  value: {
    initializingTopics: named(image, partitions.initializing),
    initializedTopics: named(image, partitions.initialized),
    deletingTopics: partitions.deleting.flatMap((topicId) => {
      const topicName = image.topicNames.get(topicId)
      return topicName === undefined ? [] : [{ topicId, topicName }]
    }),
  },
})

/** Kafka refuses to load another order, here and for a group. */
export const memberTombstones = (groupId: string, memberId: string): GroupRecord[] => [
  currentAssignment(groupId, memberId, null),
  targetMember(groupId, memberId, null),
  memberMetadata(groupId, memberId, null),
]

/** Removes a group without members. */
export const groupTombstones = (groupId: string): GroupRecord[] => [
  targetMetadata(groupId, null),
  { type: "ShareGroupStatePartitionMetadata", key: { groupId }, value: null },
  groupMetadata(groupId, null),
]
