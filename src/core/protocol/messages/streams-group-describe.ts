/** StreamsGroupDescribe: returns the state, topology, members and tasks of streams groups (KIP-1071). */
import { array, bool, int16, int32, string, struct } from "../field.js"
import { api } from "../message.js"
import {
  streamsEndpoint,
  streamsKeyValue,
  streamsTaskIds,
  streamsTaskOffset,
  streamsTopicInfo,
} from "./streams-group-heartbeat.js"

const optional = { nullableVersions: "0+", default: null } as const

const assignment = {
  activeTasks: array(streamsTaskIds),
  standbyTasks: array(streamsTaskIds),
  warmupTasks: array(streamsTaskIds),
} as const

export const streamsGroupDescribe = api({
  name: "StreamsGroupDescribe",
  key: 89,
  versions: "0",
  flexible: "0+",
  request: {
    groupIds: array(string()),
    includeAuthorizedOperations: bool(),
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
    }),
  },
})
