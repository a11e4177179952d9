/**
 * The part that all stores share: entries in a ByteStore, and a changelog record for each change.
 *
 * An entry has an id, from which the key of its changelog record follows, and a row: its time in 8 bytes and its value.
 */
import type { ConsumerRecord, Header } from "../../client/record.js"
import { type Binary, binaryOfBytes, int64, int64At } from "../binary.js"
import type { BinaryCodec } from "../codecs.js"
import type { ByteStore } from "../state/byte-store.js"

/** Moments at which the records existed that a task has processed since, wherever they were on their way. -1: none. */
export interface Settled {
  /** Wall time, for the streams that are joined with a history. */
  readonly joinedMs: number
  /** Wall time and stream time, for all inputs of joins and versioned tables. */
  readonly processedMs: number
  readonly streamTime: number
}

const endless = Number.POSITIVE_INFINITY
export const allSettled: Settled = { joinedMs: endless, processedMs: endless, streamTime: endless }

export interface StoreAccess {
  readonly bytes: ByteStore
  /** Stream time at the last commit. A store may have later entries, if a process has stopped between two commits. */
  readonly committedTime: number
  /** The time of the slowest upstream task. Later entries do not end the retention of others. */
  timeLimit?(): number
  /** Records that are not settled can need old versions. */
  settled?(): Settled
  /** Returns the time of the record in work. Throws if the store must not change now. */
  writeTime(): number
  /** Throws if the changelog would refuse a record of this size and time. */
  check?(store: LoggedStore, id: Binary, bytes: number, timestamp: number, value: Binary | null): void
  log(key: Binary, value: Binary | null, timestamp: number, headers: readonly Header[]): void
}

/** For queries from outside a task, and for restoring. */
export const accessWithoutTask = (bytes: ByteStore): StoreAccess => ({
  bytes,
  committedTime: Number.POSITIVE_INFINITY,
  writeTime: () => {
    throw new Error("only a processor can change a store")
  },
  log: () => {},
})

export interface StoreEntry<K, V> {
  readonly key: K
  readonly value: V
  readonly timestamp: number
}

export interface Row {
  readonly value: unknown
  readonly timestamp: number
}

export const noHeaders: readonly never[] = Object.freeze([])

/** What a batch needs for one change beside its key and value, with the header that a store may add. */
const framingBytes = 112
const headerFramingBytes = 8

export const rowOf = (value: Binary, timestamp: number): Binary => int64(timestamp) + value
export const rowTime = (row: Binary): number => int64At(row, 0)
export const rowValue = (row: Binary): Binary => row.slice(8)

/** Only versioned stores have the results "older" and "refused". */
export type Written = "latest" | "older" | "refused"

export interface UpdateWatcher {
  /** Joins of tables do not find the new row yet, unless `isFirst`: then no row of this key was sent before. */
  begin(key: unknown, isFirst: boolean): void
  end(): void
}

export abstract class LoggedStore {
  /** The cache of the operator that writes this store, by id. */
  cached: ReadonlyMap<Binary, { readonly before: Binary | undefined; readonly isSent: boolean }> | undefined
  readonly watchers: UpdateWatcher[] = []

  constructor(
    protected readonly access: StoreAccess,
    readonly values: BinaryCodec,
  ) {}

  abstract idOf(key: unknown): Binary

  abstract keyOf(id: Binary): unknown

  protected abstract logKeyOf(id: Binary): Binary

  protected abstract idOfLogKey(logKey: Binary): Binary

  read(id: Binary): Binary | undefined {
    return this.access.bytes.get(id)
  }

  /** The bytes of the key, without a window. */
  keyIn(id: Binary): Binary {
    return this.logKeyOf(id)
  }

  /** Call it before a `write` that will be logged. Errors: RefusedChange. */
  check(id: Binary, value: Binary | null, timestamp: number, headers: readonly Header[] = noHeaders): void {
    let bytes = framingBytes + id.length + (value?.length ?? 0)
    for (const header of headers)
      bytes += headerFramingBytes + Buffer.byteLength(header.key) + Buffer.byteLength(header.value ?? "")
    this.access.check?.(this, id, bytes, timestamp, value)
  }

  /** Changes the entry without a changelog record. */
  write(id: Binary, value: Binary | null, timestamp: number): Written {
    if (value === null) this.access.bytes.delete(id)
    else this.access.bytes.put(id, rowOf(value, timestamp))
    return "latest"
  }

  log(id: Binary, value: Binary | null, timestamp: number, headers: readonly Header[] = noHeaders): void {
    this.access.log(this.logKeyOf(id), value, timestamp, headers)
  }

  /** Changes the entry and writes its changelog record. */
  store(id: Binary, value: Binary | null, timestamp: number, headers?: readonly Header[]): Written {
    this.check(id, value, timestamp, headers)
    const written = this.write(id, value, timestamp)
    if (written !== "refused") this.log(id, value, timestamp, headers)
    return written
  }

  /** The row of a table with this key. */
  row(key: unknown, _asOf?: number): Row | undefined {
    const id = this.idOf(key)
    return this.rowAt(id, this.read(id))
  }

  /** The row that a record of a stream with this time meets. */
  rowFor(key: unknown, _time?: number): Row | undefined {
    return this.row(key)
  }

  /** The row as the next operators know it: without an update that waits in the cache. */
  sentRow(key: unknown): Row | undefined {
    if (!this.cached?.size) return this.row(key)
    const id = this.idOf(key)
    const update = this.cached.get(id)
    return this.rowAt(id, update === undefined || update.isSent ? this.read(id) : update.before)
  }

  /** `send` makes an update of `key` visible to joins of tables, and passes it to the next operators. */
  watched(key: unknown, send: () => void, isFirst = false): void {
    for (const watcher of this.watchers) watcher.begin(key, isFirst)
    try {
      send()
    } finally {
      for (const watcher of this.watchers) watcher.end()
    }
  }

  protected rowAt(_id: Binary, row: Binary | undefined): Row | undefined {
    return row === undefined ? undefined : { value: this.values.decode(rowValue(row)), timestamp: rowTime(row) }
  }

  restore({ key, value, timestamp }: ConsumerRecord): void {
    if (key === null) return
    this.write(this.idOfLogKey(binaryOfBytes(key)), value === null ? null : binaryOfBytes(value), timestamp)
  }

  /** All caches of the task are empty. */
  flushed(): void {}

  /** Removes a bounded number of entries whose retention is over. It is called at each commit. */
  expire(): void {}

  protected encoded(value: unknown): Binary | null {
    return value === null || value === undefined ? null : this.values.encode(value)
  }
}

export function restorerOf(store: LoggedStore): (record: ConsumerRecord) => void {
  return (record) => store.restore(record)
}

/** Java keeps the changelog of a store with a retention one day longer than the store. */
export const changelogSlackMs = 86_400_000

export const changelogRetention = (retentionMs: number): string =>
  retentionMs >= 2 ** 62 ? "9223372036854775807" : String(retentionMs + changelogSlackMs)
