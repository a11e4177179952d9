/** Records of share groups in `__consumer_offsets` (KIP-932). See `group-records.ts`. */
import { array, int32, int64, int8, string, uuid } from "../field.js"
import { record } from "../message.js"

const groupKey = { versions: "0", flexible: "none", fields: { groupId: string() } } as const
const memberKey = { versions: "0", flexible: "none", fields: { groupId: string(), memberId: string() } } as const
const value = { versions: "0", flexible: "0+" } as const

const topicPartitions = { topicId: uuid(), partitions: array(int32()) } as const
const namedPartitions = { topicId: uuid(), topicName: string(), partitions: array(int32()) } as const

export const shareGroupRecords = [
  {
    key: record({ name: "ShareGroupMemberMetadataKey", key: 10, ...memberKey }),
    value: record({
      name: "ShareGroupMemberMetadataValue",
      key: 10,
      ...value,
      fields: {
        rackId: string({ nullableVersions: "0+" }),
        clientId: string(),
        clientHost: string(),
        subscribedTopicNames: array(string()),
      },
    }),
  },
  {
    key: record({ name: "ShareGroupMetadataKey", key: 11, ...groupKey }),
    value: record({
      name: "ShareGroupMetadataValue",
      key: 11,
      ...value,
      // the hash is that of the subscribed topics
      fields: { epoch: int32(), metadataHash: int64() },
    }),
  },
  {
    key: record({ name: "ShareGroupTargetAssignmentMetadataKey", key: 12, ...groupKey }),
    value: record({
      name: "ShareGroupTargetAssignmentMetadataValue",
      key: 12,
      ...value,
      fields: {
        assignmentEpoch: int32(),
        assignmentTimestamp: int64({ taggedVersions: "0+", tag: 0, default: 0, ignorable: true }),
      },
    }),
  },
  {
    key: record({ name: "ShareGroupTargetAssignmentMemberKey", key: 13, ...memberKey }),
    value: record({
      name: "ShareGroupTargetAssignmentMemberValue",
      key: 13,
      ...value,
      fields: { topicPartitions: array(topicPartitions) },
    }),
  },
  {
    key: record({ name: "ShareGroupCurrentMemberAssignmentKey", key: 14, ...memberKey }),
    value: record({
      name: "ShareGroupCurrentMemberAssignmentValue",
      key: 14,
      ...value,
      fields: {
        memberEpoch: int32(),
        previousMemberEpoch: int32(),
        // 0 stable
        state: int8(),
        assignedPartitions: array(topicPartitions),
      },
    }),
  },
  {
    key: record({ name: "ShareGroupStatePartitionMetadataKey", key: 15, ...groupKey }),
    // the partitions for which the share coordinator has, or may have, a state
    value: record({
      name: "ShareGroupStatePartitionMetadataValue",
      key: 15,
      ...value,
      fields: {
        initializingTopics: array(namedPartitions),
        initializedTopics: array(namedPartitions),
        deletingTopics: array({ topicId: uuid(), topicName: string() }),
      },
    }),
  },
] as const
