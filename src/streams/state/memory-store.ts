/**
 * Keeps a sorted map in pages of bytes outside the heap of V8.
 *
 * It copies keys and values, so it keeps no string of its callers, and the garbage collector has no work per entry.
 * The index has two levels: groups, and their pages. Only the single page of an empty store has no entries.
 */
import { type Binary, copyBinary } from "../binary.js"
import type { ByteStore, Entry } from "./byte-store.js"
import { entryOverheadBytes, Page, pageBytes, pageOverheadBytes, sharedPageBytesMax } from "./page.js"

/** `bytes` of a store without entries. */
export const emptyBytes = pageBytes + pageOverheadBytes
const groupPagesMax = 256
/** A full page with fewer entries grows instead of being divided. */
const dividedEntriesMin = 16
/** Two neighbours that need no more than this become one page. */
const mergedBytesMax = (pageBytes * 3) / 4

interface Group {
  /** `bounds[n]` is larger than the keys of `pages[n]`, and not larger than the following keys. */
  readonly bounds: Binary[]
  readonly pages: Page[]
}

/** Returns how many of the sorted `bounds` are not larger than the key. */
function rank(bounds: readonly Binary[], key: Binary): number {
  let low = 0
  let high = bounds.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (key < bounds[middle]!) high = middle
    else low = middle + 1
  }
  return low
}

export class MemoryStore implements ByteStore {
  #groups: Group[] = []
  /** Between the groups, like `Group.bounds`. */
  #bounds: Binary[] = []
  #bytes = 0
  #reportedBytes = emptyBytes
  #isLimited = true
  #size = 0
  /** Increases when entries move. */
  #version = 0

  // The result of the last search, so that a write after a read of the same key does not search again.
  #key: Binary | undefined
  #keyBytes = Buffer.allocUnsafeSlow(64)
  #groupAt = 0
  #pageAt = 0
  #page!: Page
  /** As `Page.search` returns it. */
  #found = 0
  /** Index of the last inserted entry, and how many inserts in a row have each followed the previous one. */
  #insertedAt = -1
  #ascending = 0

  /** `resized` is called after a write that has changed `bytes`. It may throw if `isLimited`. */
  constructor(private readonly resized?: (growthBytes: number, isLimited: boolean) => void) {
    this.#reset()
  }

  /** The memory that the store needs. */
  get bytes(): number {
    return this.#bytes
  }

  /** Number of entries. */
  get size(): number {
    return this.#size
  }

  get(key: Binary): Binary | undefined {
    const found = this.#search(key)
    return found < 0 ? undefined : this.#page.value(found)
  }

  put(key: Binary, value: Binary): void {
    const size = key.length + value.length + entryOverheadBytes
    for (;;) {
      const found = this.#search(key)
      const page = this.#page
      const growth = found < 0 ? size : value.length - page.valueBytes(found)
      const isAlone = page.count === (found < 0 ? 0 : 1)
      // A page beyond `sharedPageBytesMax` has one entry, which fills at least half of it.
      const capacity = page.bytes.length
      const fits = growth <= page.freeBytes && (capacity <= sharedPageBytesMax || (isAlone && size > capacity / 2))
      if (fits && found >= 0) this.#writable().replace(found, value)
      else if (fits) this.#insert(this.#writable(), ~found, key, value)
      else if (isAlone) {
        this.#size -= page.count
        this.#insert(this.#exchange(new Page(size)), 0, key, value)
      } else {
        const neededBytes = page.usedBytes + growth
        if (capacity === pageBytes && page.count < dividedEntriesMin && neededBytes + 4 <= sharedPageBytesMax)
          this.#exchange(new Page(neededBytes).append(page, 0))
        else this.#split(key, size)
        continue
      }
      if (this.#bytes !== this.#reportedBytes) this.#report()
      return
    }
  }

  delete(key: Binary): void {
    const found = this.#search(key)
    if (found < 0) return
    this.#size--
    if (this.#size === 0 && this.#page.bytes.length > pageBytes) this.#reset()
    else if (this.#page.count === 1 && this.#size > 0) this.#removePage(this.#pageAt)
    else {
      this.#writable().remove(found)
      if (this.#page.usedBytes < mergedBytesMax / 2 && !this.#merge(this.#pageAt - 1)) this.#merge(this.#pageAt)
    }
    this.#moved()
    if (this.#bytes !== this.#reportedBytes) this.#report()
  }

  *range(from: Binary, to: Binary | undefined, isReversed = false): Generator<Entry> {
    let last: Binary | undefined
    let version = -1
    let groupAt = 0
    let pageAt = 0
    let index = 0
    const step = isReversed ? -1 : 1
    while (this.#size > 0) {
      if (version === this.#version) index += step
      else {
        const start = last ?? (isReversed ? to : from)
        if (start === undefined) {
          groupAt = this.#groups.length - 1
          pageAt = this.#groups[groupAt]!.pages.length - 1
          index = this.#groups[groupAt]!.pages[pageAt]!.count - 1
        } else {
          const found = this.#search(start)
          groupAt = this.#groupAt
          pageAt = this.#pageAt
          if (isReversed) index = (found < 0 ? ~found : found) - 1
          else index = found < 0 ? ~found : last === undefined ? found : found + 1
        }
        version = this.#version
      }
      let { pages } = this.#groups[groupAt]!
      if (index < 0 || index >= pages[pageAt]!.count) {
        pageAt += step
        if (pageAt < 0 || pageAt >= pages.length) {
          groupAt += step
          if (groupAt < 0 || groupAt >= this.#groups.length) return
          pages = this.#groups[groupAt]!.pages
          pageAt = isReversed ? pages.length - 1 : 0
        }
        index = isReversed ? pages[pageAt]!.count - 1 : 0
      }
      const page = pages[pageAt]!
      last = page.key(index)
      if (isReversed ? last < from : to !== undefined && last >= to) return
      yield [last, page.value(index)]
    }
  }

  /** For writes that must not stop halfway. */
  withoutLimit(write: () => void): void {
    this.#isLimited = false
    write()
    this.#isLimited = true
  }

  clear(): void {
    this.#reset()
    this.#report()
  }

  /**
   * Returns the pages of this moment, in order. Later writes copy a page before they change it, until the caller has
   * decreased its `readers`.
   */
  freeze(): Page[] {
    const pages: Page[] = []
    if (this.#size > 0) for (const group of this.#groups) pages.push(...group.pages)
    for (const page of pages) page.readers++
    return pages
  }

  /** Adds a page whose keys are larger than all keys of the store. */
  appendPage(page: Page): void {
    this.#groupAt = this.#groups.length - 1
    this.#pageAt = this.#groups[this.#groupAt]!.pages.length - 1
    if (this.#size === 0) this.#exchange(page)
    else this.#addPage(page, page.key(0))
    this.#size += page.count
    this.#moved()
    this.#report()
  }

  #reset(): void {
    this.#page = new Page()
    this.#groups = [{ bounds: [], pages: [this.#page] }]
    this.#bounds = []
    this.#bytes = this.#page.memoryBytes
    this.#size = 0
    this.#moved()
  }

  #report(): void {
    const growth = this.#bytes - this.#reportedBytes
    this.#reportedBytes = this.#bytes
    this.resized?.(growth, this.#isLimited)
  }

  #moved(): void {
    this.#version++
    this.#key = undefined
  }

  #search(key: Binary): number {
    if (key === this.#key) return this.#found
    const { length } = key
    if (length > this.#keyBytes.length) this.#keyBytes = Buffer.allocUnsafeSlow(length * 2)
    const bytes = this.#keyBytes
    copyBinary(key, bytes, 0)
    this.#groupAt = rank(this.#bounds, key)
    const group = this.#groups[this.#groupAt]!
    this.#pageAt = rank(group.bounds, key)
    this.#page = group.pages[this.#pageAt]!
    this.#key = key
    this.#found = this.#page.search(bytes, length)
    return this.#found
  }

  #insert(page: Page, index: number, key: Binary, value: Binary): void {
    page.insert(index, this.#keyBytes, key.length, value)
    this.#ascending = index === this.#insertedAt + 1 ? this.#ascending + 1 : 0
    this.#insertedAt = this.#found = index
    this.#size++
    this.#version++
  }

  #writable(): Page {
    const page = this.#page
    return page.readers === 0 ? page : this.#exchange(new Page(0, page.bytes.length).append(page, 0))
  }

  /** Replaces the page of the last search. */
  #exchange(page: Page): Page {
    const { pages } = this.#groups[this.#groupAt]!
    this.#bytes += page.memoryBytes - pages[this.#pageAt]!.memoryBytes
    pages[this.#pageAt] = this.#page = page
    return page
  }

  /** Divides the page of the last search. A part is empty only if `key` belongs into it. */
  #split(key: Binary, size: number): void {
    const found = this.#found
    const { count } = this.#page
    const index = found < 0 ? ~found : found
    // Keys that arrive in order leave full pages behind, and a large entry gets its own page.
    const isAtKey =
      count === 1 || size > sharedPageBytesMax / 2 || (found < 0 && (index === count || this.#ascending > 2))
    const at = !isAtKey ? count >>> 1 : found === 0 ? 1 : index
    if (at === count) this.#addPage(new Page(), this.#keyBytes.toString("latin1", 0, key.length))
    else if (at === 0) {
      const page = this.#page
      this.#exchange(new Page())
      this.#addPage(page, page.key(0))
    } else {
      const page = this.#writable()
      const right = new Page(page.usedBytes - page.start(at) - at * entryOverheadBytes).append(page, at)
      page.count = at
      this.#addPage(right, right.key(0))
    }
    this.#moved()
  }

  /** Adds a page after that of the last search. */
  #addPage(page: Page, bound: Binary): void {
    const { pages, bounds } = this.#groups[this.#groupAt]!
    pages.splice(this.#pageAt + 1, 0, page)
    bounds.splice(this.#pageAt, 0, bound)
    this.#bytes += page.memoryBytes
    if (pages.length <= groupPagesMax) return
    const half = pages.length >>> 1
    this.#groups.splice(this.#groupAt + 1, 0, { pages: pages.splice(half), bounds: bounds.splice(half) })
    this.#bounds.splice(this.#groupAt, 0, bounds.pop()!)
  }

  /** The previous page takes over its range of keys, or the next one if there is none. */
  #removePage(at: number): void {
    const { pages, bounds } = this.#groups[this.#groupAt]!
    this.#bytes -= pages.splice(at, 1)[0]!.memoryBytes
    bounds.splice(Math.max(0, at - 1), 1)
    if (pages.length > 0) return
    this.#groups.splice(this.#groupAt, 1)
    this.#bounds.splice(Math.max(0, this.#groupAt - 1), 1)
  }

  /** Joins the page at this index in the group of the last search with the next page, if both are small. */
  #merge(at: number): boolean {
    const { pages } = this.#groups[this.#groupAt]!
    if (at < 0 || at + 1 >= pages.length) return false
    if (pages[at]!.usedBytes + pages[at + 1]!.usedBytes > mergedBytesMax) return false
    this.#pageAt = at
    this.#page = pages[at]!
    this.#writable().append(pages[at + 1]!, 0)
    this.#removePage(at + 1)
    return true
  }
}
