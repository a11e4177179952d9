/** StreamsGroupDescribe: returns the state, topology, members and tasks of streams groups (KIP-1071). */
import { array, bool, int16, int32, int8, string, struct } from "../field.js"
import { api } from "../message.js"
import {
  streamsEndpoint,
  streamsKeyValue,
  streamsTaskIds,
  streamsTaskOffset,
  streamsTopicInfo,
} from "./streams-group-heartbeat.js"

const optional = { nullableVersions: "0+", default: null } as const
const optionalSince1 = { versions: "1+", nullableVersions: "1+", default: null } as const

/** The values of `topologyDescriptionStatus`. */
export const TopologyDescriptionStatus = { NOT_REQUESTED: 0, NOT_STORED: 1, ERROR: 2, AVAILABLE: 3 } as const

const describedNode = {
  name: string(),
  // 1: source, 2: processor, 3: sink
  nodeType: int8(),
  sourceTopics: array(string()),
  sinkTopic: string(optional),
  stores: array(string()),
  successors: array(string()),
} as const

const assignment = {
  activeTasks: array(streamsTaskIds),
  standbyTasks: array(streamsTaskIds),
  warmupTasks: array(streamsTaskIds),
} as const

export const streamsGroupDescribe = api({
  name: "StreamsGroupDescribe",
  key: 89,
  versions: "0-1",
  flexible: "0+",
  request: {
    groupIds: array(string()),
    includeAuthorizedOperations: bool(),
    includeTopologyDescription: bool({ versions: "1+", default: false }),
  },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    groups: array({
      errorCode: int16(),
      errorMessage: string(optional),
      groupId: string(),
      // empty if there is an error
      groupState: string(),
      groupEpoch: int32(),
      assignmentEpoch: int32(),
      topology: struct(
        {
          epoch: int32(),
          subtopologies: array(
            {
              subtopologyId: string(),
              sourceTopics: array(string()),
              repartitionSinkTopics: array(string()),
              stateChangelogTopics: array(streamsTopicInfo),
              repartitionSourceTopics: array(streamsTopicInfo),
            },
            optional,
          ),
        },
        optional,
      ),
      members: array({
        memberId: string(),
        memberEpoch: int32(),
        instanceId: string(optional),
        rackId: string(optional),
        clientId: string(),
        clientHost: string(),
        topologyEpoch: int32(),
        processId: string(),
        userEndpoint: struct(streamsEndpoint, optional),
        clientTags: array(streamsKeyValue),
        taskOffsets: array(streamsTaskOffset),
        taskEndOffsets: array(streamsTaskOffset),
        assignment: struct(assignment),
        targetAssignment: struct(assignment),
        isClassic: bool(),
      }),
      // bit set; the smallest int32: not requested
      authorizedOperations: int32({ default: -2147483648 }),
      // as a plugin of the broker has stored it (KIP-1331)
      topologyDescription: struct(
        {
          subtopologies: array({ subtopologyId: string(), nodes: array(describedNode) }),
          globalStores: array({ source: struct(describedNode), processor: struct(describedNode) }),
        },
        optionalSince1,
      ),
      topologyDescriptionStatus: int8({ versions: "1+", default: 0 }),
      assignorName: string({ ...optionalSince1, ignorable: true }),
    }),
  },
})
