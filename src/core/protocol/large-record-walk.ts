/**
 * Verifies the records of a batch that is too large to be decompressed at once.
 *
 * It applies the same rules as `RecordWalk`, piece by piece, and keeps no record in memory, however long it is. It is
 * slower and works in steps, so that other work can run in between.
 */
import { MalformedError } from "../base/reader.js"
import { DecompressError } from "./compression/compression.js"
import { PieceReader } from "./piece-reader.js"
import { RecordFindings } from "./record-walk.js"

export class LargeRecordWalk extends RecordFindings {
  readonly #reader: PieceReader

  constructor(
    pieces: Iterator<Buffer>,
    private readonly baseTimestamp: number,
  ) {
    super()
    this.#reader = new PieceReader(pieces)
  }

  /** Like `RecordWalk.run`. Yields after each piece. */
  *run(
    count: number,
    keysRequired: boolean,
    timestampMin: number,
    timestampMax: number,
  ): Generator<undefined, boolean> {
    const reader = this.#reader
    let index = 0
    try {
      for (let pieces = 0; index < count; index++) {
        if (pieces !== reader.pieces) {
          pieces = reader.pieces
          yield
        }
        const length = reader.varint()
        if (length < 0) return this.fail(index, "Incorrect declared batch size, records cut")
        const end = reader.position + length
        reader.byte()
        const timestamp = this.baseTimestamp + reader.varlong()
        const offsetDelta = reader.varint()
        const keyBytes = reader.varint()
        yield* this.#pass(keyBytes, end)
        yield* this.#pass(reader.varint(), end)
        const headers = reader.varint()
        if (headers < 0) throw new InvalidSize()
        for (let header = 0; header < headers; header++) {
          const nameBytes = reader.varint()
          if (nameBytes < 0) throw new InvalidSize()
          yield* this.#pass(nameBytes, end)
          yield* this.#pass(reader.varint(), end)
        }
        if (reader.position !== end) throw new InvalidSize()
        if (offsetDelta !== index)
          return this.fail(index, `Record does not have incremental offsets, expected ${index}, found ${offsetDelta}`)
        this.checkRecord(index, timestamp, keysRequired && keyBytes < 0, timestampMin, timestampMax)
      }
      if (!reader.isAtEnd) return this.fail(count, "Incorrect declared batch size, records still remaining")
      return true
    } catch (error) {
      if (error instanceof InvalidSize) return this.fail(index, "Invalid record size")
      if (error instanceof DecompressError)
        return this.fail(index, `Failed to decompress record stream: ${error.message}`)
      if (error instanceof MalformedError) return this.fail(index, "Incorrect declared batch size, records cut")
      throw error
    }
  }

  *#pass(count: number, end: number): Generator<undefined> {
    if (this.#reader.position + Math.max(0, count) > end) throw new InvalidSize()
    yield* this.#reader.skip(count)
  }
}

class InvalidSize extends Error {}
