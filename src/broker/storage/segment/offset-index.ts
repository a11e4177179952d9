/**
 * The sparse offset index of one segment: positions of some of its batches.
 *
 * The entries have the format of Kafka's `.index` file. Offsets and positions strictly increase. Each entry has the
 * last offset of the batch that starts at its position.
 */
import { setInt32 } from "../../../core/protocol/batch-header.js"
import { type EntryTest, IndexEntries, type IndexFile } from "./index-entries.js"

export const offsetIndexEntryBytes = 8

const int32 = (b: Uint8Array, at: number) => (b[at]! << 24) | (b[at + 1]! << 16) | (b[at + 2]! << 8) | b[at + 3]!

export class OffsetIndex {
  constructor(
    readonly baseOffset: number,
    readonly entries = new IndexEntries(offsetIndexEntryBytes),
  ) {}

  /**
   * Reads the content of an index file. Undefined: it is invalid, because it has incomplete entries, entries that do
   * not increase, or positions outside `[0, logBytes)`. Zero padding behind the last entry, which Kafka preallocates,
   * is removed.
   */
  static parse(baseOffset: number, bytes: Buffer, logBytes: number): OffsetIndex | undefined {
    const index = OffsetIndex.parsePrefix(baseOffset, bytes, logBytes)
    if (bytes.length % offsetIndexEntryBytes !== 0) return undefined
    for (let at = index.entries.bytes; at < bytes.length; at++) if (bytes[at] !== 0) return undefined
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
    return new OffsetIndex(
      baseOffset,
      new IndexEntries(offsetIndexEntryBytes, bytes.subarray(0, entries * offsetIndexEntryBytes)),
    )
  }

  get lastOffset(): number {
    const { count, lastIn, lastAt } = this.entries
    return this.baseOffset + (count === 0 ? 0 : int32(lastIn, lastAt))
  }

  get lastPosition(): number {
    const { count, lastIn, lastAt } = this.entries
    return count === 0 ? 0 : int32(lastIn, lastAt + 4)
  }

  isFull(maxBytes: number): boolean {
    return this.entries.count >= Math.floor(maxBytes / offsetIndexEntryBytes)
  }

  /** `offset` is the last offset of the batch that starts at `position`. */
  append(offset: number, position: number): void {
    this.entries.add()
    const { lastIn, lastAt } = this.entries
    setInt32(lastIn, lastAt, offset - this.baseOffset)
    setInt32(lastIn, lastAt + 4, position)
  }

  /** Position of the greatest entry whose offset is at most `offset`. 0, the start of the segment: there is none. */
  positionFor(offset: number): Promise<number> {
    return this.batchStartAtMost(Number.POSITIVE_INFINITY, offset)
  }

  /** The last batch start in this index that is at most `position`, with an offset up to `offset`. 0: there is none. */
  async batchStartAtMost(position: number, offset = Number.POSITIVE_INFINITY): Promise<number> {
    const relative = offset - this.baseOffset
    const [before] = await this.entries.around((b, at) => int32(b, at + 4) <= position && int32(b, at) <= relative)
    return before === undefined ? 0 : int32(before, 4)
  }

  /** The first batch start in this index that is above `position`. Infinite: there is none. */
  async batchStartAfter(position: number): Promise<number> {
    const [, after] = await this.entries.around((bytes, at) => int32(bytes, at + 4) <= position)
    return after === undefined ? Number.POSITIVE_INFINITY : int32(after, 4)
  }

  /** A copy with the entries below `offset`. Undefined: the file cannot be read. */
  async below(offset: number): Promise<OffsetIndex | undefined> {
    const entries = await this.entries.prefix(this.#isBelow(offset))
    return entries && new OffsetIndex(this.baseOffset, entries)
  }

  /** See `IndexEntries.release`. The records below `finalOffset` cannot be undone. */
  release(file: IndexFile, storedCount: number, finalOffset: number): void {
    this.entries.release(file, storedCount, this.#isBelow(finalOffset))
  }

  #isBelow(offset: number): EntryTest {
    return (bytes, at) => this.baseOffset + int32(bytes, at) < offset
  }
}
