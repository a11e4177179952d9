/**
 * The three APIs that describe, alter and delete the start offsets of a share group (KIP-932).
 *
 * All records before the start offset of a partition are finished for the group.
 */
import { array, int16, int32, int64, string, uuid } from "../field.js"
import { api } from "../message.js"

const error = { errorCode: int16(), errorMessage: string({ nullableVersions: "0+", default: null }) } as const

/** New in v1: the lag (KIP-1226). */
export const describeShareGroupOffsets = api({
  name: "DescribeShareGroupOffsets",
  key: 90,
  versions: "0-1",
  flexible: "0+",
  request: {
    groups: array({
      groupId: string(),
      // null: all partitions of the group
      topics: array({ topicName: string(), partitions: array(int32()) }, { nullableVersions: "0+" }),
    }),
  },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    groups: array({
      groupId: string(),
      topics: array({
        topicName: string(),
        topicId: uuid(),
        partitions: array({
          partitionIndex: int32(),
          // -1: the group has none yet
          startOffset: int64(),
          leaderEpoch: int32(),
          // records that are not finished; -1: unknown
          lag: int64({ versions: "1+", default: -1, ignorable: true }),
          ...error,
        }),
      }),
      ...error,
    }),
  },
})

export const alterShareGroupOffsets = api({
  name: "AlterShareGroupOffsets",
  key: 91,
  versions: "0",
  flexible: "0+",
  request: {
    groupId: string(),
    topics: array({
      topicName: string({ mapKey: true }),
      partitions: array({ partitionIndex: int32(), startOffset: int64() }),
    }),
  },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    ...error,
    responses: array({
      topicName: string({ mapKey: true }),
      topicId: uuid(),
      partitions: array({ partitionIndex: int32(), ...error }),
    }),
  },
})

export const deleteShareGroupOffsets = api({
  name: "DeleteShareGroupOffsets",
  key: 92,
  versions: "0",
  flexible: "0+",
  request: {
    groupId: string(),
    topics: array({ topicName: string() }),
  },
  response: {
    throttleTimeMs: int32({ default: 0 }),
    ...error,
    responses: array({ topicName: string(), topicId: uuid(), ...error }),
  },
})
