/**
 * Holds sorted entries in one block of memory.
 *
 * Keys and values follow each other from the start of the block. Their end positions are stored backwards from its end.
 */
import { type Binary, copyBinary } from "../binary.js"

export const pageBytes = 4096
/** Pages of few entries grow to this size, because each full garbage collection visits the objects of every page. */
export const sharedPageBytesMax = 4 * pageBytes
/** The two end positions. */
export const entryOverheadBytes = 8
/** The objects of a page and its place in the index, as measured. */
export const pageOverheadBytes = 400

function capacityFor(bytes: number): number {
  if (bytes + 4 <= pageBytes) return pageBytes
  return bytes + 4 <= sharedPageBytesMax ? sharedPageBytesMax : (bytes + (bytes >>> 4) + 7) & ~3
}

export interface EntryInPage {
  readonly page: Page
  readonly index: number
}

export class Page {
  readonly bytes: Buffer
  count = 0
  /** Number of frozen views that still need `bytes` unchanged. */
  readers = 0
  readonly #words: Int32Array
  /** Index of the last word, which is 0: the start of the first key. */
  readonly #top: number

  constructor(neededBytes = 0, capacity = capacityFor(neededBytes)) {
    this.bytes = Buffer.allocUnsafeSlow(capacity)
    this.#words = new Int32Array(this.bytes.buffer, 0, capacity >>> 2)
    this.#top = this.#words.length - 1
    this.#words[this.#top] = 0
  }

  get memoryBytes(): number {
    return this.bytes.length + pageOverheadBytes
  }

  get usedBytes(): number {
    return this.start(this.count) + this.count * entryOverheadBytes
  }

  get freeBytes(): number {
    return this.bytes.length - 4 - this.usedBytes
  }

  /** Position of the key, which is the end of the previous value. */
  start(index: number): number {
    return this.#words[this.#top - 2 * index]!
  }

  keyEnd(index: number): number {
    return this.#words[this.#top - 2 * index - 1]!
  }

  key(index: number): Binary {
    return this.bytes.toString("latin1", this.start(index), this.keyEnd(index))
  }

  value(index: number): Binary {
    return this.bytes.toString("latin1", this.keyEnd(index), this.start(index + 1))
  }

  valueBytes(index: number): number {
    return this.start(index + 1) - this.keyEnd(index)
  }

  /** Returns the index of the key. If it is missing: `~index` of the first larger key. */
  search(key: Buffer, length: number): number {
    const { bytes } = this
    let low = 0
    let high = this.count
    // All keys between two keys have the prefix that those have in common with `key`.
    let lowShared = 0
    let highShared = 0
    while (low < high) {
      const middle = (low + high) >>> 1
      const start = this.start(middle)
      const otherLength = this.keyEnd(middle) - start
      const end = Math.min(length, otherLength)
      let at = Math.min(lowShared, highShared)
      while (at < end && key[at] === bytes[start + at]) at++
      const order = at < end ? key[at]! - bytes[start + at]! : length - otherLength
      if (order === 0) return middle
      if (order > 0) {
        low = middle + 1
        lowShared = at
      } else {
        high = middle
        highShared = at
      }
    }
    return ~low
  }

  /** The entry must fit. */
  insert(index: number, key: Buffer, keyLength: number, value: Binary): void {
    const { bytes, count } = this
    const words = this.#words
    const start = this.start(index)
    const size = keyLength + value.length
    const first = this.#top - 2 * index
    if (index < count) bytes.copyWithin(start + size, start, this.start(count))
    for (let at = this.#top - 2 * count; at < first; at++) words[at - 2] = words[at]! + size
    words[first - 1] = start + keyLength
    words[first - 2] = start + size
    for (let at = 0; at < keyLength; at++) bytes[start + at] = key[at]!
    copyBinary(value, bytes, start + keyLength)
    this.count++
  }

  /** Adds an entry after the last one, whatever its key is. It must fit. */
  push(key: Binary, value: Binary): void {
    const start = this.start(this.count)
    copyBinary(key, this.bytes, start)
    copyBinary(value, this.bytes, start + key.length)
    this.count++
    this.#words[this.#top - 2 * this.count + 1] = start + key.length
    this.#words[this.#top - 2 * this.count] = start + key.length + value.length
  }

  /** The value must fit. */
  replace(index: number, value: Binary): void {
    const growth = value.length - this.valueBytes(index)
    if (growth !== 0) {
      const words = this.#words
      const end = this.start(index + 1)
      this.bytes.copyWithin(end + growth, end, this.start(this.count))
      for (let at = this.#top - 2 * this.count; at <= this.#top - 2 * index - 2; at++) words[at] = words[at]! + growth
    }
    copyBinary(value, this.bytes, this.keyEnd(index))
  }

  remove(index: number): void {
    const words = this.#words
    const start = this.start(index)
    const size = this.start(index + 1) - start
    this.bytes.copyWithin(start, start + size, this.start(this.count))
    this.count--
    for (let at = this.#top - 2 * index - 1; at >= this.#top - 2 * this.count; at--) words[at] = words[at - 2]! - size
  }

  /** Appends the entries of `source` from the index `from` on. They must fit. */
  append(source: Page, from: number): this {
    const end = this.start(this.count)
    const shift = end - source.start(from)
    source.bytes.copy(this.bytes, end, source.start(from), source.start(source.count))
    for (let index = from; index < source.count; index++) {
      this.#words[this.#top - 2 * this.count - 1] = source.keyEnd(index) + shift
      this.#words[this.#top - 2 * ++this.count] = source.start(index + 1) + shift
    }
    return this
  }

  /** Writes `4 + usedBytes` bytes: the number of entries, their end positions (little-endian) and their bytes. */
  encode(target: Buffer, at: number): number {
    let position = target.writeUInt32LE(this.count, at)
    for (let word = 1; word <= 2 * this.count; word++)
      position = target.writeUInt32LE(this.#words[this.#top - word]!, position)
    return position + this.bytes.copy(target, position, 0, this.start(this.count))
  }

  static decode(source: Buffer, at: number): Page {
    const count = source.readUInt32LE(at)
    const start = at + 4 + count * entryOverheadBytes
    const length = source.readUInt32LE(start - 4)
    const page = new Page(length + count * entryOverheadBytes)
    for (let word = 1; word <= 2 * count; word++) page.#words[page.#top - word] = source.readUInt32LE(at + 4 * word)
    source.copy(page.bytes, 0, start, start + length)
    page.count = count
    return page
  }
}
