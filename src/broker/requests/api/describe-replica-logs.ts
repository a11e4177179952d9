/**
 * DescribeReplicaLogs: returns the end offsets of this broker's replicas, whether or not it leads them. An API of
 * Ottla.
 *
 * Behaviour: every broker responds for itself. A missing or unusable log has an error.
 */
import { Errors } from "../../../core/protocol/errors.js"
import { describeReplicaLogs } from "../../../core/protocol/messages/describe-replica-logs.js"
import { handler } from "../services.js"

export const describeReplicaLogsHandler = handler(describeReplicaLogs, ({ replicas, backup }, { topics }) => ({
  hasStore: backup !== undefined,
  topics: topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map((partitionIndex) => {
      const log = replicas.partition(name, partitionIndex)?.log
      const errorCode =
        log === undefined
          ? Errors.UNKNOWN_TOPIC_OR_PARTITION
          : log.offlineReason === undefined
            ? Errors.NONE
            : Errors.KAFKA_STORAGE_ERROR
      return log === undefined || errorCode !== Errors.NONE
        ? { partitionIndex, errorCode, lastEpoch: -1, endOffset: -1 }
        : {
            partitionIndex,
            errorCode,
            lastEpoch: log.latestEpoch,
            endOffset: log.logEndOffset,
            wasInSync: !log.neverInSync,
          }
    }),
  })),
}))
