/** Visits the batches in the records of a fetch response without decoding their records. */
import { batchBytes, batchHeaderBytes, batchLastOffset } from "../src/core/protocol/batch-header.js"

/** Leaves out a last batch that is cut. Returns the offset after the last whole batch, or undefined without one. */
export function visitBatches(
  records: Buffer,
  visit: (bytes: Buffer, at: number, end: number) => void,
): number | undefined {
  let nextOffset: number | undefined
  for (let at = 0; records.length - at >= batchHeaderBytes;) {
    const end = at + batchBytes(records, at)
    if (end > records.length) break
    visit(records, at, end)
    nextOffset = batchLastOffset(records, at) + 1
    at = end
  }
  return nextOffset
}
