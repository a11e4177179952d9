/**
 * The entries of window, session and join stores: ordered by a time, and removed when their retention is over.
 *
 * An id is "D", time, key, suffix. The key in the changelog is key, time, suffix. For windows the time is the start and
 * the suffix a sequence number of 4 bytes. For sessions they are the end and the start. With an index, "I", key, time,
 * suffix finds the entries of a key. Without, one lookup per distinct time does, which suits windows of a fixed size.
 */
import type { ConsumerRecord, Header } from "../../client/record.js"
import { type Binary, binaryOfBytes, bytesOf, int64, int64At, sized } from "../binary.js"
import type { BinaryCodec } from "../codecs.js"
import { changelogSlackMs, LoggedStore, noHeaders, rowTime, type StoreAccess, type Written } from "./logged-store.js"

export interface TimeLayout {
  readonly suffixBytes: 4 | 8
  readonly hasIndex: boolean
  /** Entries are kept while they are less than this time older than the newest one. */
  readonly keptMs: number
}

export interface TimeEntry {
  readonly id: Binary
  readonly time: number
  readonly row: Binary
}

/** The last header of a change that is ahead of the slowest upstream task: that task's time. 1 is the version. */
const limitHeader = "ottla.time1"
const writesPerExpiry = 512
/** Restored entries whose lead is measured at one commit. */
const measuredEntriesMax = 8192
const timeMax = Number.MAX_SAFE_INTEGER - 1

/**
 * After a crash without transactions, the changelog is ahead of the committed offsets. The records that are read again
 * need the entries of their time, so a restore keeps entries longer.
 */
export const layoutForRestore = (layout: TimeLayout): TimeLayout => ({
  ...layout,
  keptMs: layout.keptMs + Math.max(layout.keptMs, 60_000),
})

export abstract class TimeStore extends LoggedStore {
  #newest = -1
  #keptAtFlush: number
  #writes = 0
  /** How far the time of an entry can be after the timestamp of its record. A processor can write future windows. */
  #leadMsMax = 0
  /** The lead of the entries before this id is not known yet. Undefined: there are none. */
  #unmeasuredBefore: Binary | undefined = "E"
  /** Of the record that is being restored. */
  #restoredLimit = Number.POSITIVE_INFINITY

  constructor(
    access: StoreAccess,
    readonly keys: BinaryCodec,
    values: BinaryCodec,
    protected readonly layout: TimeLayout,
  ) {
    super(access, values)
    for (const [id] of access.bytes.range("D", "E", true)) {
      this.#newest = Math.min(int64At(id, 1), access.committedTime)
      break
    }
    this.#keptAtFlush = this.keptFrom
  }

  /** The oldest time whose entries are complete. */
  get keptFrom(): number {
    return Math.max(
      0,
      Math.min(this.#newest, this.access.timeLimit?.() ?? Number.POSITIVE_INFINITY) - this.layout.keptMs + 1,
    )
  }

  /** Entries before this time may be removed. A cached update of another table may still be joined with later ones. */
  get expiredBefore(): number {
    return this.cached === undefined ? this.keptFrom : this.#keptAtFlush
  }

  /** The changelog records with an earlier timestamp belong to expired entries. Undefined: not known yet. */
  changesNeededFrom(): number | undefined {
    if (this.#unmeasuredBefore !== undefined) {
      let left = measuredEntriesMax
      for (const [id, row] of this.access.bytes.range("D", this.#unmeasuredBefore, true)) {
        this.#leadMsMax = Math.max(this.#leadMsMax, int64At(id, 1) - rowTime(row))
        this.#unmeasuredBefore = id
        if (--left === 0) return undefined
      }
      this.#unmeasuredBefore = undefined
    }
    return this.expiredBefore - this.#leadMsMax - changelogSlackMs
  }

  override flushed(): void {
    this.#keptAtFlush = this.keptFrom
  }

  protected idAt(time: number, key: Binary, suffix: Binary): Binary {
    return `D${int64(time)}${key}${suffix}`
  }

  override keyIn(id: Binary): Binary {
    return id.slice(9, -this.layout.suffixBytes)
  }

  protected logKeyOf(id: Binary): Binary {
    return this.keyIn(id) + id.slice(1, 9) + id.slice(-this.layout.suffixBytes)
  }

  protected idOfLogKey(logKey: Binary): Binary {
    const { suffixBytes } = this.layout
    const keyBytes = logKey.length - 8 - suffixBytes
    if (keyBytes < 0) throw new Error("the key is too short to contain a window")
    return `D${logKey.slice(keyBytes, -suffixBytes)}${logKey.slice(0, keyBytes)}${logKey.slice(-suffixBytes)}`
  }

  #indexOf(id: Binary): Binary {
    return `I${sized(this.keyIn(id))}${id.slice(1, 9)}${id.slice(-this.layout.suffixBytes)}`
  }

  override write(id: Binary, value: Binary | null, timestamp: number): Written {
    const time = Math.min(int64At(id, 1), this.#restoredLimit)
    if (time > this.#newest) this.#newest = time
    if (++this.#writes % writesPerExpiry === 0) this.expire()
    if (this.layout.hasIndex) {
      if (value === null) this.access.bytes.delete(this.#indexOf(id))
      else this.access.bytes.put(this.#indexOf(id), "")
    }
    return super.write(id, value, timestamp)
  }

  override log(id: Binary, value: Binary | null, timestamp: number, headers: readonly Header[] = noHeaders): void {
    const limit = Math.max(0, this.access.timeLimit?.() ?? Number.POSITIVE_INFINITY)
    const time = int64At(id, 1)
    if (time - timestamp > this.#leadMsMax) this.#leadMsMax = time - timestamp
    const isAhead = time > limit
    super.log(
      id,
      value,
      timestamp,
      isAhead ? [...headers, { key: limitHeader, value: bytesOf(int64(limit)) }] : headers,
    )
  }

  override restore(record: ConsumerRecord): void {
    const last = record.headers.at(-1)
    const limit = last?.key === limitHeader ? last.value : null
    this.#restoredLimit = limit?.length === 8 ? int64At(binaryOfBytes(limit), 0) : Number.POSITIVE_INFINITY
    super.restore(record)
  }

  override expire(): void {
    const { bytes } = this.access
    let left = 4 * writesPerExpiry
    for (const [id] of bytes.range("D", `D${int64(this.expiredBefore)}`)) {
      bytes.delete(id)
      if (this.layout.hasIndex) bytes.delete(this.#indexOf(id))
      if (--left === 0) return
    }
  }

  /** The entries of all keys with `from` <= time <= `to`, ordered by time and key. */
  *between(from: number, to: number, isReversed = false): Iterable<TimeEntry> {
    if (to < from || to < 0) return
    const end = `D${int64(Math.min(to, timeMax) + 1)}`
    for (const [id, row] of this.access.bytes.range(`D${int64(Math.max(0, from))}`, end, isReversed))
      yield { id, time: int64At(id, 1), row }
  }

  /** The entries of one key with `from` <= time <= `to`, ordered by time. */
  *ofKey(key: Binary, from: number, to: number, isReversed = false): Iterable<TimeEntry> {
    if (to < from || to < 0) return
    if (!this.layout.hasIndex) return yield* this.#ofKeyWithoutIndex(key, from, to, isReversed)
    const prefix = `I${sized(key)}`
    const end = prefix + int64(Math.min(to, timeMax) + 1)
    for (const [entry] of this.access.bytes.range(prefix + int64(Math.max(0, from)), end, isReversed)) {
      const time = int64At(entry, prefix.length)
      const id = this.idAt(time, key, entry.slice(prefix.length + 8))
      yield { id, time, row: this.read(id)! }
    }
  }

  *#ofKeyWithoutIndex(key: Binary, first: number, last: number, isReversed: boolean): Iterable<TimeEntry> {
    for (let [from, to] = [first, last]; ;) {
      const [next] = this.between(from, to, isReversed)
      if (next === undefined) return
      const id = this.idAt(next.time, key, "\0\0\0\0")
      const row = this.read(id)
      if (row !== undefined) yield { id, time: next.time, row }
      if (isReversed) to = next.time - 1
      else from = next.time + 1
    }
  }
}
