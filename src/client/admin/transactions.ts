/** Admin requests that list, describe and abort transactions (KIP-664). */
import { Errors } from "../../core/protocol/errors.js"
import { describeTransactions as describeTransactionsApi } from "../../core/protocol/messages/describe-transactions.js"
import { initProducerId } from "../../core/protocol/messages/init-producer-id.js"
import { listTransactions as listTransactionsApi } from "../../core/protocol/messages/list-transactions.js"
import { writeTxnMarkers } from "../../core/protocol/messages/write-txn-markers.js"
import {
  type CallOptions,
  matched,
  nameOf,
  outcome,
  type Result,
  results,
  type Routing,
  type TopicPartition,
} from "../cluster/routing.js"

export interface TransactionalId {
  readonly transactionalId: string
}

export interface ListedTransaction extends TransactionalId {
  /** Ongoing, PrepareCommit, PrepareAbort, CompleteCommit, CompleteAbort or Empty. */
  readonly state: string
  readonly producerId: bigint
  readonly coordinator: number
}

export interface TransactionDescription {
  readonly state: string
  readonly producerId: bigint
  readonly producerEpoch: number
  readonly coordinator: number
  readonly timeoutMs: number
  /** Undefined: no transaction has begun. */
  readonly startedMs: number | undefined
  readonly partitions: readonly TopicPartition[]
}

/**
 * Lists the transactional ids of all brokers. Throws if one of the brokers refuses the request or does not respond,
 * because the list would be incomplete.
 */
export async function listTransactions(
  routing: Routing,
  {
    states = [],
    longerThanMs = -1,
    pattern = null,
    ...options
  }: CallOptions & {
    readonly states?: readonly string[]
    /** Only transactions that have been open for longer. */
    readonly longerThanMs?: number
    /** A regular expression that the whole transactional id matches. Needs Kafka 4.1. */
    readonly pattern?: string | null
  } = {},
): Promise<ListedTransaction[]> {
  const call = routing.begin(options, "states", "longerThanMs", "pattern")
  const brokers = (await routing.runningBrokers(call)).map((broker) => ({ broker }))
  const outcomes = await routing.byBroker(brokers, call, async (nodeId, items) => {
    const request = {
      stateFilters: [...states],
      producerIdFilters: [],
      durationFilter: longerThanMs,
      transactionalIdPattern: pattern,
    }
    const answer = await routing.node(nodeId, listTransactionsApi, request, call)
    const transactions = answer.transactionStates.map(({ transactionalId, transactionState, producerId }) => ({
      transactionalId,
      state: transactionState,
      producerId: BigInt(producerId),
      coordinator: nodeId,
    }))
    return items.map(() => outcome(answer.errorCode, `the transactions of broker ${nodeId}`, transactions))
  })
  const found = new Map<string, ListedTransaction>()
  for (const { error, value } of outcomes) {
    if (error !== undefined) throw error
    for (const transaction of value) found.set(transaction.transactionalId, transaction)
  }
  return [...found.values()].sort((a, b) => (a.transactionalId < b.transactionalId ? -1 : 1))
}

const itemsOf = (transactionalIds: readonly string[]): TransactionalId[] =>
  transactionalIds.map((transactionalId) => ({ transactionalId }))

export async function describeTransactions(
  routing: Routing,
  transactionalIds: readonly string[],
  options: CallOptions = {},
): Promise<Result<TransactionalId, TransactionDescription>[]> {
  const items = itemsOf(transactionalIds)
  const outcomes = await routing.byTransactionCoordinator(
    items,
    routing.begin(options),
    async (nodeId, batch, call) => {
      const request = { transactionalIds: batch.map(({ transactionalId }) => transactionalId) }
      const answer = await routing.node(nodeId, describeTransactionsApi, request, call)
      return matched(
        batch,
        ({ transactionalId }) => transactionalId,
        answer.transactionStates.map((each) => [each.transactionalId, each] as const),
        (each, { transactionalId }) =>
          outcome(each.errorCode, `transactional id ${transactionalId}`, {
            state: each.transactionState,
            producerId: BigInt(each.producerId),
            producerEpoch: each.producerEpoch,
            coordinator: nodeId,
            timeoutMs: each.transactionTimeoutMs,
            startedMs: each.transactionStartTimeMs < 0 ? undefined : each.transactionStartTimeMs,
            partitions: each.topics.flatMap(({ topic, partitions }) =>
              partitions.map((partition) => ({ topic, partition })),
            ),
          }),
      )
    },
  )
  return results(items, outcomes)
}

/** Apache Kafka's coordinator also waits for its replicas at most for this time. */
const fencedTimeoutMs = 60_000

/**
 * Aborts the open transactions of these transactional ids, and fences their producers: they must be created again.
 *
 * Like a new producer, this gives the transactional id a new epoch.
 */
export async function fenceProducers(
  routing: Routing,
  transactionalIds: readonly string[],
  options: CallOptions = {},
): Promise<Result<TransactionalId>[]> {
  const items = itemsOf(transactionalIds)
  const outcomes = await routing.byTransactionCoordinator(items, routing.begin(options), (nodeId, batch, call) =>
    Promise.all(
      batch.map(async ({ transactionalId }) => {
        const request = { transactionalId, transactionTimeoutMs: fencedTimeoutMs }
        const { errorCode } = await routing.node(nodeId, initProducerId, request, call)
        return outcome(errorCode, `transactional id ${transactionalId}`, {})
      }),
    ),
  )
  return results(items, outcomes)
}

/** An open transaction in a partition that no coordinator will end. */
export interface HangingTransaction extends TopicPartition {
  readonly producerId: bigint
  readonly producerEpoch: number
  /** -1: no transaction of the producer has ended in this partition. */
  readonly coordinatorEpoch: number
}

/**
 * Ends transactions in single partitions without their coordinators. Only for transactions that hang: if the
 * coordinator commits the transaction later, the records of these partitions are missing in it.
 */
export async function abortHangingTransactions(
  routing: Routing,
  transactions: readonly HangingTransaction[],
  options: CallOptions = {},
): Promise<Result<TopicPartition>[]> {
  const outcomes = await routing.byLeader(transactions, routing.begin(options), (nodeId, items, call) =>
    Promise.all(
      items.map(async ({ topic, partition, producerId, producerEpoch, coordinatorEpoch }) => {
        const marker = {
          producerId: Number(producerId),
          producerEpoch,
          transactionResult: false,
          topics: [{ name: topic, partitionIndexes: [partition] }],
          coordinatorEpoch: Math.max(0, coordinatorEpoch),
        }
        const { markers } = await routing.node(nodeId, writeTxnMarkers, { markers: [marker] }, call)
        const errorCode = markers[0]?.topics[0]?.partitions[0]?.errorCode ?? Errors.UNKNOWN_SERVER_ERROR
        return outcome(errorCode, `partition ${nameOf({ topic, partition })}`, {})
      }),
    ),
  )
  return results(
    transactions.map(({ topic, partition }) => ({ topic, partition })),
    outcomes,
  )
}
