/** Records of streams groups in `__consumer_offsets` (KIP-1071). See `group-records.ts`. */
import { array, int32, int64, int8, string, struct } from "../field.js"
import { record } from "../message.js"
import { streamsEndpoint, streamsKeyValue, streamsTaskIds, streamsTopology } from "./streams-group-heartbeat.js"

const groupKey = { versions: "0", flexible: "none", fields: { groupId: string() } } as const
const memberKey = { versions: "0", flexible: "none", fields: { groupId: string(), memberId: string() } } as const
const value = { versions: "0", flexible: "0+" } as const

const ownedTasks = {
  ...streamsTaskIds,
  // the epoch in which each active task was assigned, which fences commits of its previous owner
  assignmentEpochs: array(int32(), { taggedVersions: "0+", tag: 0, nullableVersions: "0+" }),
} as const

export const streamsGroupRecords = [
  {
    key: record({ name: "StreamsGroupMetadataKey", key: 17, ...groupKey }),
    value: record({
      name: "StreamsGroupMetadataValue",
      key: 17,
      ...value,
      fields: {
        epoch: int32(),
        // of the topics of the topology
        metadataHash: int64(),
        // the epoch of the topology if its topics are ready
        validatedTopologyEpoch: int32({ taggedVersions: "0+", tag: 0, default: -1 }),
        lastAssignmentConfigs: array(streamsKeyValue, { taggedVersions: "0+", tag: 1, nullableVersions: "0+" }),
        // for a plugin of Apache Kafka that stores descriptions of topologies (KIP-1331)
        storedDescriptionTopologyEpoch: int32({ taggedVersions: "0+", tag: 2, default: -1 }),
        failedDescriptionTopologyEpoch: int32({ taggedVersions: "0+", tag: 3, default: -1 }),
      },
    }),
  },
  {
    key: record({ name: "StreamsGroupMemberMetadataKey", key: 19, ...memberKey }),
    value: record({
      name: "StreamsGroupMemberMetadataValue",
      key: 19,
      ...value,
      fields: {
        instanceId: string({ nullableVersions: "0+" }),
        rackId: string({ nullableVersions: "0+" }),
        clientId: string(),
        clientHost: string(),
        rebalanceTimeoutMs: int32({ default: -1 }),
        topologyEpoch: int32(),
        processId: string(),
        userEndpoint: struct(streamsEndpoint, { nullableVersions: "0+", default: null }),
        clientTags: array(streamsKeyValue),
      },
    }),
  },
  {
    key: record({ name: "StreamsGroupTargetAssignmentMetadataKey", key: 20, ...groupKey }),
    value: record({
      name: "StreamsGroupTargetAssignmentMetadataValue",
      key: 20,
      ...value,
      fields: {
        assignmentEpoch: int32(),
        assignmentTimestamp: int64({ taggedVersions: "0+", tag: 0, default: 0, ignorable: true }),
      },
    }),
  },
  {
    key: record({ name: "StreamsGroupTargetAssignmentMemberKey", key: 21, ...memberKey }),
    value: record({
      name: "StreamsGroupTargetAssignmentMemberValue",
      key: 21,
      ...value,
      fields: {
        activeTasks: array(streamsTaskIds),
        standbyTasks: array(streamsTaskIds),
        warmupTasks: array(streamsTaskIds),
      },
    }),
  },
  {
    key: record({ name: "StreamsGroupCurrentMemberAssignmentKey", key: 22, ...memberKey }),
    value: record({
      name: "StreamsGroupCurrentMemberAssignmentValue",
      key: 22,
      ...value,
      fields: {
        memberEpoch: int32(),
        previousMemberEpoch: int32(),
        // 1 stable, 2 unrevoked tasks, 3 unreleased tasks, 127 unknown
        state: int8(),
        activeTasks: array(ownedTasks),
        standbyTasks: array(ownedTasks),
        warmupTasks: array(ownedTasks),
        activeTasksPendingRevocation: array(ownedTasks),
        standbyTasksPendingRevocation: array(ownedTasks),
        warmupTasksPendingRevocation: array(ownedTasks),
      },
    }),
  },
  {
    key: record({ name: "StreamsGroupTopologyKey", key: 23, ...groupKey }),
    value: record({ name: "StreamsGroupTopologyValue", key: 23, ...value, fields: streamsTopology }),
  },
] as const
