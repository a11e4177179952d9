/**
 * The sparse time index of one segment: the largest timestamp up to some of its offsets.
 *
 * The entries have the format of Kafka's `.timeindex` file. Timestamps strictly increase, and offsets never decrease.
 * An entry (t, o) says that no record up to offset o has a timestamp above t.
 */
import { setInt32, setInt64 } from "../../../core/protocol/batch-header.js"
import { type EntryTest, IndexEntries, type IndexFile } from "./index-entries.js"

export const timeIndexEntryBytes = 12

const two32 = 4294967296
const int32 = (b: Uint8Array, at: number) => (b[at]! << 24) | (b[at + 1]! << 16) | (b[at + 2]! << 8) | b[at + 3]!
const int64 = (b: Uint8Array, at: number) => int32(b, at) * two32 + (int32(b, at + 4) >>> 0)

export interface TimestampOffset {
  readonly timestamp: number
  readonly offset: number
}

export class TimeIndex {
  constructor(
    readonly baseOffset: number,
    readonly entries = new IndexEntries(timeIndexEntryBytes),
  ) {}

  /** Reads the content of a time index file. Undefined: it is invalid. `endOffset` is exclusive. */
  static parse(baseOffset: number, bytes: Buffer, endOffset: number): TimeIndex | undefined {
    if (bytes.length % timeIndexEntryBytes !== 0) return undefined
    const index = TimeIndex.parsePrefix(baseOffset, bytes, endOffset)
    for (let at = index.entries.bytes; at < bytes.length; at++) if (bytes[at] !== 0) return undefined
    return index
  }

  static parsePrefix(baseOffset: number, bytes: Buffer, endOffset: number): TimeIndex {
    let entries = 0
    let lastTimestamp = -1
    let lastOffset = -1
    for (let at = 0; at + timeIndexEntryBytes <= bytes.length; at += timeIndexEntryBytes) {
      const timestamp = int64(bytes, at)
      const offset = int32(bytes, at + 8)
      // A timestamp of zero never gets an entry, because none is earlier. So zeros are padding.
      if (timestamp <= lastTimestamp || offset < lastOffset || baseOffset + offset >= endOffset) break
      if (timestamp === 0) break
      lastTimestamp = timestamp
      lastOffset = offset
      entries++
    }
    return new TimeIndex(
      baseOffset,
      new IndexEntries(timeIndexEntryBytes, bytes.subarray(0, entries * timeIndexEntryBytes)),
    )
  }

  get last(): TimestampOffset | undefined {
    const { count, lastIn, lastAt } = this.entries
    return count === 0 ? undefined : { timestamp: int64(lastIn, lastAt), offset: this.#offsetAt(lastIn, lastAt) }
  }

  /** One entry is reserved for the one that is always written when the segment is rolled. */
  isFull(maxBytes: number): boolean {
    return this.entries.count >= Math.floor(maxBytes / timeIndexEntryBytes) - 1
  }

  /**
   * Adds an entry if the timestamp is greater than all before. `offset` is the last offset of the batch with this
   * timestamp.
   */
  maybeAppend(timestamp: number, offset: number): void {
    const last = this.last
    if (timestamp <= (last?.timestamp ?? 0) || offset < (last?.offset ?? this.baseOffset)) return
    this.entries.add()
    const { lastIn, lastAt } = this.entries
    setInt64(lastIn, lastAt, timestamp)
    setInt32(lastIn, lastAt + 8, offset - this.baseOffset)
  }

  /**
   * Where a search for the first record of at least `timestamp` may begin: all earlier records have smaller timestamps.
   */
  async offsetBefore(timestamp: number): Promise<number> {
    const [before] = await this.entries.around((bytes, at) => int64(bytes, at) < timestamp)
    return before === undefined ? this.baseOffset : this.#offsetAt(before, 0)
  }

  /** As in `OffsetIndex`. */
  async below(offset: number): Promise<TimeIndex | undefined> {
    const entries = await this.entries.prefix(this.#isBelow(offset))
    return entries && new TimeIndex(this.baseOffset, entries)
  }

  /** As in `OffsetIndex`. A later batch may have added an entry, but not a later one than the next entry names. */
  release(file: IndexFile, storedCount: number, finalOffset: number): void {
    this.entries.release(file, storedCount, this.#isBelow(finalOffset))
  }

  #isBelow(offset: number): EntryTest {
    return (bytes, at) => this.#offsetAt(bytes, at) < offset
  }

  #offsetAt(bytes: Buffer, at: number): number {
    return this.baseOffset + int32(bytes, at + 8)
  }
}
