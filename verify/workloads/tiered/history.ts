/**
 * The committed batches of one partition, as a consumer saw them while they were new, and the answers that a topic
 * without tiered storage would give for them.
 */
import {
  batchBaseOffset,
  batchLastOffset,
  batchMaxTimestamp,
  batchProducerId,
  isControlBatch,
  isTransactionalBatch,
} from "../../../src/core/protocol/batch-header.js"
import { markerIn } from "../../../src/broker/storage/producers/producer-state.js"
import { expect } from "../mirror/model.js"

export interface Aborted {
  readonly producerId: number
  readonly firstOffset: number
}

export class History {
  /** By base offset. */
  readonly #batches = new Map<number, Buffer>()
  /** Records below it may have been deleted. */
  deletableBelow = 0

  constructor(private readonly name: string) {}

  get batches(): Buffer[] {
    return [...this.#batches].sort(([a], [b]) => a - b).map(([, batch]) => batch)
  }

  /** All batches below it are known. */
  get end(): number {
    return Math.max(0, ...[...this.#batches.values()].map((batch) => batchLastOffset(batch) + 1))
  }

  /** Adds the batches of a fetch, which must be equal to those that earlier fetches returned. */
  saw(fetchOffset: number, batches: readonly Buffer[]): void {
    let offset = fetchOffset
    for (const [slot, batch] of batches.entries()) {
      const base = batchBaseOffset(batch)
      const continues = slot === 0 ? base <= offset && offset <= batchLastOffset(batch) : base === offset
      expect(continues, `${this.name}: a batch at ${base} is returned for offset ${offset}`)
      expect(this.#batches.get(base)?.equals(batch) !== false, `${this.name}: the batch at ${base} has changed`)
      this.#batches.set(base, batch)
      offset = batchLastOffset(batch) + 1
    }
  }

  /** An unclean election has lost the records from here on. */
  loseFrom(offset: number): void {
    for (const base of this.#batches.keys()) if (base >= offset) this.#batches.delete(base)
  }

  bytesFrom(offset: number): number {
    return this.batches.reduce((total, batch) => total + (batchLastOffset(batch) >= offset ? batch.length : 0), 0)
  }

  /** A consumer of committed records that gets `reported` must skip exactly the aborted ones in `[from, to)`. */
  checkAborted(from: number, to: number, reported: readonly Aborted[]): void {
    const all = this.batches
    const skipping = new Set<number>()
    const waiting = new Set(reported)
    for (const [slot, batch] of all.entries()) {
      if (batchLastOffset(batch) < from || batchBaseOffset(batch) >= to || !isTransactionalBatch(batch)) continue
      for (const each of waiting)
        if (each.firstOffset <= batchLastOffset(batch) && waiting.delete(each)) skipping.add(each.producerId)
      const producerId = batchProducerId(batch)
      if (isControlBatch(batch)) {
        if (markerIn(batch, 0)?.isCommit === false) skipping.delete(producerId)
        continue
      }
      const marker = all.slice(slot).find((each) => isControlBatch(each) && batchProducerId(each) === producerId)
      if (marker === undefined) continue
      const isAborted = markerIn(marker, 0)?.isCommit === false
      const verdict = isAborted ? "aborted, and a consumer reads it" : "committed, and a consumer skips it"
      expect(
        skipping.has(producerId) === isAborted,
        `${this.name}: the batch at ${batchBaseOffset(batch)} is ${verdict}`,
      )
    }
  }

  /** All records of a batch have one timestamp. -1: there is no such record. */
  offsetForTimestamp(timestamp: number, logStartOffset: number): number {
    const found = this.batches.find(
      (batch) => batchLastOffset(batch) >= logStartOffset && batchMaxTimestamp(batch) >= timestamp,
    )
    return found === undefined ? -1 : Math.max(logStartOffset, batchBaseOffset(found))
  }
}
