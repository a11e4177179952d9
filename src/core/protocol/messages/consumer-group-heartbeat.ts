/**
 * ConsumerGroupHeartbeat: a member joins a group with the consumer protocol, stays in it, receives its assignment, or
 * leaves (KIP-848).
 *
 * New in v1: subscriptions by regular expression, and member ids that the member chooses (KIP-1082).
 */
import { array, int16, int32, string, struct, uuid } from "../field.js"
import { api } from "../message.js"

const topicPartitions = {
  topicId: uuid(),
  partitions: array(int32()),
} as const

export const consumerGroupHeartbeat = api({
  name: "ConsumerGroupHeartbeat",
  key: 68,
  versions: "0-1",
  flexible: "0+",
  request: {
    groupId: string(),
    memberId: string(),
    // 0 joins, -1 leaves, -2 leaves as a static member that will return
    memberEpoch: int32(),
    // from here on, null and -1 mean: the same as in the last heartbeat
    instanceId: string({ nullableVersions: "0+", default: null }),
    rackId: string({ nullableVersions: "0+", default: null }),
    rebalanceTimeoutMs: int32({ default: -1 }),
    subscribedTopicNames: array(string(), { nullableVersions: "0+", default: null }),
    subscribedTopicRegex: string({ versions: "1+", nullableVersions: "1+", default: null }),
    serverAssignor: string({ nullableVersions: "0+", default: null }),
    // partitions that the member has
    topicPartitions: array(topicPartitions, { nullableVersions: "0+", default: null }),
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
      {
        topicPartitions: array(topicPartitions),
      },
      { nullableVersions: "0+", default: null },
    ),
  },
})
