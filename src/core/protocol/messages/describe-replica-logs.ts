/**
 * DescribeReplicaLogs: returns the ends of the logs of this broker's replicas, also of those that it does not lead.
 * Only Ottla has it.
 *
 * `ottla cluster recover` uses it to compare the replicas of partitions without a leader.
 */
import { array, bool, int16, int32, int64, string } from "../field.js"
import { api } from "../message.js"

export const describeReplicaLogs = api({
  name: "DescribeReplicaLogs",
  key: 20_003,
  versions: "0",
  flexible: "0+",
  unlisted: true,
  request: {
    topics: array({
      name: string(),
      partitions: array(int32()),
    }),
  },
  response: {
    topics: array({
      name: string(),
      partitions: array({
        partitionIndex: int32(),
        // KAFKA_STORAGE_ERROR: the log directory has failed; UNKNOWN_TOPIC_OR_PARTITION: there is no log
        errorCode: int16(),
        // leader epoch of the last record; -1: the log is empty
        lastEpoch: int32(),
        endOffset: int64(),
        // true: if this log is empty, the partition was never used, as far as this replica knows; false: the log was
        // created on a new disk and may lack all records, or the broker's version does not report this
        wasInSync: bool({ taggedVersions: "0+", tag: 10_000, default: false }),
      }),
    }),
    hasStore: bool({ taggedVersions: "0+", tag: 10_000, default: false }),
  },
})
