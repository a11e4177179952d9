/**
 * Collects the writes of a large restore in the order of their arrival, and sorts only their keys when they are saved.
 *
 * Sorted pages move each value several times, and a third of their memory is unused. A call that needs them turns this
 * buffer into an ordinary memory store.
 */
import type { Binary } from "../binary.js"
import type { Entry } from "./byte-store.js"
import { MemoryStore } from "./memory-store.js"
import { type EntryInPage, entryOverheadBytes, Page } from "./page.js"

export const draftPageBytes = 128 << 10
/** Limits the pause for sorting. */
export const unsortedEntriesMax = 65_536
/** The objects of an entry in the heap, without the bytes of its key. */
const indexBytes = 112

export class DraftBuffer extends MemoryStore {
  /** Undefined: the entries are in the memory store. */
  #unsorted: Map<Binary, EntryInPage> | undefined = new Map()
  #unsortedBytes = 0
  #pages: Page[] = []

  constructor(
    private readonly grown: (bytes: number) => void,
    /** Pages of earlier buffers. New memory would cause full garbage collections. */
    private readonly sparePages: Page[] = [],
  ) {
    super(grown)
  }

  override get bytes(): number {
    return super.bytes + this.#unsortedBytes
  }

  override get size(): number {
    return this.#unsorted?.size ?? super.size
  }

  override get(key: Binary): Binary | undefined {
    if (this.#unsorted === undefined) return super.get(key)
    const entry = this.#unsorted.get(key)
    return entry?.page.value(entry.index)
  }

  override put(key: Binary, value: Binary): void {
    const size = key.length + value.length + entryOverheadBytes
    if (this.size === unsortedEntriesMax || size > draftPageBytes / 4) this.#sort()
    if (this.#unsorted === undefined) return void super.put(key, value)
    let page = this.#pages.at(-1)
    if (page === undefined || page.freeBytes < size) {
      page = this.sparePages.pop() ?? new Page(0, draftPageBytes)
      page.count = 0
      this.#pages.push(page)
      this.#grow(page.memoryBytes)
    }
    this.#unsorted.set(key, { page, index: page.count })
    page.push(key, value)
    this.#grow(indexBytes + key.length)
  }

  override delete(key: Binary): void {
    this.#sort()
    super.delete(key)
  }

  override range(from: Binary, to: Binary | undefined, isReversed?: boolean): Generator<Entry> {
    this.#sort()
    return super.range(from, to, isReversed)
  }

  override freeze(): Page[] {
    this.#sort()
    return super.freeze()
  }

  override clear(): void {
    this.#take()
    super.clear()
  }

  /** Gives the pages to later buffers. Nothing may read this one afterwards. */
  release(sparePagesMax: number): void {
    for (const page of this.#pages.splice(0)) if (this.sparePages.length < sparePagesMax) this.sparePages.push(page)
  }

  /** Returns the entries in the order of their keys. Undefined: they are in sorted pages. */
  inOrder(): EntryInPage[] | undefined {
    const entries = this.#unsorted
    return entries && [...entries.keys()].sort().map((key) => entries.get(key)!)
  }

  #sort(): void {
    if (this.#unsorted !== undefined)
      for (const [key, { page, index }] of this.#take()) super.put(key, page.value(index))
  }

  #take(): Iterable<[Binary, EntryInPage]> {
    const entries = this.#unsorted ?? []
    this.#unsorted = undefined
    this.#pages = []
    this.#grow(-this.#unsortedBytes)
    return entries
  }

  #grow(bytes: number): void {
    this.#unsortedBytes += bytes
    this.grown(bytes)
  }
}
