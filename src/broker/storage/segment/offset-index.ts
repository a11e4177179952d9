/**
 * The sparse offset index of one segment: positions of some of its batches.
 *
 * The entries are kept in memory in the format of Kafka's `.index` file. Offsets and positions strictly increase. Each
 * entry has the last offset of the batch that starts at its position.
 */
import { setInt32 } from "../../../core/protocol/batch-header.js"

export const offsetIndexEntryBytes = 8

const int32 = (b: Uint8Array, at: number) => (b[at]! << 24) | (b[at + 1]! << 16) | (b[at + 2]! << 8) | b[at + 3]!

export class OffsetIndex {
  #bytes: Buffer
  #entries = 0

  constructor(
    readonly baseOffset: number,
    bytes: Buffer = Buffer.alloc(0),
  ) {
    this.#bytes = bytes
    this.#entries = Math.floor(bytes.length / offsetIndexEntryBytes)
  }

  /**
   * Reads the content of an index file. Undefined: it is invalid, because it has incomplete entries, entries that do
   * not increase, or positions outside `[0, logBytes)`. Zero padding behind the last entry, which Kafka preallocates,
   * is removed.
   */
  static parse(baseOffset: number, bytes: Buffer, logBytes: number): OffsetIndex | undefined {
    const index = OffsetIndex.parsePrefix(baseOffset, bytes, logBytes)
    if (bytes.length % offsetIndexEntryBytes !== 0) return undefined
    for (let at = index.bytes; at < bytes.length; at++) if (bytes[at] !== 0) return undefined
    return index
  }

  /** The longest valid beginning of an index file, for a file that an unclean stop left. */
  static parsePrefix(baseOffset: number, bytes: Buffer, logBytes: number): OffsetIndex {
    let entries = 0
    let lastOffset = -1
    let lastPosition = -1
    for (let at = 0; at + offsetIndexEntryBytes <= bytes.length; at += offsetIndexEntryBytes) {
      const offset = int32(bytes, at)
      const position = int32(bytes, at + 4)
      // The first entry of Kafka's index follows at least one batch. So (0, 0) is padding, never an entry.
      if (offset <= lastOffset || position <= lastPosition || position >= logBytes || position === 0) break
      lastOffset = offset
      lastPosition = position
      entries++
    }
    return new OffsetIndex(baseOffset, bytes.subarray(0, entries * offsetIndexEntryBytes))
  }

  get entries(): number {
    return this.#entries
  }

  /** Size of the entries and of the index file in bytes. */
  get bytes(): number {
    return this.#entries * offsetIndexEntryBytes
  }

  get lastOffset(): number {
    return this.#entries === 0 ? this.baseOffset : this.baseOffset + int32(this.#bytes, this.bytes - 8)
  }

  get lastPosition(): number {
    return this.#entries === 0 ? 0 : int32(this.#bytes, this.bytes - 4)
  }

  isFull(maxBytes: number): boolean {
    return this.#entries >= Math.floor(maxBytes / offsetIndexEntryBytes)
  }

  /** `offset` is the last offset of the batch that starts at `position`. */
  append(offset: number, position: number): void {
    const at = this.bytes
    if (at + offsetIndexEntryBytes > this.#bytes.length) {
      const grown = Buffer.allocUnsafe(Math.max(64, this.#bytes.length * 2))
      this.#bytes.copy(grown, 0, 0, at)
      this.#bytes = grown
    }
    setInt32(this.#bytes, at, offset - this.baseOffset)
    setInt32(this.#bytes, at + 4, position)
    this.#entries++
  }

  /** Position of the greatest entry whose offset is at most `offset`. 0, the start of the segment: there is none. */
  positionFor(offset: number): number {
    const relative = offset - this.baseOffset
    const slot = this.#count((at) => int32(this.#bytes, at) <= relative)
    return slot === 0 ? 0 : int32(this.#bytes, slot * offsetIndexEntryBytes - 4)
  }

  /** The last batch start in this index that is at most `position`. 0: there is none. */
  batchStartAtMost(position: number): number {
    const slot = this.#count((at) => int32(this.#bytes, at + 4) <= position)
    return slot === 0 ? 0 : int32(this.#bytes, slot * offsetIndexEntryBytes - 4)
  }

  /** The first batch start in this index that is above `position`. Infinite: there is none. */
  batchStartAfter(position: number): number {
    const slot = this.#count((at) => int32(this.#bytes, at + 4) <= position)
    return slot === this.#entries ? Number.POSITIVE_INFINITY : int32(this.#bytes, slot * offsetIndexEntryBytes + 4)
  }

  /** Removes entries with `offset` or a larger one. */
  truncateTo(offset: number): void {
    const relative = offset - this.baseOffset
    this.#entries = this.#count((at) => int32(this.#bytes, at) < relative)
  }

  truncateToEntries(entries: number): void {
    this.#entries = Math.min(this.#entries, entries)
  }

  /** The bytes of the file from an entry on. This is a view: it must be written or copied before the index grows. */
  encoded(fromEntry = 0): Buffer {
    return this.#bytes.subarray(fromEntry * offsetIndexEntryBytes, this.bytes)
  }

  /** Number of leading entries that satisfy a condition, which must hold for a beginning of the list only. */
  #count(holds: (at: number) => boolean): number {
    let low = 0
    let high = this.#entries
    while (low < high) {
      const middle = (low + high) >>> 1
      if (holds(middle * offsetIndexEntryBytes)) low = middle + 1
      else high = middle
    }
    return low
  }
}
