/**
 * Combines the state batches of a share partition: each offset keeps its highest delivery count, and for this count its
 * highest state.
 *
 * The result does not depend on the order of the batches. Source: Kafka's PersisterStateBatchCombiner.
 */
import type { Offset } from "../../base/ids.js"
import type { StateBatch } from "./contract.js"

/** A batch is three numbers: first offset, last offset and rank. */
const width = 3
/** Limits what an insertion moves. */
export const chunkBatchesMax = 128

const rankOf = ({ deliveryCount, deliveryState }: StateBatch): number => deliveryCount * 256 + (deliveryState + 128)

export class StateBatches {
  /** Sorted, and none is empty. A chunk has the offsets up to the first offset of the next one. */
  #chunks: number[][] = []

  constructor(batches: readonly StateBatch[] = []) {
    this.add(batches)
  }

  /** At least the length of `list()`. */
  get size(): number {
    let numbers = 0
    for (const chunk of this.#chunks) numbers += chunk.length
    return numbers / width
  }

  add(batches: readonly StateBatch[]): void {
    for (const batch of batches)
      if (batch.firstOffset <= batch.lastOffset) this.#add(batch.firstOffset, batch.lastOffset, rankOf(batch))
  }

  #add(first: Offset, last: Offset, rank: number): void {
    const chunks = this.#chunks
    if (chunks.length === 0) {
      chunks.push([first, last, rank])
      return
    }
    // Backwards, so that a split does not move the chunks that are still to be changed.
    for (let index = this.#chunkOf(last), to = last; to >= first && index >= 0; index--) {
      const chunk = chunks[index]!
      const from = index === 0 ? first : Math.max(first, chunk[0]!)
      raise(chunk, from, to, rank)
      if (chunk.length > chunkBatchesMax * width)
        chunks.splice(index + 1, 0, chunk.splice(Math.floor(chunk.length / width / 2) * width))
      if (from === first) return
      to = from - 1
    }
  }

  #chunkOf(offset: Offset): number {
    let low = 0
    for (let high = this.#chunks.length - 1; low < high; ) {
      const middle = (low + high + 1) >>> 1
      if (this.#chunks[middle]![0]! <= offset) low = middle
      else high = middle - 1
    }
    return low
  }

  removeBelow(offset: Offset): void {
    const chunks = this.#chunks
    if (chunks.length === 0 || chunks[0]![0]! >= offset) return
    chunks.splice(0, this.#chunkOf(offset))
    const chunk = chunks[0]!
    chunk.splice(0, firstEndingFrom(chunk, offset))
    if (chunk.length === 0) chunks.shift()
    else chunk[0] = Math.max(chunk[0]!, offset)
  }

  /** In the order of their offsets. Neighbours with the same state and count are one batch. */
  list(): StateBatch[] {
    const joined: number[] = []
    for (const chunk of this.#chunks)
      for (let at = 0; at < chunk.length; at += width) append(joined, chunk[at]!, chunk[at + 1]!, chunk[at + 2]!)
    const batches: StateBatch[] = []
    for (let at = 0; at < joined.length; at += width) {
      const rank = joined[at + 2]!
      batches.push({
        firstOffset: joined[at]!,
        lastOffset: joined[at + 1]!,
        deliveryState: (rank & 255) - 128,
        deliveryCount: rank >> 8,
      })
    }
    return batches
  }

  copy(): StateBatches {
    const copy = new StateBatches()
    copy.#chunks = this.#chunks.map((chunk) => chunk.slice())
    return copy
  }
}

/** The position of the first batch that ends at or above the offset. */
function firstEndingFrom(chunk: readonly number[], offset: Offset): number {
  let low = 0
  for (let high = chunk.length / width; low < high; ) {
    const middle = (low + high) >>> 1
    if (chunk[middle * width + 1]! < offset) low = middle + 1
    else high = middle
  }
  return low * width
}

/** Gives the offsets from `first` to `last` at least this rank. */
function raise(chunk: number[], first: Offset, last: Offset, rank: number): void {
  // Direct neighbours are included, because they may join the new batch.
  const begin = firstEndingFrom(chunk, first - 1)
  const replacement: number[] = []
  let next = first
  let end = begin
  for (; end < chunk.length && chunk[end]! <= last + 1; end += width) {
    const oldFirst = chunk[end]!
    const oldLast = chunk[end + 1]!
    const oldRank = chunk[end + 2]!
    append(replacement, oldFirst, Math.min(oldLast, first - 1), oldRank)
    append(replacement, next, oldFirst - 1, rank)
    append(replacement, Math.max(oldFirst, first), Math.min(oldLast, last), Math.max(oldRank, rank))
    append(replacement, Math.max(oldFirst, last + 1), oldLast, oldRank)
    next = oldLast + 1
  }
  append(replacement, next, last, rank)
  chunk.splice(begin, end - begin, ...replacement)
}

function append(batches: number[], first: Offset, last: Offset, rank: number): void {
  if (first > last) return
  const end = batches.length
  if (end > 0 && batches[end - 1] === rank && batches[end - 2] === first - 1) batches[end - 2] = last
  else batches.push(first, last, rank)
}
