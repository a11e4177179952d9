/**
 * Finds the commit markers of a log that a later marker replaces, so that compaction can remove them at once.
 *
 * Ten commits a second leave 67 MB of markers within the default `delete.retention.ms`, which each load would read.
 * That time is for a reader who has the records of a transaction, but not yet its marker. Without the marker, it ends
 * the transaction with the next one of the producer. The result is the same if that is a commit too, and if its own
 * retention has not begun.
 */
import {
  attributeBits,
  batchAttributes,
  batchLastOffset,
  batchProducerId,
} from "../../../core/protocol/batch-header.js"
import { controlRecordTypes } from "../../../core/protocol/record-batch.js"

/** The markers of further series wait for their retention. */
const seriesMax = 50_000

/** Commit markers of one producer without another marker between them. The one at `lastOffset` replaces the others. */
interface Series {
  readonly firstOffset: number
  lastOffset: number
  next?: Series
}

interface Producer {
  /** The first series that the second pass has not left. */
  current: Series
  newest: Series
  /** The second pass has kept a batch since the last marker. */
  hasBatch: boolean
}

/** Both passes go through the log from its start. */
export class CommitSeries {
  readonly #producers = new Map<number, Producer>()
  /** The series that a commit would continue, by producer id. */
  readonly #open = new Map<number, Series>()
  #count = 0

  /** First pass: each control batch. */
  noteMarker(marker: Buffer, type: number | undefined): void {
    const [producerId, offset] = [batchProducerId(marker), batchLastOffset(marker)]
    const open = this.#open.get(producerId)
    // After the end of a mirror, the same ids belong to other producers.
    if (producerId < 0) this.#open.clear()
    else if (type !== controlRecordTypes.commit) this.#open.delete(producerId)
    else if (open === undefined) this.#begin(producerId, offset)
    else if ((batchAttributes(marker) & attributeBits.deleteHorizon) === 0) open.lastOffset = offset
  }

  /** Second pass: each batch of records that stays, also an empty one. */
  keepRecords(producerId: number): void {
    const producer = this.#producers.get(producerId)
    if (producer !== undefined) producer.hasBatch = true
  }

  /** Second pass: each marker. True: no batch of its transaction stays, and a later marker replaces it. */
  passMarker(producerId: number, offset: number): boolean {
    const producer = this.#producers.get(producerId)
    if (producer === undefined) return false
    while (producer.current.lastOffset < offset && producer.current.next) producer.current = producer.current.next
    const { current, hasBatch } = producer
    producer.hasBatch = false
    return !hasBatch && current.firstOffset <= offset && offset < current.lastOffset
  }

  #begin(producerId: number, offset: number): void {
    if (this.#count++ >= seriesMax) return
    const series: Series = { firstOffset: offset, lastOffset: offset }
    this.#open.set(producerId, series)
    const producer = this.#producers.get(producerId)
    if (producer === undefined) this.#producers.set(producerId, { current: series, newest: series, hasBatch: false })
    else producer.newest = producer.newest.next = series
  }
}
