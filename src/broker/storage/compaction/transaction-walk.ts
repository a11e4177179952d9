/**
 * Follows the transactions of a log, batch by batch, to decide which of their batches compaction may remove.
 *
 * Records of an aborted transaction are removed at once. Its marker, and that of a committed transaction, is needed
 * until no batch of the transaction is left, because readers would otherwise attribute the batches to the next marker
 * of the producer. Batches must be passed in the order of their offsets. Source: Kafka's CleanedTransactionMetadata.
 */
import { controlRecordTypes } from "../../../core/protocol/record-batch.js"
import type { AbortedTransaction } from "../producers/transaction-index.js"

interface OpenAbort {
  readonly transaction: AbortedTransaction
  /** A batch of the transaction is still in the log. */
  hasBatch: boolean
}

export class TransactionWalk {
  readonly #aborted: readonly AbortedTransaction[]
  #next = 0
  readonly #openAborts = new Map<number, OpenAbort>()
  /** Producers with batches of a transaction that was not aborted, since their last marker. */
  readonly #committing = new Set<number>()
  /** Aborted transactions whose markers were passed and must stay, for the new transaction index. */
  #kept: AbortedTransaction[] = []

  /** `aborted`: all aborted transactions with batches in the part of the log that follows. */
  constructor(aborted: readonly AbortedTransaction[]) {
    this.#aborted = [...aborted].sort((a, b) => a.firstOffset - b.firstOffset)
  }

  /** A batch with records. Returns true if its transaction was aborted. */
  passRecords(producerId: number, isTransactional: boolean, lastOffset: number): boolean {
    if (!isTransactional) return false
    const open = this.#openAbort(producerId, lastOffset)
    if (open === undefined) {
      this.#committing.add(producerId)
      return false
    }
    open.hasBatch = true
    return true
  }

  /**
   * A control batch. Returns true if no batch of its transaction is left. `type` undefined: its record was removed by
   * an earlier compaction.
   */
  passMarker(producerId: number, type: number | undefined, lastOffset: number): boolean {
    const open = this.#openAbort(producerId, lastOffset)
    if (type === undefined) return true
    if (type === controlRecordTypes.commit) return !this.#committing.delete(producerId)
    if (type !== controlRecordTypes.abort) return false
    this.#openAborts.delete(producerId)
    if (open?.hasBatch !== true) return !this.#committing.delete(producerId)
    this.#kept.push(open.transaction)
    return false
  }

  /** Returns the transactions to keep in the index of the segment that was written since the last call. */
  takeKept(): AbortedTransaction[] {
    const kept = this.#kept
    this.#kept = []
    return kept
  }

  #openAbort(producerId: number, offset: number): OpenAbort | undefined {
    for (; this.#next < this.#aborted.length; this.#next++) {
      const transaction = this.#aborted[this.#next]!
      if (transaction.firstOffset > offset) break
      this.#openAborts.set(transaction.producerId, { transaction, hasBatch: false })
    }
    const open = this.#openAborts.get(producerId)
    // The marker may have been removed, and later batches belong to other transactions.
    return open !== undefined && offset <= open.transaction.lastOffset ? open : undefined
  }
}
