/**
 * DescribeLoad: returns the counters and offsets of one broker, for the charts of the console. Only Ottla has it.
 *
 * DescribeCluster tells a client whether it may send it.
 */
import { array, bool, float64, int32, int64, string, struct, uuid } from "../field.js"
import { api } from "../message.js"

export const describeLoad = api({
  name: "DescribeLoad",
  key: 20_006,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {
    includeAllTopics: bool(),
  },
  response: {
    // changes with each start of the broker
    incarnationId: uuid(),
    // the broker's monotonic clock when it read the counters
    nowMs: float64(),
    // all topics of the cluster; null: not requested
    allTopics: array({ name: string(), topicId: uuid(), isInternal: bool() }, { nullableVersions: "0+" }),
    // the topics that have a replica on this broker
    topics: array({
      name: string(),
      topicId: uuid(),
      // the time at which the counters were 0, by the same clock
      sinceMs: float64(),
      recordsIn: int64(),
      bytesIn: int64(),
      bytesOut: int64(),
      // acknowledged batches, and the sum of the times from their request to the acknowledgement
      writes: int64(),
      writeMs: float64(),
      ledPartitions: array({ index: int32(), startOffset: int64(), highWatermark: int64() }),
    }),
    // the groups that this broker coordinates
    groups: array({
      groupId: string(),
      topics: array({ name: string(), partitions: array({ index: int32(), committedOffset: int64() }) }),
    }),
    // false: the broker could not load some of its groups
    hasAllGroups: bool(),
    // null: the sender may not describe the cluster
    broker: struct(
      {
        // the leader of the metadata quorum; -1: unknown
        controllerId: int32(),
        // Produce requests by their duration, in the buckets of the metric ottla_request_duration_seconds
        produceCounts: array(int64()),
        produceMs: float64(),
        connections: int32(),
        // KIP-511
        software: array({ name: string(), connections: int32() }),
      },
      { nullableVersions: "0+" },
    ),
    // the jobs of share groups in the led partitions that a member or a call has used recently
    jobs: array(
      {
        groupId: string(),
        topic: string(),
        ready: int64(),
        delayed: int64(),
        running: int64(),
        // a part of `delayed`
        retrying: int64({ taggedVersions: "0+", tag: 0, default: 0 }),
      },
      { taggedVersions: "0+", tag: 0 },
    ),
  },
})
