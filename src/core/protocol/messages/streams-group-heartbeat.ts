/**
 * StreamsGroupHeartbeat: a member of a stream application joins its group with its topology, stays in it, receives its
 * tasks, or leaves (KIP-1071).
 */
import { array, bool, int16, int32, int64, int8, string, struct, uint16 } from "../field.js"
import { api } from "../message.js"

export const streamsKeyValue = { key: string(), value: string() } as const
export const streamsEndpoint = { host: string(), port: uint16() } as const
export const streamsTaskIds = { subtopologyId: string(), partitions: array(int32()) } as const
export const streamsTaskOffset = { subtopologyId: string(), partition: int32(), offset: int64() } as const

export const streamsTopicInfo = {
  name: string(),
  // 0: derived from other topics
  partitions: int32(),
  // 0: the default of the broker
  replicationFactor: int16(),
  topicConfigs: array(streamsKeyValue),
} as const

export const streamsTopology = {
  epoch: int32(),
  subtopologies: array({
    subtopologyId: string(),
    sourceTopics: array(string()),
    sourceTopicRegex: array(string()),
    stateChangelogTopics: array(streamsTopicInfo),
    repartitionSinkTopics: array(string()),
    repartitionSourceTopics: array(streamsTopicInfo),
    // indexes into the lists of the same names above
    copartitionGroups: array({
      sourceTopics: array(int16()),
      sourceTopicRegex: array(int16()),
      repartitionSourceTopics: array(int16()),
    }),
  }),
} as const

/** The values of `statusCode` in a response. */
export const StreamsStatus = {
  STALE_TOPOLOGY: 0,
  MISSING_SOURCE_TOPICS: 1,
  INCORRECTLY_PARTITIONED_TOPICS: 2,
  MISSING_INTERNAL_TOPICS: 3,
  SHUTDOWN_APPLICATION: 4,
  ASSIGNMENT_DELAYED: 5,
  MISSING_CLIENT_TAGS: 6,
} as const

const optional = { nullableVersions: "0+", default: null } as const
const topicPartitions = { topic: string(), partitions: array(int32()) } as const

export const streamsGroupHeartbeat = api({
  name: "StreamsGroupHeartbeat",
  key: 88,
  versions: "0-1",
  flexible: "0+",
  request: {
    groupId: string(),
    // chosen by the member
    memberId: string(),
    // 0 joins, -1 leaves, -2 leaves as a static member that will return
    memberEpoch: int32(),
    // of the last response
    endpointInformationEpoch: int32(),
    // from here on, null and -1 mean: the same as in the last heartbeat
    instanceId: string(optional),
    rackId: string(optional),
    rebalanceTimeoutMs: int32({ default: -1 }),
    // only in a join
    topology: struct(streamsTopology, optional),
    // tasks that the member has: all three lists or none, and three empty lists in a join
    activeTasks: array(streamsTaskIds, optional),
    standbyTasks: array(streamsTaskIds, optional),
    warmupTasks: array(streamsTaskIds, optional),
    processId: string(optional),
    userEndpoint: struct(streamsEndpoint, optional),
    clientTags: array(streamsKeyValue, optional),
    taskOffsets: array(streamsTaskOffset, optional),
    taskEndOffsets: array(streamsTaskOffset, optional),
    shutdownApplication: bool({ default: false }),
  },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    errorCode: int16(),
    errorMessage: string(optional),
    memberId: string(),
    memberEpoch: int32(),
    heartbeatIntervalMs: int32(),
    acceptableRecoveryLagLegacy: int32({ versions: "0" }),
    taskOffsetIntervalMs: int32(),
    acceptableRecoveryLag: int64({ versions: "1+", default: -1, ignorable: true }),
    status: array({ statusCode: int8(), statusDetail: string() }, { nullableVersions: "0+" }),
    // null: unchanged
    activeTasks: array(streamsTaskIds, optional),
    standbyTasks: array(streamsTaskIds, optional),
    warmupTasks: array(streamsTaskIds, optional),
    topologyDescriptionRequired: bool({ versions: "1+", default: false }),
    endpointInformationEpoch: int32(),
    // the partitions of all members with an endpoint; null: unchanged
    partitionsByUserEndpoint: array(
      {
        userEndpoint: struct(streamsEndpoint),
        activePartitions: array(topicPartitions),
        standbyPartitions: array(topicPartitions),
      },
      optional,
    ),
  },
})
