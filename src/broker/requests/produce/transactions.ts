/** Makes sure that the records of a transaction go only to partitions that its coordinator knows (KIP-890). */
import {
  batchBaseSequence,
  batchProducerEpoch,
  batchProducerId,
  isTransactionalBatch,
} from "../../../core/protocol/batch-header.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import { hasSequence } from "../../../core/protocol/sequences.js"
import type { ProducerIdentity } from "../../coordinator/transaction/transaction.js"
import type { Partition } from "../../replication/partition.js"
import type { Confirmation } from "../../replication/partition-transactions.js"
import { accessOf } from "../access/access.js"
import type { Services } from "../services.js"
import type { Failure, ProduceContext, ProduceRequest } from "./answers.js"
import { topicOf } from "./destination.js"

/** From this version on, producers do not add partitions to a transaction by themselves. */
const addsPartitionsSince = 12
/** From this version on, clients know the error TRANSACTION_ABORTABLE. */
const abortableSince = 11

/**
 * Adds a confirmation to `waiting` for each partition that gets its first records of the transaction. Resolves when
 * the coordinator has answered. Undefined: there is no such partition.
 */
export function confirmPartitions(
  services: Services,
  request: ProduceRequest,
  context: ProduceContext,
  waiting: Map<Partition, Confirmation>,
): Promise<void> | undefined {
  const producer = beginConfirmations(services, request, context, waiting)
  return producer && askCoordinator(services, request, context, producer, waiting)
}

/** Returns the producer of the added confirmations. */
function beginConfirmations(
  services: Services,
  { topicData }: ProduceRequest,
  context: ProduceContext,
  waiting: Map<Partition, Confirmation>,
): ProducerIdentity | undefined {
  let producer: ProducerIdentity | undefined
  const access = accessOf(services, context)
  for (const data of topicData) {
    const topic = topicOf(services.image(), data, context.version)
    if (topic === undefined || !access.allows("write", "topic", topic.name)) continue
    for (const { index, records } of data.partitionData) {
      const partition = services.replicas.partition(topic.name, index)
      if (partition?.servesAsLeader !== true || !hasSequence(records)) continue
      if (!isTransactionalBatch(records) || !partition.transactions.needsConfirmation(producerOf(records))) continue
      producer ??= producerOf(records)
      waiting.set(partition, partition.transactions.beginConfirmation(producer))
    }
  }
  return producer
}

/** Asks the transaction's coordinator about the partitions, and stores its answers in their confirmations. */
async function askCoordinator(
  services: Services,
  request: ProduceRequest,
  context: ProduceContext,
  producer: ProducerIdentity,
  waiting: ReadonlyMap<Partition, Confirmation>,
): Promise<void> {
  const partitions = [...waiting.keys()].map(({ topic, partition }) => ({ topic, partitionIds: [partition] }))
  const isAdding = context.version >= addsPartitionsSince
  const errorOf = await services.transactionConfirmations.confirm(request.transactionalId!, producer, partitions, {
    isAdding,
    knowsAbortable: context.version >= abortableSince,
  })
  for (const [{ topic, partition }, confirmation] of waiting) {
    const errorCode = confirmationError(errorOf(topic, partition), isAdding)
    // Only this error makes producers look for a newer leader.
    const looksElsewhere = errorCode === Errors.NOT_ENOUGH_REPLICAS && services.outdatedMetadata.isInDoubt
    confirmation.errorCode = looksElsewhere ? Errors.NOT_LEADER_OR_FOLLOWER : errorCode
  }
}

const producerOf = (batch: Buffer): ProducerIdentity => ({
  producerId: batchProducerId(batch),
  producerEpoch: batchProducerEpoch(batch),
})

/** Errors of coordinators that producers do not know get one after which they send the records again. */
function confirmationError(errorCode: ErrorCode, isAdding: boolean): ErrorCode {
  switch (errorCode) {
    case Errors.CONCURRENT_TRANSACTIONS:
      return isAdding ? errorCode : Errors.NOT_ENOUGH_REPLICAS
    case Errors.COORDINATOR_LOAD_IN_PROGRESS:
    case Errors.COORDINATOR_NOT_AVAILABLE:
    case Errors.NOT_COORDINATOR:
      return Errors.NOT_ENOUGH_REPLICAS
    default:
      return errorCode
  }
}

/** Why records cannot be appended as part of their transaction. */
export function transactionFailure(
  transactionalId: string | null,
  { transactions, log }: Partition,
  batch: Buffer,
  confirmation: Confirmation | undefined,
  version: number,
): Failure | undefined {
  const isAdding = version >= addsPartitionsSince
  if (transactionalId === null)
    return {
      errorCode: Errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
      errorMessage: "Records of a transaction need a transactional id.",
    }
  const producer = producerOf(batch)
  const errorCode = confirmationError(transactions.check(producer, confirmation), isAdding)
  if (errorCode === Errors.INVALID_TXN_STATE)
    return { errorCode, errorMessage: "The transaction does not include this partition." }
  if (errorCode !== Errors.NONE) return { errorCode, errorMessage: null }
  // These clients begin each transaction with sequence number 0.
  if (isAdding && batchBaseSequence(batch) !== 0 && log.producers.get(producer.producerId) === undefined)
    return {
      errorCode: Errors.OUT_OF_ORDER_SEQUENCE_NUMBER,
      errorMessage: "The first records of the transaction are missing in this partition.",
    }
  return undefined
}
