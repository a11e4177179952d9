/** Cuts a record batch into batches that have only some of its records, as compaction does. */
import type { Offset } from "../../core/base/ids.js"
import { MalformedError, Reader } from "../../core/base/reader.js"
import {
  attributeBits,
  batchBaseOffset,
  batchCompression,
  batchHeaderBytes,
  batchLastOffset,
  batchLogOverheadBytes,
  batchRecordCount,
  isOldFormat,
  setInt32,
} from "../../core/protocol/batch-header.js"
import { DecompressError } from "../../core/protocol/compression/compression.js"
import { hasValidChecksum, recordsPayload, sealBatch, wholePayloadBytesMax } from "../../core/protocol/record-batch.js"
import { RecordOffsets } from "../../core/protocol/record-offsets.js"

export interface OffsetRange {
  readonly firstOffset: Offset
  readonly lastOffset: Offset
}

export class BatchParts {
  /** Undefined: the batch is not cut. A damaged one must not get a new checksum. */
  readonly #payload: Buffer | undefined
  readonly #offsets: Offset[] = []
  /** Of each record in the payload, and the end of the last one. */
  readonly #positions: number[] = [0]

  constructor(private readonly batch: Buffer) {
    if (isOldFormat(batch) || !hasValidChecksum(batch, 0, batch.length)) return
    const payload = recordsPayload(batch, 0, batch.length, wholePayloadBytesMax)
    if (payload instanceof DecompressError) return
    const reader = new Reader(payload)
    const baseOffset = batchBaseOffset(batch)
    const offsets = new RecordOffsets(batch)
    try {
      while (reader.remaining > 0) {
        const start = reader.take(reader.varint())
        const end = reader.position
        reader.position = start + 1
        reader.varlong()
        this.#offsets.push(baseOffset + offsets.next(reader.varint()))
        this.#positions.push(end)
        reader.position = end
      }
      if (this.#offsets.length === batchRecordCount(batch)) this.#payload = payload
    } catch (error) {
      if (!(error instanceof MalformedError)) throw error
    }
  }

  /** The memory that it needs besides the batch. */
  get heldBytes(): number {
    return 16 * this.#offsets.length + (batchCompression(this.batch) === 0 ? 0 : (this.#payload?.length ?? 0))
  }

  /**
   * The result ends with the last range, so that a further part of this batch can follow it. Without `mustCut`, it is
   * the whole batch if that is not larger.
   */
  only(ranges: readonly OffsetRange[], mustCut = false): Buffer {
    const { batch } = this
    if (this.#payload === undefined) return batch
    const pieces = [batch.subarray(0, batchHeaderBytes)]
    let count = 0
    for (const { firstOffset, lastOffset } of ranges) {
      const [from, to] = [this.#indexAt(firstOffset), this.#indexAt(lastOffset + 1)]
      pieces.push(this.#payload.subarray(this.#positions[from], this.#positions[to]))
      count += to - from
    }
    if (!mustCut && pieces.reduce((sum, { length }) => sum + length, 0) >= batch.length) return batch
    const part = Buffer.concat(pieces)
    setInt32(part, 8, part.length - batchLogOverheadBytes)
    part[22]! &= ~attributeBits.compression
    setInt32(part, 23, Math.min(batchLastOffset(batch), ranges.at(-1)!.lastOffset) - batchBaseOffset(batch))
    setInt32(part, 57, count)
    sealBatch(part, 0, part.length)
    return part
  }

  #indexAt(offset: Offset): number {
    let low = 0
    for (let high = this.#offsets.length; low < high;) {
      const middle = (low + high) >>> 1
      if (this.#offsets[middle]! < offset) low = middle + 1
      else high = middle
    }
    return low
  }
}
