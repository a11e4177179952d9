/** ShareGroupHeartbeat: a member joins a share group, stays in it, receives its assignment, or leaves (KIP-932). */
import { array, int16, int32, string, struct, uuid } from "../field.js"
import { api } from "../message.js"

export const shareGroupHeartbeat = api({
  name: "ShareGroupHeartbeat",
  key: 76,
  versions: "1",
  flexible: "0+",
  request: {
    groupId: string(),
    // chosen by the member
    memberId: string(),
    // 0 joins, -1 leaves
    memberEpoch: int32(),
    // from here on, null means: the same as in the last heartbeat
    rackId: string({ nullableVersions: "0+", default: null }),
    subscribedTopicNames: array(string(), { nullableVersions: "0+", default: null }),
  },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    errorCode: int16(),
    errorMessage: string({ nullableVersions: "0+", default: null }),
    memberId: string({ nullableVersions: "0+", default: null }),
    memberEpoch: int32(),
    heartbeatIntervalMs: int32(),
    // null: unchanged
    assignment: struct(
      { topicPartitions: array({ topicId: uuid(), partitions: array(int32()) }) },
      { nullableVersions: "0+", default: null },
    ),
  },
})
