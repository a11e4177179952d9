/**
 * Steps through the decompressed records of a batch without creating an object for each of them.
 *
 * Only the fields that compaction needs are read: timestamp, offset, key, and whether there is a value. Invariant: all
 * positions are inside the record, whatever its bytes contain.
 */
import { MalformedError } from "../../../core/base/reader.js"
import {
  batchBaseTimestamp,
  batchCompression,
  batchLastOffsetDelta,
  batchRecordCount,
} from "../../../core/protocol/batch-header.js"
import { DecompressError } from "../../../core/protocol/compression/compression.js"
import { withRecordsPayload } from "../../../core/protocol/record-batch.js"
import { RecordWalk } from "../../../core/protocol/record-walk.js"

/** Largest size of the decompressed records of one batch. */
export const cleanedPayloadBytesMax = 128 * 1024 * 1024

/** The records of a batch are valid, but need too much memory. */
export class OversizedBatch extends Error {}

/** The producer has sent invalid records in a compressed batch, and the broker has stored it without opening it. */
export class MalformedAsSent extends MalformedError {}

/**
 * Lends the decompressed records of the batch at `[at, end)` to `use`, which must not return a view of them. The
 * checksum is verified. Errors: MalformedAsSent before `use` has seen a record, MalformedError, OversizedBatch.
 */
export function withPayload<Result>(bytes: Buffer, at: number, end: number, use: (payload: Buffer) => Result): Result {
  const count = batchRecordCount(bytes, at)
  // A batch with gaps was written by compaction.
  const mayBeUnchecked = batchCompression(bytes, at) !== 0 && count === batchLastOffsetDelta(bytes, at) + 1
  const result = withRecordsPayload(bytes, at, end, { maxBytes: cleanedPayloadBytesMax }, (payload) => {
    const walk = mayBeUnchecked ? new RecordWalk(payload, batchBaseTimestamp(bytes, at)) : undefined
    if (walk?.run(count, false, Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY) === false)
      throw new MalformedAsSent(walk.fault)
    return use(payload)
  })
  if (!(result instanceof DecompressError)) return result
  if (result.kind === "too-large") throw new OversizedBatch(`a batch ${result.message}`)
  const isAsSent = mayBeUnchecked && result.kind !== "unavailable"
  throw new (isAsSent ? MalformedAsSent : MalformedError)(result.message, { cause: result })
}

export class PayloadRecords {
  /** Start and end of the current record, with its length field. */
  start = 0
  end = 0
  timestampDelta = 0
  /** End of the timestamp field. Everything after it stays the same when the base timestamp changes. */
  timestampEnd = 0
  offsetDelta = 0
  keyAt = 0
  /** -1: the record has no key. */
  keyBytes = -1
  hasValue = false
  #bytes: Buffer = Buffer.alloc(0)
  #at = 0

  /** Starts before the first record of `bytes`. */
  open(bytes: Buffer): void {
    this.#bytes = bytes
    this.end = 0
  }

  /** Moves to the next record. Errors: MalformedError. */
  next(): void {
    const bytes = this.#bytes
    this.start = this.#at = this.end
    const length = this.#varint()
    const body = this.#at
    if (length < 0 || length > bytes.length - body) throw this.#malformed("is longer than its batch")
    this.end = body + length
    this.#at = body + 1
    this.timestampDelta = this.#varlong()
    this.timestampEnd = this.#at
    this.offsetDelta = this.#varint()
    this.keyBytes = this.#varint()
    this.keyAt = this.#at
    if (this.keyBytes > 0) this.#at += this.keyBytes
    this.hasValue = this.#varint() >= 0
    if (this.#at > this.end) throw this.#malformed("is longer than it says")
  }

  /** All records were read. Errors: MalformedError if there are more bytes. */
  close(): void {
    if (this.end !== this.#bytes.length) throw new MalformedError("bytes after the last record of a batch")
  }

  #malformed(problem: string): MalformedError {
    return new MalformedError(`the record at ${this.start} ${problem}`)
  }

  #varint(): number {
    const byte = this.#bytes[this.#at]
    if (byte !== undefined && byte < 0x80) {
      this.#at++
      return (byte >>> 1) ^ -(byte & 1)
    }
    let value = 0
    for (let shift = 0; shift < 35; shift += 7) {
      const next = this.#bytes[this.#at++]
      if (next === undefined) break
      value |= (next & 0x7f) << shift
      if (next < 0x80) return (value >>> 1) ^ -(value & 1)
    }
    throw this.#malformed("has an invalid number")
  }

  /** Exact up to 2^53. */
  #varlong(): number {
    const byte = this.#bytes[this.#at]
    if (byte !== undefined && byte < 0x80) {
      this.#at++
      return (byte >>> 1) ^ -(byte & 1)
    }
    let value = 0
    let unit = 1
    for (let index = 0; index < 10; index++) {
      const next = this.#bytes[this.#at++]
      if (next === undefined) break
      value += (next & 0x7f) * unit
      unit *= 128
      if (next < 0x80) return value % 2 === 0 ? value / 2 : -(value + 1) / 2
    }
    throw this.#malformed("has an invalid timestamp")
  }
}
