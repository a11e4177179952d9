/**
 * Keeps entries and their checkpoint in a file of the package lmdb.
 *
 * Reads are synchronous. A thread of lmdb writes each batch in one transaction.
 */
import { thrownText } from "../../client/thrown-text.js"
import { type Disk, DiskError } from "../../env/env.js"
import { type Binary, copyBinary } from "../binary.js"
import { StreamsError } from "../errors.js"
import type { Entry } from "./byte-store.js"
import type { Page } from "./page.js"
import { UnusableFile } from "./snapshot-file.js"

export const diskKeyBytesMax = 1977
/** The first byte of a value in a write buffer. */
export const presentMark = "\x01"
export const deletedMark = "\x00"

/** The keys of entries start with 1 in the file. */
const headerKey = Symbol("header")
type Key = Binary | typeof headerKey
/** A key that is copied from its page, without a string. */
interface KeyInPage {
  readonly page: Page
  index: number
}

/** The part of lmdb's API that is used. */
interface Database {
  getBinaryFast(key: Key): Buffer | undefined
  getRange(options: { start: Key; end: Key | undefined; reverse: boolean }): Iterable<{ key: Key; value: Buffer }>
  put(key: Key | KeyInPage, value: Uint8Array): unknown
  remove(key: KeyInPage): unknown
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
  writeKey(key: Key | KeyInPage, target: Buffer, at: number): number {
    target[at] = key === headerKey ? 0 : 1
    if (key === headerKey) return at + 1
    if (typeof key === "string") {
      copyBinary(key, target, at + 1)
      return at + 1 + key.length
    }
    const { page, index } = key
    let position = at + 1
    for (let from = page.start(index), end = page.keyEnd(index); from < end; ) target[position++] = page.bytes[from++]!
    return position
  },
  readKey: (source: Buffer, start: number, end: number): Key =>
    source[start] === 0 ? headerKey : source.toString("latin1", start + 1, end),
}

const magic = Buffer.from(new Uint32Array([0xbeefc0de]).buffer)
/** The two pages that describe the file. */
const fileBytesMin = 8192
const freeBytesMin = 1 << 20
const lastKey = "\xff".repeat(diskKeyBytesMax)
/** A range is read in parts, so that no cursor stays open. Most ranges are short. */
const partEntriesMin = 4
const partEntriesMax = 256
const partBytesMax = 1 << 20

export class LmdbFile {
  readonly #database: Database

  /** Errors: UnusableFile, DiskError and those of lmdb. */
  static async open(lmdb: Lmdb, disk: Disk, path: string, syncs: boolean): Promise<LmdbFile> {
    // lmdb ends the process if it cannot open a file. So its permissions and its start are checked first.
    await (await disk.open(`${path}-lock`, { create: true })).close()
    const file = await disk.open(path, { create: true })
    try {
      const size = await file.size()
      const start = Buffer.alloc(32)
      await file.read(start, 0, start.length, 0)
      if (size > 0 && (size < fileBytesMin || !start.includes(magic))) throw new UnusableFile("it is no file of lmdb")
      if (size === 0 && (await disk.freeBytes(path)).free < freeBytesMin) throw new DiskError("ENOSPC", "create", path)
    } finally {
      await file.close()
    }
    return new LmdbFile(lmdb, path, syncs)
  }

  private constructor(lmdb: Lmdb, path: string, syncs: boolean) {
    this.#database = lmdb.open({
      ...{ path, noSubdir: true, encoding: "binary", keyEncoder, noSync: !syncs },
      // A batch has succeeded only when it is on the disk.
      overlappingSync: false,
      // Otherwise a failed write rejects a promise of lmdb that nothing can handle.
      eventTurnBatching: false,
    })
  }

  get header(): string | undefined {
    return this.#read(headerKey, "utf8")
  }

  get(key: Binary): Binary | undefined {
    return key.length > diskKeyBytesMax ? undefined : this.#read(key, "latin1")
  }

  #read(key: Key, encoding: BufferEncoding): string | undefined {
    // The buffer is shared, and only its property `length` says where the value ends.
    const value = this.#database.getBinaryFast(key)
    return value?.toString(encoding, 0, value.length)
  }

  /** Like `ByteStore.range`, but it may miss later writes. */
  *range(from: Binary, to: Binary | undefined, isReversed: boolean): Generator<Entry> {
    let last: Binary | undefined
    for (let limit = partEntriesMin; ; limit = Math.min(partEntriesMax, limit * 4)) {
      const start = (last ?? (isReversed ? (to ?? lastKey) : from)).slice(0, diskKeyBytesMax)
      const part: Entry[] = []
      let bytes = 0
      let hasMore = false
      const end = isReversed ? headerKey : undefined
      for (const { key, value } of this.#database.getRange({ start, end, reverse: isReversed })) {
        if (key === headerKey) break
        const isBelow = key < from
        const isAbove = to !== undefined && key >= to
        if (isReversed ? isBelow : isAbove) break
        if (isBelow || isAbove || key === last) continue
        part.push([key, value.toString("latin1", 0, value.length)])
        bytes += value.length
        hasMore = part.length === limit || bytes >= partBytesMax
        if (hasMore) break
      }
      yield* part
      if (!hasMore) return
      last = part.at(-1)![0]
    }
  }

  /** Applies pages of a write buffer, and the header if there is one: all of it or nothing. */
  async write(pages: readonly Page[], header: string | undefined): Promise<void> {
    const database = this.#database
    try {
      await database.batch(() => {
        for (const page of pages) {
          const memory = page.bytes.buffer
          for (const key = { page, index: 0 }; key.index < page.count; key.index++) {
            const mark = page.keyEnd(key.index)
            if (page.bytes[mark] === 0) database.remove(key)
            else database.put(key, new Uint8Array(memory, mark + 1, page.valueBytes(key.index) - 1))
          }
        }
        if (header !== undefined) database.put(headerKey, Buffer.from(header))
      })
    } catch (error) {
      // This promise rejects with the error of the system.
      await (error as { commitError?: Promise<never> }).commitError
      throw error
    }
    database.resetReadTxn()
  }

  close(): Promise<void> {
    return this.#database.close()
  }
}
