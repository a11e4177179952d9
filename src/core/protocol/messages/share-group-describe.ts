/** ShareGroupDescribe: returns the state, members and assignments of share groups (KIP-932). */
import { array, bool, int16, int32, string, struct, uuid } from "../field.js"
import { api } from "../message.js"

export const shareGroupDescribe = api({
  name: "ShareGroupDescribe",
  key: 77,
  versions: "1",
  flexible: "0+",
  request: {
    groupIds: array(string()),
    includeAuthorizedOperations: bool(),
  },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    groups: array({
      errorCode: int16(),
      errorMessage: string({ nullableVersions: "0+", default: null }),
      groupId: string(),
      // empty if there is an error
      groupState: string(),
      groupEpoch: int32(),
      assignmentEpoch: int32(),
      assignorName: string(),
      members: array({
        memberId: string(),
        rackId: string({ nullableVersions: "0+", default: null }),
        memberEpoch: int32(),
        clientId: string(),
        clientHost: string(),
        subscribedTopicNames: array(string()),
        assignment: struct({
          topicPartitions: array({ topicId: uuid(), topicName: string(), partitions: array(int32()) }),
        }),
      }),
      // bit set; the smallest int32: not requested
      authorizedOperations: int32({ default: -2147483648 }),
    }),
  },
})
