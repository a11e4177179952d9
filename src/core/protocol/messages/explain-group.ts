/**
 * ExplainGroup: returns the recent events of a group, the state of its members and its lag. Only Ottla has it.
 *
 * ApiVersions does not list it, and its key is far above those of Kafka. It is sent to the group's coordinator.
 */
import { array, int16, int32, int64, string } from "../field.js"
import { api } from "../message.js"

export const explainGroup = api({
  name: "ExplainGroup",
  key: 20_000,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {
    groupId: string(),
  },
  response: {
    errorCode: int16(),
    // classic, consumer, streams or share
    groupType: string(),
    groupState: string(),
    // the chosen protocol of a classic group, or the assignor of a consumer group
    protocol: string(),
    // generation of a classic group, epoch of a consumer group
    generation: int32(),
    members: array({
      memberId: string(),
      groupInstanceId: string({ nullableVersions: "0+", default: null }),
      clientId: string(),
      clientHost: string(),
      // what the member is doing, or what the group is waiting for
      state: string(),
      epoch: int32(),
      sinceLastHeartbeatMs: int64(),
      // negative: the remaining time; the smallest int64: the group is not waiting for this member
      lateByMs: int64(),
      topics: array({
        name: string(),
        partitions: array(int32()),
      }),
    }),
    // the most recent events, oldest first
    events: array({
      timestampMs: int64(),
      type: string(),
      memberId: string({ nullableVersions: "0+", default: null }),
      groupInstanceId: string({ nullableVersions: "0+", default: null }),
      clientId: string({ nullableVersions: "0+", default: null }),
      clientHost: string({ nullableVersions: "0+", default: null }),
      reason: string({ nullableVersions: "0+", default: null }),
      // session, rebalance, sync, join or revocation
      deadline: string({ nullableVersions: "0+", default: null }),
      // -1: does not apply, as below
      generation: int32({ default: -1 }),
      lateByMs: int64({ default: -1 }),
      tookMs: int64({ default: -1 }),
      members: int32({ default: -1 }),
      partitions: int32({ default: -1 }),
    }),
    topics: array({
      name: string(),
      partitions: array({
        partitionIndex: int32(),
        // -1: nothing is committed
        committedOffset: int64(),
        commitTimestampMs: int64(),
        // the high watermark; -1: not known, as below
        endOffset: int64(),
        lag: int64(),
        // how long the first uncommitted record has existed
        lagMs: int64(),
      }),
    }),
  },
})

/** `lateByMs` of a member that the group is not waiting for. */
export const notAwaited = -(2 ** 63)
