/**
 * The rules of a transaction: decides what a request changes in the state of one transactional id.
 *
 * Each function is given the current state and returns the next one, or an error. `transaction-shard.ts` writes the
 * result to the log. Clients with transaction version 2 get a new epoch with the end of each transaction, so that a
 * late record or marker of the previous transaction is recognised (KIP-890).
 * Source: Kafka's TransactionCoordinator, TransactionMetadata; KIP-98, 360, 890.
 */
import { invariant } from "../../../core/base/assert.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { ProducerIdentity } from "../../replication/partition-transactions.js"
import type { TransactionValue } from "./transaction-records.js"

/** Names as in ListTransactions. The index is the status in the log. */
export const statusNames = [
  "Empty",
  "Ongoing",
  "PrepareCommit",
  "PrepareAbort",
  "CompleteCommit",
  "CompleteAbort",
  "Dead",
  "PrepareEpochFence",
] as const

export const statuses = {
  empty: 0,
  ongoing: 1,
  prepareCommit: 2,
  prepareAbort: 3,
  completeCommit: 4,
  completeAbort: 5,
} as const

export type { ProducerIdentity }

export interface Transaction extends TransactionValue {
  /**
   * Epoch before the last one that the producer requested by itself (KIP-360). It is not in the log, so after a new
   * leader a repeated request gets PRODUCER_FENCED, as in Kafka.
   */
  readonly lastProducerEpoch?: number
}

export type TopicPartitions = TransactionValue["transactionPartitions"] & object

/** What a decision needs from outside. */
export interface Occasion {
  readonly nowMs: number
  /** An unused producer id, if the last decision returned `needsProducerId`. */
  readonly newProducerId: number | undefined
}

/** The decision needs a new producer id and has to be repeated with it. */
export const needsProducerId = "needs a producer id"

/** The next state; or an error, where NONE means that nothing changes. */
export type Decision = Transaction | ErrorCode | typeof needsProducerId

const epochMax = 32_767
/** No client gets the largest epoch, so that the coordinator can always fence a producer. */
const isExhausted = (epoch: number): boolean => epoch >= epochMax - 1

/**
 * The markers of the transaction are not written everywhere yet. The response to EndTxn may have given a new id and
 * epoch to the producer, which the state has only afterwards. So every request has to wait before its producer is
 * checked.
 */
export const isEnding = ({ transactionStatus: status }: TransactionValue): boolean =>
  status === statuses.prepareCommit || status === statuses.prepareAbort

const isSame = (a: ProducerIdentity, b: ProducerIdentity): boolean =>
  a.producerId === b.producerId && a.producerEpoch === b.producerEpoch

/** The changes that every transition has. */
function changed(
  current: Transaction,
  transactionStatus: number,
  { nowMs }: Occasion,
  changes: Partial<Transaction>,
): Transaction {
  const next = {
    ...current,
    previousProducerId: current.producerId,
    transactionStatus,
    transactionLastUpdateTimestampMs: nowMs,
    ...changes,
  }
  checkTransition(current, next)
  return next
}

function checkTransition(current: Transaction, next: Transaction): void {
  const [from, to] = [current.transactionStatus, next.transactionStatus]
  const { ongoing, prepareCommit, prepareAbort, completeCommit, completeAbort } = statuses
  const hasSameId = next.producerId === current.producerId
  invariant((from === prepareCommit) === (to === completeCommit), "a decision to commit is final")
  invariant((from === prepareAbort) === (to === completeAbort), "a decision to abort is final")
  invariant(to !== prepareCommit || from === ongoing, "only an open transaction can be committed")
  invariant(from !== ongoing || to === ongoing || isEnding(next), "an open transaction must end with markers")
  invariant(from !== ongoing || hasSameId, "markers must have the producer id of their transaction")
  invariant(!hasSameId || next.producerEpoch >= current.producerEpoch, "a fenced producer must stay fenced")
}

/**
 * InitProducerId: gives the transactional id to this producer, and fences all earlier ones. An open transaction is
 * aborted first: the result is then in status PrepareAbort, and the producer has to repeat the request.
 *
 * `expected`: the producer continues with its id and epoch after an error (KIP-360). `transactionVersion`: of the
 * cluster.
 */
export function initProducer(
  current: Transaction | undefined,
  timeoutMs: number,
  expected: ProducerIdentity | undefined,
  transactionVersion: number,
  occasion: Occasion,
): Decision {
  const { nowMs, newProducerId } = occasion
  const fresh = {
    producerEpoch: 0,
    transactionTimeoutMs: timeoutMs,
    transactionPartitions: null,
    transactionStartTimestampMs: -1,
  }
  if (current === undefined) {
    if (newProducerId === undefined) return needsProducerId
    return {
      ...fresh,
      producerId: newProducerId,
      previousProducerId: newProducerId,
      nextProducerId: -1,
      nextProducerEpoch: -1,
      transactionStatus: statuses.empty,
      transactionLastUpdateTimestampMs: nowMs,
      clientTransactionVersion: 0,
    }
  }
  if (isEnding(current)) return Errors.CONCURRENT_TRANSACTIONS
  const isKnown =
    expected === undefined ||
    expected.producerId === current.producerId ||
    (expected.producerId === current.previousProducerId && isExhausted(expected.producerEpoch))
  if (!isKnown) return Errors.PRODUCER_FENCED
  if (current.transactionStatus === statuses.ongoing) return abortByCoordinator(current, transactionVersion, occasion)
  const { producerEpoch, lastProducerEpoch = -1 } = current
  if (isExhausted(producerEpoch) && (expected === undefined || expected.producerEpoch === producerEpoch)) {
    if (newProducerId === undefined) return needsProducerId
    return changed(current, statuses.empty, occasion, {
      ...fresh,
      producerId: newProducerId,
      lastProducerEpoch: expected === undefined ? -1 : producerEpoch,
    })
  }
  if (expected === undefined || expected.producerEpoch === producerEpoch)
    return changed(current, statuses.empty, occasion, {
      ...fresh,
      producerEpoch: producerEpoch + 1,
      lastProducerEpoch: expected === undefined ? -1 : producerEpoch,
    })
  // The response to the same request was lost.
  if (expected.producerEpoch === lastProducerEpoch)
    return changed(current, statuses.empty, occasion, { ...fresh, producerEpoch })
  return Errors.PRODUCER_FENCED
}

/** Adds partitions before their first record. The first ones begin a transaction. */
export function addPartitions(
  current: Transaction | undefined,
  producer: ProducerIdentity,
  added: TopicPartitions,
  clientTransactionVersion: number,
  occasion: Occasion,
): Decision {
  if (current === undefined) return Errors.INVALID_PRODUCER_ID_MAPPING
  if (isEnding(current)) return Errors.CONCURRENT_TRANSACTIONS
  if (current.producerId !== producer.producerId) return Errors.INVALID_PRODUCER_ID_MAPPING
  if (current.producerEpoch !== producer.producerEpoch) return Errors.PRODUCER_FENCED
  const isOngoing = current.transactionStatus === statuses.ongoing
  const partitions = isOngoing ? (current.transactionPartitions ?? []) : []
  const missing = missingFrom(partitions, added)
  if (isOngoing && missing.length === 0) return Errors.NONE
  return changed(current, statuses.ongoing, occasion, {
    transactionPartitions: merged(partitions, missing),
    transactionStartTimestampMs: isOngoing ? current.transactionStartTimestampMs : occasion.nowMs,
    clientTransactionVersion,
  })
}

/** Returns the partitions of `wanted` that are not in `partitions`. */
function missingFrom(partitions: TopicPartitions, wanted: TopicPartitions): TopicPartitions {
  const known = new Map(partitions.map(({ topic, partitionIds }) => [topic, new Set(partitionIds)]))
  return wanted.flatMap(({ topic, partitionIds }) => {
    const own = known.get(topic)
    const missing = own === undefined ? partitionIds : partitionIds.filter((partition) => !own.has(partition))
    return missing.length === 0 ? [] : { topic, partitionIds: missing }
  })
}

function merged(partitions: TopicPartitions, added: TopicPartitions): TopicPartitions {
  const topics = new Map(partitions.map(({ topic, partitionIds }) => [topic, partitionIds]))
  for (const { topic, partitionIds } of added)
    topics.set(topic, [...new Set([...(topics.get(topic) ?? []), ...partitionIds])])
  return [...topics].map(([topic, partitionIds]) => ({ topic, partitionIds }))
}

/** Whether a leader may append records of this producer: NONE, an error for all partitions, or the missing ones. */
export function verifyPartitions(
  current: Transaction | undefined,
  producer: ProducerIdentity,
  wanted: TopicPartitions,
): ErrorCode | TopicPartitions {
  if (current === undefined || current.producerId !== producer.producerId) return Errors.INVALID_PRODUCER_ID_MAPPING
  if (current.producerEpoch !== producer.producerEpoch) return Errors.PRODUCER_FENCED
  if (isEnding(current)) return Errors.CONCURRENT_TRANSACTIONS
  const partitions = current.transactionStatus === statuses.ongoing ? (current.transactionPartitions ?? []) : []
  const missing = missingFrom(partitions, wanted)
  return missing.length === 0 ? Errors.NONE : missing
}

/**
 * EndTxn: decides the result of a transaction. The result is in status PrepareCommit or PrepareAbort, until all
 * partitions have a marker.
 */
export function endTransaction(
  current: Transaction | undefined,
  producer: ProducerIdentity,
  isCommit: boolean,
  clientTransactionVersion: number,
  occasion: Occasion,
): Decision {
  if (current === undefined) return Errors.INVALID_PRODUCER_ID_MAPPING
  return clientTransactionVersion >= 2
    ? endWithNewEpoch(current, producer, isCommit, clientTransactionVersion, occasion)
    : endInSameEpoch(current, producer, isCommit, occasion)
}

function endInSameEpoch(
  current: Transaction,
  producer: ProducerIdentity,
  isCommit: boolean,
  occasion: Occasion,
): Decision {
  if (current.producerId !== producer.producerId) return Errors.INVALID_PRODUCER_ID_MAPPING
  if (current.producerEpoch !== producer.producerEpoch) return Errors.PRODUCER_FENCED
  if (isEnding(current)) return Errors.CONCURRENT_TRANSACTIONS
  if (current.transactionStatus === statuses.ongoing) return prepared(current, isCommit, 0, occasion)
  return repeatedEnd(current, isCommit)
}

/** The transaction has ended before: the same result again is not an error. */
const repeatedEnd = ({ transactionStatus: status }: Transaction, isCommit: boolean): ErrorCode =>
  status === (isCommit ? statuses.completeCommit : statuses.completeAbort) ? Errors.NONE : Errors.INVALID_TXN_STATE

/**
 * With transaction version 2, a repeated request has the epoch before the current one. The current epoch means the next
 * transaction: aborting it is allowed even if it has no partitions, because the client does not know whether its first
 * record has arrived.
 */
function endWithNewEpoch(
  current: Transaction,
  producer: ProducerIdentity,
  isCommit: boolean,
  clientTransactionVersion: number,
  occasion: Occasion,
): Decision {
  if (isEnding(current)) return Errors.CONCURRENT_TRANSACTIONS
  const hasNewId =
    current.previousProducerId === producer.producerId &&
    producer.producerEpoch === epochMax - 1 &&
    current.producerEpoch === 0
  if (current.producerId !== producer.producerId && !hasNewId) return Errors.INVALID_PRODUCER_ID_MAPPING
  const isRepeated = hasNewId || current.producerEpoch === producer.producerEpoch + 1
  const status = current.transactionStatus
  const hasEnded = status === statuses.completeCommit || status === statuses.completeAbort
  // Only the coordinator can have aborted a transaction that its producer commits. Kafka Streams can continue after
  // this error, but not after INVALID_TXN_STATE.
  if (isRepeated && isCommit && status === statuses.completeAbort) return Errors.PRODUCER_FENCED
  if (hasEnded && isRepeated) return repeatedEnd(current, isCommit)
  if (!isSame(current, producer)) return Errors.PRODUCER_FENCED
  if (status !== statuses.ongoing && isCommit) return Errors.INVALID_TXN_STATE
  return prepared(current, isCommit, clientTransactionVersion, occasion)
}

function prepared(current: Transaction, isCommit: boolean, transactionVersion: number, occasion: Occasion): Decision {
  const { newProducerId, nowMs } = occasion
  const status = isCommit ? statuses.prepareCommit : statuses.prepareAbort
  const isOngoing = current.transactionStatus === statuses.ongoing
  const common = {
    transactionPartitions: isOngoing ? current.transactionPartitions : [],
    transactionStartTimestampMs: isOngoing ? current.transactionStartTimestampMs : nowMs,
    clientTransactionVersion: transactionVersion,
    nextProducerId: -1,
  }
  if (transactionVersion < 2) return changed(current, status, occasion, common)
  const needsNewId = isExhausted(current.producerEpoch)
  if (needsNewId && newProducerId === undefined) return needsProducerId
  return changed(current, status, occasion, {
    producerEpoch: Math.min(current.producerEpoch + 1, epochMax),
    lastProducerEpoch: current.producerEpoch,
    ...common,
    nextProducerId: needsNewId ? newProducerId! : -1,
  })
}

/** Aborts an open transaction that has exceeded its time, or whose producer is replaced. Its producer is fenced. */
export function abortByCoordinator(current: Transaction, transactionVersion: number, occasion: Occasion): Decision {
  invariant(current.transactionStatus === statuses.ongoing, "the coordinator aborts only open transactions")
  // With transaction version 2, the end of a transaction has a new epoch anyway.
  if (transactionVersion >= 2) return prepared(current, false, transactionVersion, occasion)
  const fenced = { ...current, producerEpoch: Math.min(current.producerEpoch + 1, epochMax), lastProducerEpoch: -1 }
  return prepared(fenced, false, 0, occasion)
}

/** All partitions have their marker. */
export function completed(current: Transaction, occasion: Occasion): Transaction {
  const isCommit = current.transactionStatus === statuses.prepareCommit
  const next = current.nextProducerId === -1 ? {} : { producerId: current.nextProducerId, producerEpoch: 0 }
  return changed(current, isCommit ? statuses.completeCommit : statuses.completeAbort, occasion, {
    ...next,
    nextProducerId: -1,
    transactionPartitions: [],
  })
}
