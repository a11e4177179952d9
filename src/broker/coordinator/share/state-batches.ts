/**
 * Combines the state batches of a share partition: each offset keeps its highest delivery count, for this count its
 * highest state, then the most uncounted deliveries and declines, and then the latest time.
 *
 * The result does not depend on the order of the batches. Source: Kafka's PersisterStateBatchCombiner.
 */
import type { Offset } from "../../../core/base/ids.js"
import { declinesMax, type StateBatch } from "./contract.js"
import { StatePage, width } from "./state-page.js"

/** Limits what an insertion moves. */
export const pageBatchesMax = 128
/** The other pages are packed. */
export const openPagesMax = 16
const uncountedRanks = 0x8000
const declineRanks = declinesMax + 1

const rankOf = ({ deliveryCount, deliveryState, uncounted, declines }: StateBatch): number =>
  ((deliveryCount * 256 + (deliveryState + 128)) * uncountedRanks + Math.max(0, uncounted)) * declineRanks +
  Math.max(0, declines)

export class StateBatches {
  /** Sorted, and none is empty. A page has the offsets up to the first offset of the next one. */
  readonly #pages: StatePage[] = []
  readonly #open = new Set<StatePage>()
  #numbers = 0

  constructor(batches: readonly StateBatch[] = []) {
    this.add(batches)
  }

  /** At least the length of `list()`. */
  get size(): number {
    return this.#numbers / width
  }

  /** Infinite without batches. */
  get firstOffset(): Offset {
    return this.#pages[0]?.first ?? Number.POSITIVE_INFINITY
  }

  add(batches: readonly StateBatch[]): void {
    for (const batch of batches)
      if (batch.firstOffset <= batch.lastOffset)
        this.#add(batch.firstOffset, batch.lastOffset, rankOf(batch), batch.notBeforeMs)
  }

  #add(first: Offset, last: Offset, rank: number, ms: number): void {
    const pages = this.#pages
    if (pages.length === 0) pages.push(new StatePage([]))
    // Backwards, so that a split does not move the pages that are still to be changed.
    for (let index = this.#pageOf(last), to = last; to >= first; index--) {
      const from = index === 0 ? first : Math.max(first, pages[index]!.first)
      this.#change(index, (numbers) => raise(numbers, from, to, rank, ms))
      if (from === first) return
      to = from - 1
    }
  }

  removeBelow(offset: Offset): void {
    while (this.firstOffset < offset)
      this.#change(0, (numbers) => {
        numbers.splice(0, firstEndingFrom(numbers, offset))
        if (numbers.length > 0) numbers[0] = Math.max(numbers[0]!, offset)
      })
  }

  /** Removes the offsets from the start of a batch up to `lastOffset`, which is in this batch. */
  removeStart({ firstOffset }: StateBatch, lastOffset: Offset): void {
    this.#change(this.#pageOf(firstOffset), (numbers) => {
      const at = firstEndingFrom(numbers, firstOffset)
      if (lastOffset < numbers[at + 1]!) numbers[at] = lastOffset + 1
      else numbers.splice(at, width)
    })
  }

  /** The state of one offset. */
  at(offset: Offset): StateBatch | undefined {
    if (offset < this.firstOffset) return undefined
    const numbers = this.#pages[this.#pageOf(offset)]!.read()
    const at = firstEndingFrom(numbers, offset)
    return numbers[at]! <= offset ? { ...batchAt(numbers, at), firstOffset: offset, lastOffset: offset } : undefined
  }

  /** Removes one offset, and returns its state. */
  removeAt(offset: Offset): StateBatch | undefined {
    if (offset < this.firstOffset) return undefined
    let removed: StateBatch | undefined
    this.#change(this.#pageOf(offset), (numbers) => {
      const at = firstEndingFrom(numbers, offset)
      if (!(numbers[at]! <= offset)) return
      removed = { ...batchAt(numbers, at), firstOffset: offset, lastOffset: offset }
      const rest: number[] = []
      append(rest, numbers[at]!, offset - 1, numbers[at + 2]!, numbers[at + 3]!)
      append(rest, offset + 1, numbers[at + 1]!, numbers[at + 2]!, numbers[at + 3]!)
      numbers.splice(at, width, ...rest)
    })
    return removed
  }

  /** The batches whose time is at most `ms` and that end at or after `from`, in the order of their offsets. */
  *until(ms: number, from: Offset = Number.NEGATIVE_INFINITY): Generator<StateBatch> {
    for (let index = this.#pageOf(from); index < this.#pages.length; index++) {
      const page = this.#pages[index]!
      if (page.earliestMs > ms) continue
      const numbers = page.read()
      for (let at = firstEndingFrom(numbers, from); at < numbers.length; at += width)
        if (numbers[at + 3]! <= ms) yield batchAt(numbers, at)
    }
  }

  earliestMs(): number {
    let earliest = Number.POSITIVE_INFINITY
    for (const page of this.#pages) earliest = Math.min(earliest, page.earliestMs)
    return earliest
  }

  /** At most `max` batches with the offsets from `from` on, in their order. Equal neighbours are one batch. */
  list(from: Offset = Number.NEGATIVE_INFINITY, max: number = Number.POSITIVE_INFINITY): StateBatch[] {
    const joined: number[] = []
    for (let index = this.#pageOf(from); index < this.#pages.length && joined.length < max * width; index++) {
      const numbers = this.#pages[index]!.read()
      for (let at = 0; at < numbers.length && joined.length < max * width; at += width)
        append(joined, Math.max(from, numbers[at]!), numbers[at + 1]!, numbers[at + 2]!, numbers[at + 3]!)
    }
    const batches: StateBatch[] = []
    for (let at = 0; at < joined.length; at += width) batches.push(batchAt(joined, at))
    return batches
  }

  /** The copy is not packed. */
  copy(): StateBatches {
    const copy = new StateBatches()
    for (const page of this.#pages) copy.#pages.push(new StatePage(page.read().slice()))
    copy.#numbers = this.#numbers
    return copy
  }

  #change(index: number, change: (numbers: number[]) => void): void {
    const page = this.#pages[index]!
    const numbers = page.open()
    this.#open.add(page)
    this.#numbers -= numbers.length
    change(numbers)
    this.#numbers += numbers.length
    if (numbers.length === 0) {
      this.#pages.splice(index, 1)
      this.#open.delete(page)
    } else if (numbers.length > pageBatchesMax * width) {
      const next = new StatePage(numbers.splice(Math.floor(numbers.length / width / 2) * width))
      this.#pages.splice(index + 1, 0, next)
      this.#open.add(next)
    }
    while (this.#open.size > openPagesMax) {
      const oldest = this.#open.values().next().value!
      this.#open.delete(oldest)
      oldest.pack()
    }
  }

  #pageOf(offset: Offset): number {
    let low = 0
    for (let high = this.#pages.length - 1; low < high;) {
      const middle = (low + high + 1) >>> 1
      if (this.#pages[middle]!.first <= offset) low = middle
      else high = middle - 1
    }
    return low
  }
}

function batchAt(numbers: readonly number[], at: number): StateBatch {
  const counts = Math.floor(numbers[at + 2]! / declineRanks)
  const kafkas = Math.floor(counts / uncountedRanks)
  return {
    firstOffset: numbers[at]!,
    lastOffset: numbers[at + 1]!,
    deliveryState: (kafkas & 255) - 128,
    deliveryCount: kafkas >> 8,
    uncounted: counts - kafkas * uncountedRanks,
    declines: numbers[at + 2]! - counts * declineRanks,
    notBeforeMs: numbers[at + 3]!,
  }
}

/** The position of the first batch that ends at or above the offset. */
function firstEndingFrom(numbers: readonly number[], offset: Offset): number {
  let low = 0
  for (let high = numbers.length / width; low < high;) {
    const middle = (low + high) >>> 1
    if (numbers[middle * width + 1]! < offset) low = middle + 1
    else high = middle
  }
  return low * width
}

/** Gives the offsets from `first` to `last` at least this rank and time. */
function raise(numbers: number[], first: Offset, last: Offset, rank: number, ms: number): void {
  if (numbers.length === 0 || numbers[numbers.length - 3]! < first) {
    append(numbers, first, last, rank, ms)
    return
  }
  // Direct neighbours are included, because they may join the new batch.
  const begin = firstEndingFrom(numbers, first - 1)
  const replacement: number[] = []
  let next = first
  let end = begin
  for (; end < numbers.length && numbers[end]! <= last + 1; end += width) {
    const oldFirst = numbers[end]!
    const oldLast = numbers[end + 1]!
    const oldRank = numbers[end + 2]!
    const oldMs = numbers[end + 3]!
    const keptMs = (rank - oldRank || ms - oldMs) > 0 ? ms : oldMs
    append(replacement, oldFirst, Math.min(oldLast, first - 1), oldRank, oldMs)
    append(replacement, next, oldFirst - 1, rank, ms)
    append(replacement, Math.max(oldFirst, first), Math.min(oldLast, last), Math.max(oldRank, rank), keptMs)
    append(replacement, Math.max(oldFirst, last + 1), oldLast, oldRank, oldMs)
    next = oldLast + 1
  }
  append(replacement, next, last, rank, ms)
  numbers.splice(begin, end - begin, ...replacement)
}

function append(numbers: number[], first: Offset, last: Offset, rank: number, ms: number): void {
  if (first > last) return
  const end = numbers.length
  if (end > 0 && numbers[end - 1] === ms && numbers[end - 2] === rank && numbers[end - 3] === first - 1)
    numbers[end - 3] = last
  else numbers.push(first, last, rank, ms)
}
