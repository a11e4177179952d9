/** Finds the delayed records of a batch that is too large to be decompressed at once. Keys and values are skipped. */
import { MalformedError } from "../../core/base/reader.js"
import { batchBaseOffset, batchRecordCount } from "../../core/protocol/batch-header.js"
import { DecompressError } from "../../core/protocol/compression/compression.js"
import { notBeforeBytesMax, notBeforeHeader, parseNotBefore } from "../../core/protocol/not-before.js"
import { PieceReader } from "../../core/protocol/piece-reader.js"
import { payloadPieces } from "../../core/protocol/record-batch.js"
import { RecordOffsets } from "../../core/protocol/record-offsets.js"
import type { Delay } from "./chunk.js"

/** Records and headers that one step reads at most. */
const entriesPerStep = 10_000

/** Yields after each step of some milliseconds. */
export function* largeDelays(batch: Buffer): Generator<undefined, Delay[]> {
  const delays: Delay[] = []
  let entries = 0
  try {
    const reader = new PieceReader(payloadPieces(batch, 0, batch.length))
    const offsets = new RecordOffsets(batch)
    for (let left = batchRecordCount(batch); left > 0; left--) {
      // The length, the attributes and the timestamp.
      reader.varint()
      reader.byte()
      reader.varlong()
      const offset = batchBaseOffset(batch) + offsets.next(reader.varint())
      yield* reader.skip(reader.varint())
      yield* reader.skip(reader.varint())
      let notBeforeMs: number | undefined
      for (let headers = reader.varint(); headers > 0; headers--) {
        const name = yield* shortField(reader, notBeforeHeader.length)
        const value = yield* shortField(reader, notBeforeBytesMax)
        if (name === notBeforeHeader) notBeforeMs = parseNotBefore(value)
        if (++entries % entriesPerStep === 0) yield
      }
      if (notBeforeMs !== undefined) delays.push({ offset, notBeforeMs })
      if (++entries % entriesPerStep === 0) yield
    }
  } catch (error) {
    // The member gets a damaged batch and reports it.
    if (!(error instanceof MalformedError || error instanceof DecompressError)) throw error
  }
  return delays
}

/** Undefined: the field is null or longer, and is skipped. */
function* shortField(reader: PieceReader, bytesMax: number): Generator<undefined, string | undefined> {
  const length = reader.varint()
  if (length >= 0 && length <= bytesMax) return reader.take(length).toString("latin1")
  yield* reader.skip(length)
  return undefined
}
