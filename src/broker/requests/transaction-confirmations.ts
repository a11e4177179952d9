/**
 * Asks transaction coordinators to confirm that partitions belong to a transaction, before the first records of the
 * transaction are stored there (KIP-890).
 *
 * For clients with transaction version 2, the coordinator adds the partitions to the transaction. For older clients,
 * which have added them themselves, it only checks this. Source: Kafka's AddPartitionsToTxnManager.
 */
import type { BrokerId } from "../../core/base/ids.js"
import { coordinatorPartition } from "../../core/base/coordinator-key.js"
import type { ProducerIdentity, TopicPartitions } from "../coordinator/transaction/transaction.js"
import { transactionStateTopic } from "../coordinator/transaction/transaction-coordinator.js"
import type { MetadataImage } from "../metadata/image.js"
import { BrokerPeers } from "../../core/net/broker-peers.js"
import { type ConnectPeer, type PeerAddress, PeerError } from "../../core/net/peer.js"
import { Errors, type ErrorCode } from "../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../core/protocol/message.js"
import { addPartitionsToTxn } from "../../core/protocol/messages/add-partitions-to-txn.js"

type Transaction = RequestOf<typeof addPartitionsToTxn>["transactions"][number]
type TopicResults = NonNullable<
  ResponseInputOf<typeof addPartitionsToTxn>["resultsByTransaction"]
>[number]["topicResults"]

export interface ConfirmationOptions {
  readonly nodeId: BrokerId
  readonly image: () => MetadataImage
  readonly connect: ConnectPeer
  readonly endpointOf: (brokerId: BrokerId) => PeerAddress | undefined
  /** Answers for transactional ids that this broker coordinates. */
  readonly confirmHere: (transaction: Transaction) => Promise<TopicResults>
}

/** What the version of the producer's request allows. */
export interface ProducerSupport {
  /** The coordinator adds the partitions to the transaction. Older clients have done it themselves. */
  readonly isAdding: boolean
  /** The client knows the error TRANSACTION_ABORTABLE. */
  readonly knowsAbortable: boolean
}

/** The producer waits for the response, and its own time limit is 30 seconds. */
const requestTimeoutMs = 10_000

export class TransactionConfirmations {
  readonly #peers: BrokerPeers

  constructor(private readonly options: ConfirmationOptions) {
    this.#peers = new BrokerPeers(options)
  }

  /** Returns a function that gives the error code of each partition. */
  async confirm(
    transactionalId: string,
    producer: ProducerIdentity,
    partitions: TopicPartitions,
    { isAdding, knowsAbortable }: ProducerSupport,
  ): Promise<(topic: string, partition: number) => ErrorCode> {
    const transaction: Transaction = {
      transactionalId,
      ...producer,
      verifyOnly: !isAdding,
      topics: partitions.map(({ topic, partitionIds }) => ({ name: topic, partitions: partitionIds })),
    }
    const producerError = (errorCode: number): ErrorCode => {
      // Producers do not handle PRODUCER_FENCED in the response to their records.
      if (errorCode === Errors.PRODUCER_FENCED) return Errors.INVALID_PRODUCER_EPOCH
      if (errorCode === Errors.TRANSACTION_ABORTABLE && !knowsAbortable) return Errors.INVALID_TXN_STATE
      return errorCode as ErrorCode
    }
    const results = await this.#request(transaction)
    if (typeof results === "number") return () => results
    const errors = new Map(
      results.flatMap(({ name, resultsByPartition }) =>
        resultsByPartition.map((each) => [`${each.partitionIndex}/${name}`, producerError(each.partitionErrorCode)]),
      ),
    )
    return (topic, partition) => errors.get(`${partition}/${topic}`) ?? Errors.COORDINATOR_NOT_AVAILABLE
  }

  async #request(transaction: Transaction): Promise<TopicResults | ErrorCode> {
    const { image, nodeId, confirmHere } = this.options
    const partitions = image().topics.get(transactionStateTopic)?.partitions ?? []
    const leader = partitions[coordinatorPartition(transaction.transactionalId, partitions.length)]?.leader ?? -1
    if (leader === nodeId) return confirmHere(transaction)
    const peer = this.#peers.of(leader)
    if (peer === undefined) return Errors.COORDINATOR_NOT_AVAILABLE
    try {
      const answer = await peer.request(addPartitionsToTxn, { transactions: [transaction] } as never, {
        timeoutMs: requestTimeoutMs,
      })
      const { errorCode, resultsByTransaction } = answer.response
      answer.release()
      return errorCode === Errors.NONE ? (resultsByTransaction[0]?.topicResults ?? []) : (errorCode as ErrorCode)
    } catch (error) {
      if (!(error instanceof PeerError)) throw error
      return Errors.COORDINATOR_NOT_AVAILABLE
    }
  }

  /** Ends the wait for brokers that no longer coordinate anything. They may be unreachable. */
  onMetadata(): void {
    const partitions = this.options.image().topics.get(transactionStateTopic)?.partitions ?? []
    this.#peers.keepOnly((brokerId) => partitions.some(({ leader }) => leader === brokerId))
  }

  stop(): void {
    this.#peers.close()
  }
}
