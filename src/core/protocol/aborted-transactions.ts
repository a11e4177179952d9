/**
 * Detects the batches of aborted transactions in a fetch response, for consumers that read only committed records.
 *
 * The broker lists aborted transactions by producer id and first offset. A transaction ends at the next abort marker of
 * its producer. Later batches of the same producer belong to other transactions. Source: KIP-98; Kafka's
 * CompletedFetch.
 */
import { batchLastOffset, batchProducerId, isControlBatch, isTransactionalBatch } from "./batch-header.js"
import { controlRecordType, controlRecordTypes, recordsOf } from "./record-batch.js"

export interface AbortedTransaction {
  readonly producerId: number
  readonly firstOffset: number
}

export class AbortedTransactions {
  /** Transactions that have not started yet, in descending order of their first offset. */
  readonly #coming: AbortedTransaction[]
  /** Ids of producers whose aborted transaction has started and not ended. */
  readonly #open = new Set<number>()

  constructor(aborted: readonly AbortedTransaction[]) {
    this.#coming = aborted.toSorted((a, b) => b.firstOffset - a.firstOffset)
  }

  /**
   * Must be called for every batch of the response in order. Returns true if the records of the batch must be skipped.
   */
  passes(bytes: Buffer, start: number, end: number): boolean {
    const lastOffset = batchLastOffset(bytes, start)
    for (
      let next = this.#coming.at(-1);
      next !== undefined && next.firstOffset <= lastOffset;
      next = this.#coming.at(-1)
    ) {
      this.#open.add(next.producerId)
      this.#coming.pop()
    }
    const producerId = batchProducerId(bytes, start)
    if (!isTransactionalBatch(bytes, start) || !this.#open.has(producerId)) return false
    if (isControlBatch(bytes, start) && isAbortMarker(bytes.subarray(start, end))) this.#open.delete(producerId)
    return true
  }
}

function isAbortMarker(batch: Buffer): boolean {
  const first = recordsOf(batch).next()
  return first.done !== true && controlRecordType(first.value.key) === controlRecordTypes.abort
}
