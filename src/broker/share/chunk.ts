/** Consecutive record batches of a partition in memory, with what an acquisition must know about them. */
import type { Offset } from "../../core/base/ids.js"
import { MalformedError } from "../../core/base/reader.js"
import { type AbortedTransaction, AbortedTransactions } from "../../core/protocol/aborted-transactions.js"
import {
  batchBaseOffset,
  batchCompression,
  batchLastOffset,
  isControlBatch,
  isOldFormat,
} from "../../core/protocol/batch-header.js"
import { DecompressError } from "../../core/protocol/compression/compression.js"
import { notBeforeHeader, parseNotBefore } from "../../core/protocol/not-before.js"
import {
  batchesIn,
  boundedRecordsOf,
  hasValidChecksum,
  type RecordView,
  recordsPayload,
  wholePayloadBytesMax,
} from "../../core/protocol/record-batch.js"
import { BatchParts, type OffsetRange } from "./batch-parts.js"

export interface ChunkBatch {
  readonly first: Offset
  readonly last: Offset
  readonly start: number
  readonly end: number
  readonly isAborted: boolean
}

export interface Delay {
  readonly offset: Offset
  readonly notBeforeMs: number
}

/** The delays of the large batch that ends at `last`. */
export interface SearchedBatch {
  readonly last: Offset
  readonly delays: readonly Delay[]
}

const headerName = Buffer.from(notBeforeHeader)

export const notBeforeOf = ({ headers }: RecordView): number | undefined =>
  parseNotBefore(headers.findLast(({ key }) => key === notBeforeHeader)?.value)

export class Chunk {
  /** Not empty. */
  readonly batches: ChunkBatch[] = []
  /** The batch that was cut last. The next fetch usually continues in it. */
  #cut: { readonly start: number; readonly parts: BatchParts } | undefined

  /**
   * `bytes` were read at the offset `from`. `aborted` is undefined unless only committed records were read.
   *
   * Errors: MalformedError.
   */
  constructor(
    readonly bytes: Buffer,
    readonly from: Offset,
    readonly aborted: readonly AbortedTransaction[] | undefined,
  ) {
    const transactions = aborted?.length ? new AbortedTransactions(aborted) : undefined
    for (const { start, end } of batchesIn(bytes)) {
      this.batches.push({
        // A compressed message of an old format shows only its last offset.
        first: isOldFormat(bytes, start) ? (this.batches.at(-1)?.last ?? from - 1) + 1 : batchBaseOffset(bytes, start),
        last: batchLastOffset(bytes, start),
        start,
        end,
        isAborted: transactions?.passes(bytes, start, end) === true && !isControlBatch(bytes, start),
      })
    }
    if (this.batches.length === 0) throw new MalformedError(`no complete batch at offset ${from}`)
  }

  get last(): Offset {
    return this.batches.at(-1)!.last
  }

  get heldBytes(): number {
    return this.bytes.length + (this.#cut?.parts.heldBytes ?? 0)
  }

  has(offset: Offset): boolean {
    return offset >= this.from && offset <= this.last
  }

  /** The index of the first batch that ends at or after `offset`. */
  indexAt(offset: Offset): number {
    return this.#search(({ last }) => last >= offset)
  }

  bytesFrom(offset: Offset): number {
    return this.bytes.length - this.batches[this.indexAt(offset)]!.start
  }

  /** The last offset of the batches from `offset` on that fit into `maxBytes`. The first batch always fits. */
  lastWithin(offset: Offset, maxBytes: number): Offset {
    const index = this.indexAt(offset)
    const { start } = this.batches[index]!
    return this.batches[Math.max(index, this.#search(({ end }) => end - start > maxBytes) - 1)]!.last
  }

  /** The whole batches that contain `[first, last]`. */
  slice(first: Offset, last: Offset): Buffer {
    return this.bytes.subarray(this.batches[this.indexAt(first)]!.start, this.batches[this.indexAt(last)]!.end)
  }

  /** Batches with only the records of the ranges, which are in ascending order. */
  only(ranges: readonly OffsetRange[], mustCut = false): Buffer {
    const byBatch = new Map<ChunkBatch, OffsetRange[]>()
    for (const range of ranges)
      for (const batch of this.batches.slice(this.indexAt(range.firstOffset), this.indexAt(range.lastOffset) + 1)) {
        if (!byBatch.has(batch)) byBatch.set(batch, [])
        byBatch.get(batch)!.push(range)
      }
    const pieces = [...byBatch].map(([{ first, last, start, end }, own]) => {
      const whole = this.bytes.subarray(start, end)
      if (first === last || (own[0]!.firstOffset <= first && own[0]!.lastOffset >= last)) return whole
      return this.#partsOf(start, end).only(own, mustCut)
    })
    return pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces)
  }

  /** The end of the records from `offset` on that need about so many bytes of memory when they are delivered. */
  lastOfPiece(offset: Offset, bytes: number): Offset {
    const { first, last, start, end } = this.batches[this.indexAt(offset)]!
    if (first === last) return this.last
    const needed = Math.max(end - start, this.#partsOf(start, end).heldBytes)
    if (needed <= bytes) return batchCompression(this.bytes, start) === 0 ? this.last : last
    return Math.min(last, Math.max(first, offset) + Math.floor(((last - first + 1) * bytes) / needed))
  }

  /** A copy of these records. It has whole batches only where they cannot be cut. */
  piece(first: Offset, last: Offset): Chunk {
    const bytes = this.only([{ firstOffset: first, lastOffset: Math.max(last, this.batches[0]!.first) }], true)
    const copy = Buffer.allocUnsafeSlow(bytes.length)
    bytes.copy(copy)
    return new Chunk(copy, first, this.aborted)
  }

  #partsOf(start: number, end: number): BatchParts {
    if (this.#cut?.start !== start) this.#cut = { start, parts: new BatchParts(this.bytes.subarray(start, end)) }
    return this.#cut.parts
  }

  /**
   * The records that a program would get, or their outlines if they are beyond the budget. In a damaged batch, each
   * offset comes without a record.
   */
  *recordsFrom(from: Offset): Generator<{ offset: Offset; record: RecordView | undefined }> {
    const { bytes } = this
    for (const { first, last, start, end, isAborted } of this.batches.slice(this.indexAt(from))) {
      if (isAborted || isControlBatch(bytes, start)) continue
      let next = Math.max(first, from)
      try {
        if (!hasValidChecksum(bytes, start, end)) throw new MalformedError(`wrong checksum at offset ${first}`)
        for (const record of boundedRecordsOf(bytes, start)) {
          if (record.offset < next) continue
          next = record.offset + 1
          yield { offset: record.offset, record }
        }
      } catch (error) {
        if (!(error instanceof MalformedError)) throw error
        for (; next <= last; next++) yield { offset: next, record: undefined }
      }
    }
  }

  /**
   * The records of a batch that have a readable `ottla-not-before`, and the bytes that were decompressed to find them.
   * Undefined: the batch is above `wholePayloadBytesMax`, and needs `large-delays.ts`.
   */
  delaysIn({ start, end, isAborted }: ChunkBatch): { delays: Delay[]; decompressedBytes: number } | undefined {
    const delays: Delay[] = []
    const { bytes } = this
    if (isAborted || isOldFormat(bytes, start)) return { delays, decompressedBytes: 0 }
    const payload = recordsPayload(bytes, start, end, wholePayloadBytesMax)
    if (payload instanceof DecompressError)
      return payload.kind === "too-large" ? undefined : { delays, decompressedBytes: wholePayloadBytesMax }
    try {
      for (const record of payload.includes(headerName) ? boundedRecordsOf(bytes, start) : []) {
        const notBeforeMs = notBeforeOf(record)
        if (notBeforeMs !== undefined) delays.push({ offset: record.offset, notBeforeMs })
      }
    } catch (error) {
      // The member gets a damaged batch and reports it.
      if (!(error instanceof MalformedError)) throw error
    }
    return { delays, decompressedBytes: batchCompression(bytes, start) === 0 ? 0 : payload.length }
  }

  #search(isReached: (batch: ChunkBatch) => boolean): number {
    let low = 0
    let high = this.batches.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (isReached(this.batches[middle]!)) high = middle
      else low = middle + 1
    }
    return low
  }
}
