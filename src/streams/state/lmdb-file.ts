/**
 * Keeps entries and their checkpoint in a file of the package lmdb.
 *
 * Reads are synchronous. A thread of lmdb writes each batch in one transaction.
 */
import { crc32c } from "../../core/base/crc32c.js"
import { thrownText } from "../../client/thrown-text.js"
import { type Disk, DiskError } from "../../core/env/env.js"
import { type Binary, bytesOf, copyBinary } from "../binary.js"
import { StreamsError } from "../errors.js"
import type { Entry } from "./byte-store.js"
import { checksumBytes, isIntact, keyChecksum, withChecksum } from "./entry-checksum.js"
import { hasIntactPages } from "./lmdb-pages.js"
import { neededBytes } from "./lmdb-size.js"
import { diskKeyBytesMax, longEntryOf, longRange, merged, shortKeyOf, withRestOfKey } from "./long-keys.js"
import { type EntryInPage, Page } from "./page.js"
import { UnusableFile } from "./snapshot-file.js"

/** The first byte of a value in a write buffer. */
export const presentMark = "\x01"
export const deletedMark = "\x00"

/** Ordinary keys start with 1 in the file. The header and the keys of `long-keys.ts` start with 0. */
type Key = Binary | { readonly short: Binary }
const headerKey: Key = { short: "" }
/** The first byte of the header in a file with checksums. Releases that do not know them refuse such a header. */
const checksumsMark = "\x02"
const binaryOfKey = (key: Key): Binary => (typeof key === "string" ? key : key.short)
const placeOf = (key: Key): Binary => (typeof key === "string" ? `\x01${key}` : `\x00${key.short}`)

export type Batch = readonly (Page | EntryInPage)[]

/** The part of lmdb's API that is used. */
interface Database {
  getBinaryFast(key: Key): Buffer | undefined
  getRange(options: { start: Key; end: Key | undefined; reverse: boolean }): Iterable<{ key: Key; value: Buffer }>
  getKeys(options: { start: Key; end: undefined; reverse: boolean }): Iterable<Key>
  put(key: Key | EntryInPage, value: Uint8Array): unknown
  remove(key: Key | EntryInPage): unknown
  batch(write: () => void): Promise<unknown>
  resetReadTxn(): void
  close(): Promise<void>
}

export interface Lmdb {
  open(options: Readonly<Record<string, unknown>>): Database
}

export function requireLmdb(load: () => unknown, store: string): Lmdb {
  try {
    return load() as Lmdb
  } catch (error) {
    throw new StreamsError(
      "LMDB_MISSING",
      `the store ${store} is on the disk, which needs the package lmdb. Run "npm install lmdb", or keep the store ` +
        `in memory (${thrownText(error).split("\n")[0]})`,
      error,
    )
  }
}

const keyEncoder = {
  writeKey(key: Key | EntryInPage, target: Buffer, at: number): number {
    const isShort = typeof key !== "string" && "short" in key
    target[at] = isShort ? 0 : 1
    if (isShort || typeof key === "string") {
      const bytes = isShort ? key.short : key
      copyBinary(bytes, target, at + 1)
      return at + 1 + bytes.length
    }
    const { page, index } = key
    let position = at + 1
    for (let from = page.start(index), end = page.keyEnd(index); from < end;) target[position++] = page.bytes[from++]!
    return position
  },
  readKey: (source: Buffer, start: number, end: number): Key =>
    source[start] === 0
      ? { short: source.toString("latin1", start + 1, end) }
      : source.toString("latin1", start + 1, end),
}

const freeBytesMin = 1 << 20
const lastKey = "\xff".repeat(diskKeyBytesMax)
/** A range is read in parts, so that no cursor stays open. Most ranges are short. */
const partEntriesMin = 4
const partEntriesMax = 256
const partBytesMax = 1 << 20
const copiedEntriesMax = 4096
const largeValueBytes = 8 << 10
const checkedLargeMax = 4096

const damaged = (path: string, reason: string): StreamsError =>
  new StreamsError(
    "UNREADABLE_STATE",
    `${path} is damaged: ${reason}. Stop the application and delete the folder of this file. Its stores are then ` +
      "restored from their changelogs; those without one start empty",
  )

/** Reads the whole file, if there is one. Errors: UnusableFile, DiskError; StreamsError if it is the only copy. */
export async function checkLmdbFile(disk: Disk, path: string, isOnlyCopy: boolean): Promise<void> {
  const size = (await disk.stat(path))?.size ?? 0
  if (size === 0) return
  const file = await disk.open(path)
  try {
    // A healthy file is short too if `#extend` has not run, so this does not prove that entries are lost.
    if (size < (await neededBytes(file))) {
      if (!isOnlyCopy || (await hasIntactPages(file)) !== true) throw new UnusableFile("its end is missing")
    } else if ((await hasIntactPages(file)) === false)
      throw isOnlyCopy ? damaged(path, "a page is not intact") : new UnusableFile("a page is damaged")
  } finally {
    await file.close()
  }
}

export class LmdbFile {
  readonly #database: Database
  readonly hasChecksums: boolean
  /** Intact keys with large values, so that lookups beside them do not read these again. */
  readonly #checkedLarge = new Set<Binary>()
  #hasLongKeys: boolean

  /** An existing file must have passed `checkLmdbFile`. Errors: DiskError and those of lmdb. */
  static async open(lmdb: Lmdb, disk: Disk, path: string, syncs: boolean): Promise<LmdbFile> {
    // lmdb ends the process if it cannot open a file. So its permissions and the free space are checked first.
    await (await disk.open(`${path}-lock`, { create: true })).close()
    const file = await disk.open(path, { create: true })
    const size = await file.size().finally(() => file.close())
    if (size === 0 && (await disk.freeBytes(path)).free < freeBytesMin) throw new DiskError("ENOSPC", "create", path)
    return new LmdbFile(lmdb, disk, path, syncs)
  }

  private constructor(
    lmdb: Lmdb,
    private readonly disk: Disk,
    private readonly path: string,
    syncs: boolean,
  ) {
    this.#database = lmdb.open({
      ...{ path, noSubdir: true, encoding: "binary", keyEncoder, noSync: !syncs },
      // A batch has succeeded only when it is on the disk.
      overlappingSync: false,
      // Otherwise a failed write rejects a promise of lmdb that nothing can handle.
      eventTurnBatching: false,
    })
    const header = this.#database.getBinaryFast(headerKey)
    // Without a header, the file has only entries that its journal writes again.
    this.hasChecksums = header === undefined || header.toString("latin1", 0, 1) === checksumsMark
    const [first] = this.#database.getRange({ start: { short: "\0" }, end: undefined, reverse: false })
    this.#hasLongKeys = typeof first?.key === "object"
  }

  /** Errors: UnusableFile. */
  get header(): string | undefined {
    const stored = this.#database.getBinaryFast(headerKey)
    if (stored === undefined || !this.hasChecksums) return stored?.toString("utf8", 0, stored.length)
    if (!isIntact("", stored)) throw new UnusableFile("its header is damaged")
    return stored.toString("utf8", checksumsMark.length, stored.length - checksumBytes)
  }

  /** Errors: StreamsError. */
  get(key: Binary): Binary | undefined {
    if (key.length <= diskKeyBytesMax) return this.#read(key)
    const stored = this.#read({ short: shortKeyOf(key) })
    return stored && longEntryOf(key, stored)[1]
  }

  #read(key: Key): Binary | undefined {
    const stored = this.#database.getBinaryFast(key)
    if (stored !== undefined) return this.#valueIn(stored, binaryOfKey(key))
    if (this.#reaches(key, false) || this.#reaches(key, true)) throw this.#damaged()
    return undefined
  }

  /**
   * Checks the first entry from the key on, in one direction, and returns whether it has this key. A damaged key
   * misleads the search for others. Such a search ends beside it, or beside a key that is on the wrong side.
   */
  #reaches(key: Key, reverse: boolean): boolean {
    if (!this.hasChecksums) return false
    for (const found of this.#database.getKeys({ start: key, end: undefined, reverse })) {
      const [place, wanted] = [placeOf(found), placeOf(key)]
      if (reverse ? place > wanted : place < wanted) throw this.#damaged()
      if (!this.#checkedLarge.has(place)) this.#checkKey(found)
      return place === wanted
    }
    return false
  }

  #checkKey(key: Key): void {
    const stored = this.#database.getBinaryFast(key)
    if (stored === undefined || !isIntact(binaryOfKey(key), stored)) throw this.#damaged()
    if (stored.length < largeValueBytes) return
    if (this.#checkedLarge.size >= checkedLargeMax) this.#checkedLarge.clear()
    this.#checkedLarge.add(placeOf(key))
  }

  /** The buffer is shared, and only its property `length` says where it ends. */
  #valueIn(stored: Buffer, key: Binary): Binary {
    if (!this.hasChecksums) return stored.toString("latin1", 0, stored.length)
    if (isIntact(key, stored)) return stored.toString("latin1", 0, stored.length - checksumBytes)
    throw this.#damaged()
  }

  #damaged(): StreamsError {
    return damaged(this.path, "an entry has a wrong checksum or place")
  }

  /** Like `ByteStore.range`, but it may miss later writes. */
  range(from: Binary, to: Binary | undefined, isReversed: boolean): Generator<Entry> {
    const ordinary = this.#range(false, from, to, isReversed)
    if (!this.#hasLongKeys) return ordinary
    const long = longRange((low, high) => this.#range(true, low, high, isReversed), from, to, isReversed)
    return merged(ordinary, long, isReversed)
  }

  *#range(isShort: boolean, from: Binary, to: Binary | undefined, isReversed: boolean): Generator<Entry> {
    let last: Binary | undefined
    for (let limit = partEntriesMin; ; limit = Math.min(partEntriesMax, limit * 4)) {
      const first = (last ?? (isReversed ? (to ?? lastKey) : from)).slice(0, diskKeyBytesMax)
      const start = isShort ? { short: first || "\0" } : first
      const part: Entry[] = []
      let bytes = 0
      let hasMore = false
      const end = isReversed ? headerKey : undefined
      if (this.#reaches(start, !isReversed) && this.#database.getBinaryFast(start) === undefined) throw this.#damaged()
      for (const { key: found, value } of this.#database.getRange({ start, end, reverse: isReversed })) {
        const key = binaryOfKey(found)
        // The key that ends the range can be damaged too.
        const checked = this.#valueIn(value, key)
        if ((typeof found !== "string") !== isShort) break
        const isBelow = key < from
        const isAbove = to !== undefined && key >= to
        if (isReversed ? isBelow : isAbove) break
        if (isBelow || isAbove || key === last) continue
        part.push([key, checked])
        bytes += value.length
        hasMore = part.length === limit || bytes >= partBytesMax
        if (hasMore) break
      }
      yield* part
      if (!hasMore) return
      last = part.at(-1)![0]
    }
  }

  /** Applies a part of a write buffer, and the header if there is one: all of it or nothing. */
  async write(batch: Batch, header: string | undefined): Promise<void> {
    await this.#transaction(() => {
      for (const part of batch)
        if (!(part instanceof Page)) this.#writeEntry(part)
        else for (let index = 0; index < part.count; index++) this.#writeEntry({ page: part, index })
      if (header !== undefined)
        this.#put(headerKey, keyChecksum(""), Buffer.from(this.hasChecksums ? checksumsMark + header : header))
    })
    if (header !== undefined) await this.#extend()
  }

  async #transaction(write: () => void): Promise<void> {
    try {
      await this.#database.batch(write)
    } catch (error) {
      // This promise rejects with the error of the system.
      await (error as { commitError?: Promise<never> }).commitError
      throw error
    }
    this.#database.resetReadTxn()
  }

  /** Writes all entries and the header to an empty file, which gives them checksums. */
  async copyTo(target: LmdbFile): Promise<void> {
    let last: Key = headerKey
    for (let isDone = false; !isDone;) {
      const part: [Key, Buffer][] = []
      let bytes = 0
      for (const { key, value } of this.#database.getRange({ start: last, end: undefined, reverse: false })) {
        if (placeOf(key) === placeOf(last)) continue
        part.push([key, withChecksum(keyChecksum(binaryOfKey(key)), value)])
        bytes += value.length
        if (part.length === copiedEntriesMax || bytes >= partBytesMax) break
      }
      last = part.at(-1)?.[0] ?? last
      isDone = part.length === 0
      await target.#transaction(() => {
        for (const entry of part) target.#database.put(...entry)
      })
    }
    await target.write([], this.header)
  }

  #put(key: Key | EntryInPage, checksumOfKey: number, value: Uint8Array): void {
    this.#database.put(key, this.hasChecksums ? withChecksum(checksumOfKey, value) : value)
  }

  #writeEntry(entry: EntryInPage): void {
    const { page, index } = entry
    const mark = page.keyEnd(index)
    if (mark - page.start(index) > diskKeyBytesMax) this.#writeLong(page.key(index), page.value(index))
    else if (page.bytes[mark] === 0) this.#database.remove(entry)
    else
      this.#put(
        entry,
        crc32c(page.bytes, page.start(index), mark),
        new Uint8Array(page.bytes.buffer, mark + 1, page.valueBytes(index) - 1),
      )
  }

  #writeLong(key: Binary, marked: Binary): void {
    const short = shortKeyOf(key)
    this.#hasLongKeys = true
    if (marked === deletedMark) this.#database.remove({ short })
    else this.#put({ short }, keyChecksum(short), bytesOf(withRestOfKey(key, marked.slice(1))))
  }

  /** lmdb does not write its last pages if they are free. The next start would take that for a cut file. */
  async #extend(): Promise<void> {
    const file = await this.disk.open(this.path)
    try {
      const bytes = await neededBytes(file)
      if ((await file.size()) < bytes) await file.write([Buffer.alloc(1)], bytes - 1)
    } finally {
      await file.close()
    }
  }

  close(): Promise<void> {
    return this.#database.close()
  }
}
