/**
 * Reads the records of a batch without creating an object for each, for readers of very many small records.
 *
 * Headers are skipped. Invariant: key and value are inside their record, whatever its bytes contain.
 */
import { MalformedError, type Reader } from "../base/reader.js"
import { batchBaseOffset, batchRecordCount, isOldFormat } from "./batch-header.js"
import { batchEnd, buildBatch, recordsOf, recordsPayload } from "./record-batch.js"
import { DecompressError } from "./compression/compression.js"

/** Only batches of brokers are read in this way, and these are not larger. */
const payloadBytesMax = 1 << 30

export class RecordCursor {
  /** Covers all records of the batch. The caller may move it to any position to decode a key or value. */
  readonly reader: Reader
  offset = -1
  keyAt = 0
  /** -1: there is none. */
  keyBytes = -1
  valueAt = 0
  /** -1: there is none. */
  valueBytes = -1
  readonly #baseOffset: number
  #left: number
  #nextAt = 0

  /** Starts before the first record of the batch at `at`. Errors: MalformedError for an invalid or incomplete batch. */
  constructor(bytes: Buffer, at: number, newReader: (payload: Buffer) => Reader) {
    let end = batchEnd(bytes, at)
    if (typeof end === "string") throw new MalformedError(`record batch at ${at}: ${end}`)
    if (isOldFormat(bytes, at)) {
      // Kafka does not rewrite offsets from before 2017. There are only few of them.
      const records = [...recordsOf(bytes, at)]
      const baseOffset = records[0]?.offset ?? 0
      bytes = buildBatch({
        baseOffset,
        records: records.map(({ offset, key, value }) => ({ key, value, offsetDelta: offset - baseOffset })),
      })
      at = 0
      end = bytes.length
    }
    const payload = recordsPayload(bytes, at, end, payloadBytesMax)
    if (payload instanceof DecompressError) throw new MalformedError(payload.message)
    this.reader = newReader(payload)
    this.#baseOffset = batchBaseOffset(bytes, at)
    this.#left = batchRecordCount(bytes, at)
  }

  /** Returns false if there are no more records. Errors: MalformedError. */
  next(): boolean {
    const { reader } = this
    reader.position = this.#nextAt
    if (this.#left <= 0) {
      if (reader.remaining !== 0) throw new MalformedError(`${reader.remaining} bytes after the last record`)
      return false
    }
    this.#left--
    const length = reader.varint()
    const start = reader.take(length)
    const end = (this.#nextAt = start + length)
    reader.position = start
    reader.int8()
    reader.varlong()
    this.offset = this.#baseOffset + reader.varint()
    this.keyBytes = reader.varint()
    this.keyAt = this.#step(this.keyBytes)
    this.valueBytes = reader.varint()
    this.valueAt = this.#step(this.valueBytes)
    if (reader.position > end) throw new MalformedError(`the record at ${start} is longer than it says`)
    return true
  }

  #step(count: number): number {
    return count < 0 ? this.reader.position : this.reader.take(count)
  }
}
