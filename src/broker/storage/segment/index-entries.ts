/**
 * Keeps the sorted entries of one index, and searches them without having all of them in memory.
 *
 * The newest entries are in memory. Earlier ones are pages of the index file, of which only the last entry and a
 * checksum stay here. If a page cannot be read or has changed, a search uses these last entries as a sparser index.
 */
import { invariant } from "../../../core/base/assert.js"
import { crc32c } from "../../../core/base/crc32c.js"
import type { CachedPage, IndexCache } from "./index-cache.js"

export interface IndexFile {
  readonly cache: IndexCache
  /** Undefined: the file cannot be read now. */
  read(position: number, length: number): Promise<Buffer | undefined>
}

/** A condition on the entry at `at`. It must hold for a beginning of the entries only. */
export type EntryTest = (bytes: Buffer, at: number) => boolean

/** The last entry that passes a test, and the first one that fails it. */
export type Neighbours = readonly [before: Buffer | undefined, after: Buffer | undefined]

/** The first pages of a file, which a start has not read, or of which some are invalid. */
interface Head {
  readonly pages: number
  /** The entry after them. */
  readonly next: Buffer
  readonly isValid: (entries: Buffer) => boolean
}

const checksumBytes = 4
const firstEntries = 8
const none = Buffer.alloc(0)

export class IndexEntries {
  #recent: Buffer
  #recentCount: number
  /** The last entry and the checksum of each page. It is replaced, never changed. */
  #pageEnds: Buffer = none
  #pagedCount = 0
  #pages: Map<number, CachedPage> | undefined
  #file: IndexFile | undefined
  #head: Head | undefined
  #headRead: Promise<void> | undefined

  constructor(
    readonly entryBytes: number,
    bytes: Buffer = none,
  ) {
    this.#recent = bytes
    this.#recentCount = bytes.length / entryBytes
  }

  get count(): number {
    return this.#pagedCount + this.#recentCount
  }

  /** The size of the index file. */
  get bytes(): number {
    return this.count * this.entryBytes
  }

  /** Without the cached pages. */
  get memoryBytes(): number {
    return this.#recent.length + this.#pageEnds.length
  }

  /** The buffer that has the last entry at `lastAt`. */
  get lastIn(): Buffer {
    return this.#recentCount > 0 ? this.#recent : this.#pageEnds
  }

  get lastAt(): number {
    return this.#recentCount > 0 ? (this.#recentCount - 1) * this.entryBytes : this.#pageEnds.length - this.#endBytes
  }

  get #endBytes(): number {
    return this.entryBytes + checksumBytes
  }

  /** The entries, which are all in memory, follow this number of pages in the file. */
  follow(file: IndexFile, pages: number, isValid: Head["isValid"]): void {
    this.#file = file
    this.#head = { pages, isValid, next: ownCopy(this.encoded().subarray(0, this.entryBytes)) }
    // An entry of zeros means the start of the segment.
    this.#pageEnds = Buffer.alloc(pages * this.#endBytes)
    this.#pagedCount = pages * file.cache.pageEntries
  }

  /** Adds a last entry, which the caller must fill. */
  add(): void {
    const at = this.#recentCount++ * this.entryBytes
    if (at + this.entryBytes <= this.#recent.length) return
    const grown = Buffer.allocUnsafe(Math.max(firstEntries * this.entryBytes, 2 * at))
    this.#recent.copy(grown, 0, 0, at)
    this.#recent = grown
  }

  truncateTo(count: number): void {
    invariant(count >= this.#pagedCount, "only entries in memory can be undone")
    this.#recentCount = Math.min(this.#recentCount, count - this.#pagedCount)
  }

  /** The bytes of the file from an entry on. This is a view: it must be written or copied before the index grows. */
  encoded(from = 0): Buffer {
    invariant(from >= this.#pagedCount, "the pages of an index must be in its file")
    return this.#recent.subarray((from - this.#pagedCount) * this.entryBytes, this.#recentCount * this.entryBytes)
  }

  /** Frees the whole pages among the first `storedCount` entries, if the entry after them passes `isFinal`. */
  release(file: IndexFile, storedCount: number, isFinal: EntryTest): void {
    const { entryBytes } = this
    const { pageEntries } = file.cache
    const recent = this.encoded(this.#pagedCount)
    const free = Math.min(storedCount - this.#pagedCount, passing(recent, entryBytes, isFinal) - 1)
    const pages = Math.floor(free / pageEntries)
    if (pages > 0 || this.#pagedCount > 0) this.#file = file
    if (pages <= 0) {
      // The entries may be a view of a file that Apache Kafka has preallocated.
      if (recent.buffer.byteLength > Buffer.poolSize + 2 * recent.length) this.#recent = ownCopy(recent)
      return
    }
    const pageBytes = pageEntries * entryBytes
    const ends = Buffer.alloc(this.#pageEnds.length + pages * this.#endBytes)
    ends.set(this.#pageEnds)
    let at = this.#pageEnds.length
    for (let end = pageBytes; end <= pages * pageBytes; end += pageBytes) {
      ends.set(recent.subarray(end - entryBytes, end), at)
      at = ends.writeUInt32BE(crc32c(recent, end - pageBytes, end), at + entryBytes)
    }
    this.#pageEnds = ends
    this.#recent = ownCopy(recent.subarray(pages * pageBytes))
    this.#recentCount -= pages * pageEntries
    this.#pagedCount += pages * pageEntries
  }

  async around(test: EntryTest): Promise<Neighbours> {
    if (this.#endsInHead(test)) await (this.#headRead ??= this.#readHead())
    const { entryBytes } = this
    const ends = this.#pageEnds
    const page = passing(ends, this.#endBytes, test)
    const endOf = (number: number): Buffer | undefined => entryAt(ends, number * this.#endBytes, entryBytes)
    const last = endOf(page)
    const bytes = last === undefined ? this.encoded(this.#pagedCount) : ((await this.#page(page)) ?? last)
    const at = passing(bytes, entryBytes, test) * entryBytes
    return [entryAt(bytes, at - entryBytes, entryBytes) ?? endOf(page - 1), entryAt(bytes, at, entryBytes)]
  }

  /** A copy with the entries that pass the test. Undefined: their last page cannot be read. */
  async prefix(test: EntryTest): Promise<IndexEntries | undefined> {
    if (this.#endsInHead(test)) await (this.#headRead ??= this.#readHead())
    if (this.#endsInHead(test)) return undefined
    const head = this.#head
    const { entryBytes } = this
    const page = passing(this.#pageEnds, this.#endBytes, test)
    const ends = this.#pageEnds.subarray(0, page * this.#endBytes)
    const bytes = ends.length === this.#pageEnds.length ? this.encoded(this.#pagedCount) : await this.#page(page)
    if (bytes === undefined) return undefined
    const copy = new IndexEntries(entryBytes, ownCopy(bytes.subarray(0, passing(bytes, entryBytes, test) * entryBytes)))
    copy.#file = this.#file
    copy.#head = head
    copy.#pageEnds = ends
    copy.#pagedCount = page * (this.#file?.cache.pageEntries ?? 0)
    return copy
  }

  #endsInHead(test: EntryTest): boolean {
    return this.#head !== undefined && !test(this.#head.next, 0)
  }

  /** An invalid page gets the last entry of the page before it, so that no search lands in it. */
  async #readHead(): Promise<void> {
    const { entryBytes } = this
    const { pages, next, isValid } = this.#head!
    const pageBytes = this.#file!.cache.pageEntries * entryBytes
    const bytes = await this.#file!.read(0, pages * pageBytes)
    if (bytes?.length !== pages * pageBytes) {
      this.#headRead = undefined
      return
    }
    const ends = ownCopy(this.#pageEnds)
    let last: Buffer = none
    let validPages = 0
    for (let page = 0; page < pages; page++) {
      const [from, end] = [page * pageBytes, (page + 1) * pageBytes]
      // Damage can make a last entry too large, which only the entry after it shows.
      if (isValid(Buffer.concat([last, bytes.subarray(from, end + entryBytes), next]))) {
        last = bytes.subarray(end - entryBytes, end)
        ends.writeUInt32BE(crc32c(bytes, from, end), page * this.#endBytes + entryBytes)
        validPages++
      }
      ends.set(last, page * this.#endBytes)
    }
    this.#pageEnds = ends
    if (validPages === pages) this.#head = undefined
  }

  async #page(number: number): Promise<Buffer | undefined> {
    const { cache, read } = this.#file!
    const pages = (this.#pages ??= new Map())
    let page = pages.get(number)
    if (page === undefined) {
      const length = cache.pageEntries * this.entryBytes
      const bytes = await read(number * length, length)
      const checksum = this.#pageEnds.readUInt32BE(number * this.#endBytes + this.entryBytes)
      if (bytes?.length !== length || crc32c(bytes) !== checksum) return undefined
      page = pages.get(number) ?? { bytes, number, pages }
      pages.set(number, page)
    }
    cache.touchPage(page)
    return page.bytes
  }
}

/** A copy that keeps no larger buffer alive. */
const ownCopy = (bytes: Buffer): Buffer => (bytes.length === 0 ? none : Buffer.alloc(bytes.length, bytes))

const entryAt = (bytes: Buffer, at: number, length: number): Buffer | undefined =>
  at < 0 || at >= bytes.length ? undefined : bytes.subarray(at, at + length)

/** The number of leading entries that pass the test. */
function passing(bytes: Buffer, stepBytes: number, test: EntryTest): number {
  let low = 0
  let high = bytes.length / stepBytes
  while (low < high) {
    const middle = (low + high) >>> 1
    if (test(bytes, middle * stepBytes)) low = middle + 1
    else high = middle
  }
  return low
}
