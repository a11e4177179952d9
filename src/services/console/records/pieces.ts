/** Divides the batches of one fetch into pieces that can be decoded separately, and in any order. */
import type { FetchedPartition } from "../../../client/cluster/lookup.js"
import { batchBaseOffset, batchProducerId, isControlBatch } from "../../../core/protocol/batch-header.js"
import { batchEnd } from "../../../core/protocol/record-batch.js"
import { batchesOf, type Range } from "./chunk.js"

export interface Piece extends Range {
  /** It has a copy of the bytes, so it does not keep the whole response in memory. */
  readonly fetched: FetchedPartition
}

/** A piece ends with the batch that reaches this size. */
const pieceBytesMin = 32 << 10

/** The pieces cover `range` without a gap, in the order of their offsets. */
export function piecesOf(fetched: FetchedPartition, range: Range): Piece[] {
  const batches = batchesOf(fetched)
  const pieces: Piece[] = []
  /** The offset of the last marker of each producer. Its earlier transactions have ended. */
  const markers = new Map<number, number>()
  let abortedTransactions = fetched.abortedTransactions ?? []
  let [start, from, at] = [range.start, 0, 0]
  const add = (end: number, to: number): void => {
    const records = Buffer.from(batches.subarray(from, to))
    pieces.push({ start, end, fetched: { ...fetched, records, abortedTransactions } })
  }
  for (let next = batchEnd(batches, at); typeof next === "number"; next = batchEnd(batches, at)) {
    // A piece also gets the batch after it, whose offset tells where a damaged batch ends.
    const offset = batchBaseOffset(batches, at)
    if (offset >= range.end) {
      add(range.end, next)
      return pieces
    }
    if (at - from >= pieceBytesMin && offset > start) {
      add(offset, next)
      ;[start, from] = [offset, at]
      abortedTransactions = abortedTransactions.filter(
        (each) => each.firstOffset > (markers.get(each.producerId) ?? -1),
      )
    }
    if (isControlBatch(batches, at)) markers.set(batchProducerId(batches, at), offset)
    at = next
  }
  add(range.end, batches.length)
  return pieces
}
