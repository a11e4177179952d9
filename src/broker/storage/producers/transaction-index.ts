/**
 * The aborted transactions whose markers are in one segment.
 *
 * The entries are kept in memory in the format of Kafka's `.txnindex` file, in the order of the markers. Consumers of
 * committed records get them with a fetch, and skip the records.
 */
import { type Disk, DiskError } from "../../../core/env/env.js"
import { unlessUnreadable } from "../files/resource-errors.js"
import { setInt64 } from "../../../core/protocol/batch-header.js"

export interface AbortedTransaction {
  readonly producerId: number
  readonly firstOffset: number
  /** Offset of the marker. */
  readonly lastOffset: number
  /** No transaction that was open at the marker began before it. So a search can stop here. */
  readonly lastStableOffset: number
}

export const abortedEntryBytes = 34
const version = 0
const initialEntries = 8
/** Enough for 7 million aborted transactions in one segment. */
const indexFileBytesMax = 256 * 1024 * 1024

export class TransactionIndex {
  #bytes: Buffer
  #entries: number
  /** The first entries, which the file has. They are never written again: a producer snapshot may rely on them. */
  persisted: number
  /** The file may have other entries after those. */
  #isFileStale: boolean
  /** The entries that have stayed since the last `beginWrite`. */
  #unchanged = 0

  private constructor(bytes: Buffer, isFileStale = false) {
    this.#bytes = bytes
    this.#entries = bytes.length / abortedEntryBytes
    this.persisted = this.#entries
    this.#isFileStale = isFileStale
  }

  static empty(): TransactionIndex {
    return new TransactionIndex(Buffer.alloc(0))
  }

  /** An index without entries, which replaces the file when it is written. */
  static replacing(): TransactionIndex {
    return new TransactionIndex(Buffer.alloc(0), true)
  }

  /** Reads the content of a file. Undefined: it is invalid. */
  static parse(bytes: Buffer): TransactionIndex | undefined {
    if (bytes.length % abortedEntryBytes !== 0) return undefined
    const index = new TransactionIndex(bytes)
    let before = -1
    for (let slot = 0; slot < index.#entries; slot++) {
      const { firstOffset, lastOffset } = index.#entry(slot)
      if (bytes.readInt16BE(slot * abortedEntryBytes) !== version) return undefined
      if (lastOffset <= before || firstOffset > lastOffset) return undefined
      before = lastOffset
    }
    return index
  }

  get entries(): number {
    return this.#entries
  }

  get isPersisted(): boolean {
    return this.persisted === this.#entries && !this.#isFileStale
  }

  /** The present entries are being written. The caller calls the result when the file has exactly these. */
  beginWrite(): () => void {
    const entries = (this.#unchanged = this.#entries)
    this.#isFileStale = true
    return () => {
      this.persisted = this.#unchanged
      this.#isFileStale = this.#unchanged < entries
    }
  }

  get bytes(): number {
    return this.#entries * abortedEntryBytes
  }

  append({ producerId, firstOffset, lastOffset, lastStableOffset }: AbortedTransaction): void {
    const at = this.bytes
    if (at + abortedEntryBytes > this.#bytes.length) {
      const grown = Buffer.alloc(Math.max(initialEntries * abortedEntryBytes, this.#bytes.length * 2))
      this.#bytes.copy(grown, 0, 0, at)
      this.#bytes = grown
    }
    this.#bytes.writeInt16BE(version, at)
    setInt64(this.#bytes, at + 2, producerId)
    setInt64(this.#bytes, at + 10, firstOffset)
    setInt64(this.#bytes, at + 18, lastOffset)
    setInt64(this.#bytes, at + 26, lastStableOffset)
    this.#entries++
  }

  /**
   * Adds the aborted transactions with records in `[from, to)` to `found`. Returns true if later segments cannot have
   * more of them.
   */
  collect(from: number, to: number, found: AbortedTransaction[]): boolean {
    for (let slot = this.firstWithMarkerFrom(from); slot < this.#entries; slot++) {
      const entry = this.#entry(slot)
      if (entry.firstOffset < to) found.push(entry)
      if (entry.lastStableOffset >= to) return true
    }
    return false
  }

  firstWithMarkerFrom(offset: number): number {
    let low = 0
    let high = this.#entries
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#entry(middle).lastOffset < offset) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Removes entries whose markers are at `offset` or later. */
  truncateTo(offset: number): void {
    this.truncateToEntries(this.firstWithMarkerFrom(offset))
  }

  truncateToEntries(entries: number): void {
    this.#entries = Math.min(this.#entries, entries)
    this.#unchanged = Math.min(this.#unchanged, entries)
    this.#isFileStale ||= this.persisted > entries
    this.persisted = Math.min(this.persisted, entries)
  }

  /** The entries from this one on, as in the file. */
  encoded(fromEntry: number): Buffer {
    return this.#bytes.subarray(fromEntry * abortedEntryBytes, this.bytes)
  }

  #entry(slot: number): AbortedTransaction {
    const at = slot * abortedEntryBytes
    const int64 = (position: number) => Number(this.#bytes.readBigInt64BE(position))
    return {
      producerId: int64(at + 2),
      firstOffset: int64(at + 10),
      lastOffset: int64(at + 18),
      lastStableOffset: int64(at + 26),
    }
  }
}

/** Undefined: the file is missing, unreadable or invalid. */
export async function readTransactionIndex(
  disk: Disk,
  path: string,
  segment: { fileName(suffix: string): string },
): Promise<TransactionIndex | undefined> {
  try {
    const file = `${path}/${segment.fileName(".txnindex")}`
    const bytes = await unlessUnreadable(() => disk.readFile(file, indexFileBytesMax))
    return bytes && TransactionIndex.parse(bytes)
  } catch (error) {
    if (error instanceof DiskError && error.code === "ENOENT") return undefined
    throw error
  }
}
