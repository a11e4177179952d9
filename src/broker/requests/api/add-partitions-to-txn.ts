/**
 * AddPartitionsToTxn: adds partitions to a transaction, or only checks that they belong to it.
 *
 * Behaviour: clients add partitions before their first record there. Leaders of partitions add or check them with it.
 *            If one partition of a client's request does not exist or is internal, none is added. While the previous
 *            transaction ends, the response waits for a short time.
 * Versions: v4+ has several transactions, and is for brokers (KIP-890).
 */
import type { TopicPartitions } from "../../coordinator/transaction/transaction.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../../core/protocol/message.js"
import { addPartitionsToTxn } from "../../../core/protocol/messages/add-partitions-to-txn.js"
import { accessOf } from "../access/access.js"
import { isInternalTopic } from "../internal-topics.js"
import { handler, type Services } from "../services.js"

type Transaction = RequestOf<typeof addPartitionsToTxn>["transactions"][number]
type Topic = Transaction["topics"][number]
type TopicResults = NonNullable<
  ResponseInputOf<typeof addPartitionsToTxn>["resultsByTransaction"]
>[number]["topicResults"]

/** From this version on, only brokers send the request. */
const brokersSince = 4

export const addPartitionsToTxnHandler = handler(addPartitionsToTxn, async (services, request, context) => {
  const { version } = context
  const access = accessOf(services, context)
  if (version >= brokersSince) {
    const resultsByTransaction = await Promise.all(
      request.transactions.map(async (transaction) => ({
        transactionalId: transaction.transactionalId,
        topicResults: await addOrVerify(services, transaction, version),
      })),
    )
    return { throttleTimeMs: 0, errorCode: Errors.NONE, resultsByTransaction, resultsByTopicV3AndBelow: [] }
  }
  const transaction: Transaction = {
    transactionalId: request.v3AndBelowTransactionalId,
    producerId: request.v3AndBelowProducerId,
    producerEpoch: request.v3AndBelowProducerEpoch,
    verifyOnly: false,
    topics: request.v3AndBelowTopics,
  }
  const resultsByTopicV3AndBelow = await addOrVerify(
    services,
    transaction,
    version,
    (topic) => !isInternalTopic(topic) && access.may("write", "topic", topic),
  )
  return { throttleTimeMs: 0, errorCode: Errors.NONE, resultsByTransaction: [], resultsByTopicV3AndBelow }
})

/** Clients send version 3 or lower. The others come from leaders, for clients with transaction version 2. */
export async function addOrVerify(
  services: Pick<Services, "image" | "transactions">,
  { transactionalId, producerId, producerEpoch, verifyOnly, topics }: Transaction,
  version: number,
  mayAdd: (topic: string) => boolean = () => true,
): Promise<TopicResults> {
  if (transactionalId === "") return results(topics, () => Errors.INVALID_REQUEST)
  const { image, transactions } = services
  const forbidden = new Set(topics.map(({ name }) => name).filter((name) => !mayAdd(name)))
  const refusal = (topic: string, partition: number): ErrorCode => {
    if (forbidden.has(topic)) return Errors.TOPIC_AUTHORIZATION_FAILED
    const exists = image().topics.get(topic)?.partitions[partition] !== undefined
    return exists ? Errors.NONE : Errors.UNKNOWN_TOPIC_OR_PARTITION
  }
  if (topics.some(({ name, partitions }) => partitions.some((each) => refusal(name, each) !== Errors.NONE)))
    return results(topics, (topic, partition) => {
      const error = refusal(topic, partition)
      return error === Errors.NONE ? Errors.OPERATION_NOT_ATTEMPTED : error
    })
  const producer = { producerId, producerEpoch }
  const wanted: TopicPartitions = topics.map(({ name, partitions }) => ({ topic: name, partitionIds: partitions }))
  if (verifyOnly) {
    const missing = await transactions.verifyPartitions(transactionalId, producer, wanted)
    if (typeof missing === "number") return results(topics, () => missing)
    const absent = version >= 5 ? Errors.TRANSACTION_ABORTABLE : Errors.INVALID_TXN_STATE
    return results(topics, (topic, partition) =>
      missing.some((each) => each.topic === topic && each.partitionIds.includes(partition)) ? absent : Errors.NONE,
    )
  }
  const errorCode = await transactions.addPartitions(transactionalId, producer, wanted, version >= brokersSince ? 2 : 0)
  return results(topics, () => fencedAs(errorCode, version >= 2))
}

const results = (topics: readonly Topic[], errorOf: (topic: string, partition: number) => ErrorCode): TopicResults =>
  topics.map(({ name, partitions }) => ({
    name,
    resultsByPartition: partitions.map((partitionIndex) => ({
      partitionIndex,
      partitionErrorCode: errorOf(name, partitionIndex),
    })),
  }))

/** Older clients know only INVALID_PRODUCER_EPOCH (KIP-588). */
export const fencedAs = (errorCode: ErrorCode, knowsProducerFenced: boolean): ErrorCode =>
  errorCode === Errors.PRODUCER_FENCED && !knowsProducerFenced ? Errors.INVALID_PRODUCER_EPOCH : errorCode
