/**
 * DescribeProducers: returns the idempotent producers that a partition knows.
 *
 * Behaviour: each replica responds from its own log. Source: KIP-664; Kafka's ReplicaManager.
 */
import { isValidTopicName } from "../../../core/base/ids.js"
import { invalidTopicName } from "../../controller/rules/topics.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import { describeProducers } from "../../../core/protocol/messages/describe-producers.js"
import { accessOf } from "../access/access.js"
import { refusals } from "../access/refusals.js"
import { handler } from "../services.js"

export const describeProducersHandler = handler(describeProducers, (services, request, context) => {
  const access = accessOf(services, context)
  return {
    topics: request.topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => {
        const failed = (errorCode: ErrorCode) => ({ partitionIndex, errorCode, activeProducers: [] })
        if (!isValidTopicName(name))
          return { ...failed(Errors.INVALID_TOPIC_EXCEPTION), errorMessage: invalidTopicName(name) }
        if (!access.may("read", "topic", name)) return { partitionIndex, ...refusals.topic, activeProducers: [] }
        const topic = services.image().topics.get(name)
        if (topic === undefined)
          return {
            ...failed(Errors.UNKNOWN_TOPIC_OR_PARTITION),
            errorMessage: "This server does not host this topic-partition.",
          }
        const partition = services.replicas.partition(name, partitionIndex)
        if (partition === undefined) return failed(services.replicas.absenceOf(topic, partitionIndex).errorCode)
        const refused = partition.checkReplica(-1)
        if (refused !== Errors.NONE) return failed(refused)
        const activeProducers = [...partition.log.producers.entries()].map((producer) => ({
          producerId: producer.producerId,
          producerEpoch: producer.producerEpoch,
          lastSequence: producer.batches.at(-1)?.lastSequence ?? -1,
          lastTimestamp: producer.lastTimestamp,
          coordinatorEpoch: producer.coordinatorEpoch,
          currentTxnStartOffset: producer.currentTxnFirstOffset,
        }))
        return { partitionIndex, errorCode: Errors.NONE, activeProducers }
      }),
    })),
  }
})
