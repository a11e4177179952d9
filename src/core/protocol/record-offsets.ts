/**
 * Checks the offsets of the records of one batch while they are read.
 *
 * A broker that does not open compressed batches stores whatever offsets the producer wrote. A reader that believed
 * one beyond the end of the batch would skip the records of later batches.
 */
import { MalformedError } from "../base/reader.js"
import { batchLastOffsetDelta, batchRecordCount } from "./batch-header.js"

export class RecordOffsets {
  #smallest = 0
  /** It leaves an offset for each record that follows. */
  #largest: number

  constructor(bytes: Buffer, at = 0) {
    this.#largest = batchLastOffsetDelta(bytes, at) - batchRecordCount(bytes, at) + 1
  }

  /** Returns the offset delta of the next record. Errors: MalformedError if it is out of order or out of range. */
  next(delta: number): number {
    if (delta < this.#smallest || delta > this.#largest)
      throw new MalformedError(`a record has the offset delta ${delta}, which its batch does not allow there`)
    this.#smallest = delta + 1
    this.#largest++
    return delta
  }
}
