/**
 * Decides which transactional batches a partition accepts, and writes the markers at the end of transactions.
 *
 * The first batch of a transaction needs a confirmation of the transaction's coordinator that the partition belongs to
 * it. Otherwise a batch that arrives late could open a transaction that nothing ends. A confirmation is void if a
 * marker of the producer is written before the batch. Source: KIP-890, Kafka's VerificationStateEntry.
 */
import { Errors, type ErrorCode } from "../../core/protocol/errors.js"
import {
  buildBatch,
  controlRecordKey,
  controlRecordTypes,
  endTransactionMarkerValue,
} from "../../core/protocol/record-batch.js"
import type { AppendResult } from "../storage/log/log.js"
import type { TransactionMarker } from "../storage/producers/producer-state.js"
import type { Partition } from "./partition.js"

export interface ProducerIdentity {
  readonly producerId: number
  readonly producerEpoch: number
}

/** A request to the coordinator that is in progress, or has succeeded. */
export interface Confirmation extends ProducerIdentity {
  /** Other leaders may have written markers since then. */
  readonly leaderEpoch: number
  errorCode: ErrorCode
}

export class PartitionTransactions {
  /** The newest confirmation of each producer that has no open transaction here. */
  readonly #confirmations = new Map<number, Confirmation>()

  constructor(private readonly partition: Partition) {}

  /** Whether the coordinator must confirm the next records of the producer. */
  needsConfirmation({ producerId, producerEpoch }: ProducerIdentity): boolean {
    const entry = this.partition.log.producers.get(producerId)
    return entry === undefined || entry.currentTxnFirstOffset < 0 || entry.producerEpoch !== producerEpoch
  }

  /** The caller asks the coordinator, and sets `errorCode` to its answer. */
  beginConfirmation(producer: ProducerIdentity): Confirmation {
    const confirmation: Confirmation = {
      producerId: producer.producerId,
      producerEpoch: producer.producerEpoch,
      leaderEpoch: this.partition.leaderEpoch,
      errorCode: Errors.INVALID_TXN_STATE,
    }
    this.#confirmations.set(producer.producerId, confirmation)
    return confirmation
  }

  /** Call this when the batch has been appended or refused. */
  endConfirmation(confirmation: Confirmation): void {
    if (this.#confirmations.get(confirmation.producerId) === confirmation)
      this.#confirmations.delete(confirmation.producerId)
  }

  /**
   * NONE: transactional records of the producer may be appended. CONCURRENT_TRANSACTIONS: a marker may have arrived
   * meanwhile, or the broker has become the leader meanwhile, so the coordinator must be asked again.
   */
  check(producer: ProducerIdentity, confirmation: Confirmation | undefined): ErrorCode {
    if (!this.needsConfirmation(producer)) return Errors.NONE
    if (producer.producerId < 0 && confirmation === undefined) return Errors.INVALID_TXN_STATE
    if (confirmation === undefined) return Errors.CONCURRENT_TRANSACTIONS
    if (confirmation.producerId !== producer.producerId || confirmation.producerEpoch !== producer.producerEpoch)
      return Errors.INVALID_PRODUCER_ID_MAPPING
    if (confirmation.errorCode !== Errors.NONE) return confirmation.errorCode
    const isValid =
      this.#confirmations.get(confirmation.producerId) === confirmation &&
      confirmation.leaderEpoch === this.partition.leaderEpoch
    return isValid ? Errors.NONE : Errors.CONCURRENT_TRANSACTIONS
  }

  /** Must be called before a marker is appended. Errors: INVALID_PRODUCER_EPOCH, TRANSACTION_COORDINATOR_FENCED. */
  beginMarker(marker: TransactionMarker): ErrorCode {
    // With transaction version 2, a marker has the epoch of the next transaction, which may be waiting already.
    const waiting = this.#confirmations.get(marker.producerId)
    const isOfPrevious = marker.transactionVersion >= 2 && marker.producerEpoch === waiting?.producerEpoch
    if (!isOfPrevious) this.#confirmations.delete(marker.producerId)
    return this.partition.isLeader ? this.partition.log.producers.checkMarker(marker) : Errors.NONE
  }

  /**
   * Appends the result of a transaction as the partition's leader.
   *
   * Errors: those of `Partition.appendAsLeader`; INVALID_PRODUCER_EPOCH, TRANSACTION_COORDINATOR_FENCED.
   */
  writeMarker(marker: TransactionMarker, nowMs: number): AppendResult {
    const refused = this.beginMarker(marker)
    if (refused !== Errors.NONE)
      return {
        ok: false,
        error: refused,
        message: `${this.partition.name} has a later marker or record of the producer`,
      }
    return this.partition.appendAsLeader(markerBatch(marker, nowMs), { origin: "coordinator", requiredAcks: -1, nowMs })
  }
}

/** Builds the control batch with the result of a transaction. */
export const markerBatch = (marker: TransactionMarker, nowMs: number): Buffer =>
  buildBatch({
    records: [
      {
        key: controlRecordKey(marker.isCommit ? controlRecordTypes.commit : controlRecordTypes.abort),
        value: endTransactionMarkerValue(marker.coordinatorEpoch),
      },
    ],
    timestamp: nowMs,
    producerId: marker.producerId,
    producerEpoch: marker.producerEpoch,
    isTransactional: true,
    isControl: true,
  })
