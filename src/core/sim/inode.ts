/**
 * One simulated file: its contents in the page cache and on the disk.
 *
 * Tracks which pages are not on the disk yet, and changes them in a sync, a failed sync and a power cut (fault model:
 * `disk.ts`). Names, time and errors are handled elsewhere. Invariant: a page that is neither dirty nor lost has the
 * same contents in the cache and on the disk.
 */
import type { SeededRandom } from "./random.js"
import { WriteErrors } from "./write-errors.js"

/** Size of a page: the unit of the page cache and of writes to the disk. */
export const pageBytes = 4096
export const sectorBytes = 512

/** Probabilities for data that was not synced before a power cut. */
export interface PowerCut {
  /** A dirty page is written to the disk completely. */
  keep: number
  /** A dirty page that is not kept is written in part: each sector independently. */
  tear: number
  /** A sector beyond the old end of the file that is not kept contains garbage instead of zeros. */
  garbage: number
}

/** The pages that a sync has to write, as they were when it was called. */
export interface SyncSnapshot {
  readonly pages: { page: number; version: number; bytes: Buffer }[]
  readonly size: number
  readonly truncations: number
}

export class Inode {
  modifiedMs = 0
  /** Write errors since the machine has power. */
  writeErrors = new WriteErrors()
  /** Counts changes other than appends. When it changes, a checker that has read the file must read it again. */
  rewrites = 0
  /** Space that `Disk.allocate` has given to the file. It has no content, and so costs no memory. */
  allocatedBytes = 0
  #size = 0
  #durableSize = 0
  #cached: Buffer = Buffer.alloc(0)
  #durable: Buffer = Buffer.alloc(0)
  /** Page number to the version of its last change. */
  readonly #dirty = new Map<number, number>()
  /** Page number to the version that a sync has stored last. */
  readonly #synced = new Map<number, number>()
  /** Pages that a failed sync marked as clean although they are not on the disk. */
  readonly #lost = new Set<number>()
  /**
   * Blocks that ext4 has allocated for a page and never marked as written, because the write failed. The disk returns
   * zeros for them, whatever is written, until they are truncated or the machine restarts.
   */
  readonly #unwritten = new Set<number>()
  /** Pages that the disk cannot read until they are written as a whole. The cache does not have them. */
  readonly unreadable = new Set<number>()
  #version = 0
  #truncations = 0
  /** Bytes on the disk after the new end of the file, while the truncation is not synced. */
  #cutOff: { from: number; bytes: Buffer } | undefined

  constructor(readonly id: number) {}

  get size(): number {
    return this.#size
  }

  get dirtyPages(): number {
    return this.#dirty.size
  }

  read(target: Uint8Array, offset: number, length: number, position: number): number {
    const count = Math.max(0, Math.min(length, this.#size - position))
    if (count > 0) target.set(this.#cached.subarray(position, position + count), offset)
    return count
  }

  /** Whether an unreadable page has bytes of this range. With equal positions: whether this position divides one. */
  hasUnreadable(from: number, to: number): boolean {
    for (const page of this.unreadable) if (page * pageBytes < to && from < (page + 1) * pageBytes) return true
    return false
  }

  /** Returns a copy of the contents that programs read. */
  contents(): Buffer {
    return Buffer.from(this.#cached.subarray(0, this.#size))
  }

  /** Returns a new file with the contents that programs read. All of it is on the disk. */
  copy(id: number): Inode {
    const twin = new Inode(id)
    twin.modifiedMs = this.modifiedMs
    twin.#cached = this.contents()
    twin.#durable = this.contents()
    twin.#size = twin.#durableSize = this.#size
    return twin
  }

  /**
   * Returns the contents between two positions without copying them. Do not store the result: it changes with the file.
   */
  view(from: number, to: number): Buffer {
    return this.#cached.subarray(from, Math.min(to, this.#size))
  }

  /** Returns whether the disk has the same bytes between two positions as the page cache. */
  isDurable(from: number, to: number): boolean {
    return to <= this.#durableSize && this.#cached.compare(this.#durable, from, to, from, to) === 0
  }

  /** Returns whether the disk has these bytes at the position. */
  hasOnDisk(bytes: Buffer, position: number): boolean {
    const end = position + bytes.length
    return end <= this.#durableSize && bytes.compare(this.#durable, position, end) === 0
  }

  write(bytes: Uint8Array, position: number): void {
    if (bytes.length === 0) return
    const end = position + bytes.length
    if (position < this.#size) this.rewrites += 1
    if (end > this.#cached.length) this.#cached = grown(this.#cached, end)
    this.#cached.set(bytes, position)
    for (const page of this.unreadable)
      if (position <= page * pageBytes && (page + 1) * pageBytes <= end) this.unreadable.delete(page)
    this.#touch(Math.min(position, this.#size), end)
    this.#size = Math.max(this.#size, end)
  }

  truncate(size: number): void {
    this.rewrites += 1
    if (size >= this.#size) {
      if (size > this.#cached.length) this.#cached = grown(this.#cached, size)
      this.#touch(this.#size, size)
      this.#size = size
      return
    }
    this.#cached.fill(0, size, this.#size)
    this.#size = size
    this.#truncations += 1
    const firstGone = Math.ceil(size / pageBytes)
    for (const page of this.#dirty.keys()) if (page >= firstGone) this.#dirty.delete(page)
    for (const pages of [this.#lost, this.#unwritten, this.unreadable])
      for (const page of pages) if (page >= firstGone) pages.delete(page)
    if (size >= this.#durableSize) return
    const earlier = this.#cutOff
    const newlyCut = Buffer.from(this.#durable.subarray(size, Math.max(size, earlier?.from ?? this.#durableSize)))
    if (earlier === undefined) this.#cutOff = { from: size, bytes: newlyCut }
    else if (size < earlier.from) this.#cutOff = { from: size, bytes: Buffer.concat([newlyCut, earlier.bytes]) }
    // The last pages may be missing on the disk.
    this.#durable.subarray(size, this.#durableSize).fill(0)
    this.#durableSize = size
  }

  #touch(from: number, to: number): void {
    this.#version += 1
    for (let page = Math.floor(from / pageBytes); page * pageBytes < to; page++) {
      this.#dirty.set(page, this.#version)
      this.#lost.delete(page)
    }
  }

  /** Returns a copy of a page as programs read it, up to the end of the file. */
  #page(page: number): Buffer {
    const from = page * pageBytes
    return Buffer.from(this.#cached.subarray(from, Math.max(from, Math.min(this.#size, from + pageBytes))))
  }

  /** The kernel writes one dirty page to the disk early. The page may become dirty again later. */
  writeBackOne(random: SeededRandom): void {
    if (this.#dirty.size === 0) return
    const page = random.pick([...this.#dirty.keys()])
    // After a power cut, only data before the synced end of the file is readable. The size changes with a sync, or by
    // chance in a power cut.
    this.#store(page, this.#page(page))
  }

  /** Writes a whole page to the disk, with zeros after the end of the file. */
  #store(page: number, bytes: Uint8Array): void {
    const at = page * pageBytes
    if (at + pageBytes > this.#durable.length) this.#durable = grown(this.#durable, at + pageBytes)
    if (this.#unwritten.has(page)) return void this.#lost.add(page)
    this.#durable.set(bytes, at)
    if (bytes.length < pageBytes) this.#durable.fill(0, at + bytes.length, at + pageBytes)
  }

  beginSync(): SyncSnapshot {
    const pages = [...this.#dirty].map(([page, version]) => ({ page, version, bytes: this.#page(page) }))
    return { pages, size: this.#size, truncations: this.#truncations }
  }

  finishSync(snapshot: SyncSnapshot): void {
    for (const { page, version, bytes } of snapshot.pages) {
      // A sync of the file system can overtake one of the file. A disk gets the writes of a page in their order.
      if (version < (this.#synced.get(page) ?? 0)) continue
      this.#synced.set(page, version)
      this.#store(page, bytes)
      if (this.#dirty.get(page) === version) this.#dirty.delete(page)
    }
    // The file was truncated during the sync: the truncated part is zero on the disk, whatever the snapshot contains.
    const truncated = snapshot.truncations !== this.#truncations
    this.#durableSize = truncated
      ? Math.min(this.#size, Math.max(this.#durableSize, Math.min(snapshot.size, this.#size)))
      : Math.max(this.#durableSize, snapshot.size)
    if (truncated) this.#durable.fill(0, this.#durableSize)
    this.#cutOff = undefined
  }

  /**
   * Writes some pages of the sync to the disk and loses the others. All of them count as clean. Returns true if pages
   * were lost.
   */
  failSync(snapshot: SyncSnapshot, random: SeededRandom, keepsUnwritten = false): boolean {
    let anyLost = false
    for (const [index, { page, version, bytes }] of snapshot.pages.entries()) {
      if (this.#dirty.get(page) !== version) continue
      this.#dirty.delete(page)
      const last = index === snapshot.pages.length - 1
      if (random.chance(0.5) && (anyLost || !last)) this.#store(page, bytes)
      else {
        this.#lost.add(page)
        if (keepsUnwritten && page * pageBytes >= this.#durableSize) {
          // An unwritten block reads as zeros, also if an early write-back has stored the page.
          this.#store(page, Buffer.alloc(0))
          this.#unwritten.add(page)
        }
        anyLost = true
      }
    }
    if (anyLost) this.writeErrors.note()
    return anyLost
  }

  /** Drops the page cache: pages that a failed sync lost have their old contents again. */
  evict(): void {
    this.rewrites += 1
    for (const page of this.#lost) {
      const at = page * pageBytes
      const end = Math.min(this.#size, at + pageBytes)
      this.#cached.fill(0, at, end)
      this.#durable.copy(this.#cached, at, at, Math.min(end, this.#durable.length))
    }
    this.#lost.clear()
    this.#unwritten.clear()
  }

  /** Returns a copy of the bytes on the disk. */
  medium(from: number, to: number): Buffer {
    return Buffer.from(this.#durable.subarray(from, Math.max(from, Math.min(to, this.#size, this.#durableSize))))
  }

  get lostPages(): number {
    return this.#lost.size
  }

  powerCut(random: SeededRandom, how: PowerCut): void {
    this.rewrites += 1
    let size = this.#durableSize
    const cut = this.#cutOff
    const dirty = [...this.#dirty.keys()].sort((a, b) => a - b)
    if (cut !== undefined && random.chance(0.5)) {
      // The truncation is undone, so data that was written after it is lost.
      for (const page of dirty) if ((page + 1) * pageBytes <= cut.from) this.#cutPage(page, random, how, size)
      size = cut.from + cut.bytes.length
      if (size > this.#durable.length) this.#durable = grown(this.#durable, size)
      this.#durable.set(cut.bytes, cut.from)
    } else {
      if (this.#size > size) size = random.pick([size, this.#size, random.between(size, this.#size)])
      for (const page of dirty) this.#cutPage(page, random, how, this.#durableSize)
    }
    if (size > this.#durable.length) this.#durable = grown(this.#durable, size)
    this.#durable.fill(0, size)
    this.#durableSize = size
    this.#size = size
    this.#cached = Buffer.from(this.#durable)
    this.#dirty.clear()
    this.#lost.clear()
    this.#unwritten.clear()
    this.#cutOff = undefined
    this.writeErrors = new WriteErrors()
  }

  #cutPage(page: number, random: SeededRandom, how: PowerCut, durableSize: number): void {
    const now = Buffer.concat([this.#page(page)], pageBytes)
    if (random.chance(how.keep)) {
      this.#store(page, now)
      return
    }
    const torn = random.chance(how.tear)
    for (let at = 0; at < pageBytes; at += sectorBytes) {
      const position = page * pageBytes + at
      if (torn && random.chance(0.5)) this.#storeSector(position, now.subarray(at, at + sectorBytes))
      else if (position >= durableSize && random.chance(how.garbage))
        this.#storeSector(position, random.bytes(sectorBytes))
    }
  }

  #storeSector(position: number, bytes: Uint8Array): void {
    if (this.#unwritten.has(Math.floor(position / pageBytes))) return
    if (position + bytes.length > this.#durable.length) this.#durable = grown(this.#durable, position + bytes.length)
    this.#durable.set(bytes, position)
  }

  /** Changes bytes on the disk and in the cache without an error, as a decaying disk does. */
  corrupt(position: number, change: (byte: number) => number): void {
    if (position >= this.#size) return
    this.rewrites += 1
    this.#cached[position] = change(this.#cached[position]!)
    if (position < this.#durable.length) this.#durable[position] = this.#cached[position]!
  }
}

function grown(bytes: Buffer, least: number): Buffer {
  const larger = Buffer.alloc(Math.ceil(Math.max(least, bytes.length * 2, pageBytes) / pageBytes) * pageBytes)
  bytes.copy(larger)
  return larger
}
