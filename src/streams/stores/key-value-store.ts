/** A store with one value for each key, in the order of the bytes of the keys. */
import { type Binary, keyAfter, prefixEnd } from "../binary.js"
import type { BinaryCodec } from "../codecs.js"
import { keyAndValue, type StoredCodec, type StoredPart } from "../formats/stored-codec.js"
import type { StoreSettings, StoreSpec } from "../plan/graph.js"
import {
  accessWithoutTask,
  LoggedStore,
  restorerOf,
  rowTime,
  rowValue,
  type StoreAccess,
  type StoreEntry,
} from "./logged-store.js"
import { unchanged } from "./store-codec.js"
import { refuseUnknownOptions } from "../../client/options/unknown-options.js"
import { type Time, timeMs } from "../../client/options/time.js"

/** Both ends are included. Keys are compared by their bytes. */
export interface KeyRange<K> {
  readonly from?: K | undefined
  readonly to?: K | undefined
  /** Only keys whose bytes start with the bytes of this key. */
  readonly prefix?: K | undefined
  readonly reverse?: boolean | undefined
}

/** Errors: ConfigError. */
export function checkedKeyRange<K>(range: KeyRange<K> = {}): KeyRange<K> {
  refuseUnknownOptions("a range of keys", range, { from: true, to: true, prefix: true, reverse: true })
  return range
}

export interface KeyValueReader<K, V> {
  /** Returns the value of a key, or undefined if it has none. */
  get(key: K): V | undefined
  /** Returns the value of a key with its time. In a versioned store, `asOf` selects the version of an earlier time. */
  entry(key: K, asOf?: number): StoreEntry<K, V> | undefined
  /** Returns the entries in a range of keys, or all of them. */
  range(range?: KeyRange<K>): Iterable<StoreEntry<K, V>>
}

export interface KeyValueStore<K, V> extends KeyValueReader<K, V> {
  /** Stores a value. null deletes the key. The default of `timestamp` is the time of the record in work. */
  put(key: K, value: V | null, timestamp?: Time): void
  /** Removes a key with its value. */
  delete(key: K): void
}

/** An id is this letter and the key, because a key may be empty. */
const rows = "K"

export class KeyValues<K = unknown, V = unknown> extends LoggedStore implements KeyValueStore<K, V> {
  constructor(
    access: StoreAccess,
    protected readonly keys: BinaryCodec,
    values: BinaryCodec,
  ) {
    super(access, values)
  }

  idOf(key: unknown): Binary {
    if (key === null || key === undefined) throw new Error(`${key} cannot be the key in a store`)
    return rows + this.keys.encode(key)
  }

  keyOf(id: Binary): K {
    return this.keys.decode(id.slice(1)) as K
  }

  protected logKeyOf(id: Binary): Binary {
    return id.slice(1)
  }

  protected idOfLogKey(logKey: Binary): Binary {
    return rows + logKey
  }

  get(key: K): V | undefined {
    return this.row(key)?.value as V | undefined
  }

  entry(key: K, asOf?: number): StoreEntry<K, V> | undefined {
    if (asOf !== undefined && !this.isVersioned) throw new Error("asOf needs a store with the option `versioned`")
    const row = this.row(key, asOf)
    return row && { key, value: row.value as V, timestamp: row.timestamp }
  }

  get isVersioned(): boolean {
    return false
  }

  *range(range?: KeyRange<K>): Iterable<StoreEntry<K, V>> {
    const { from, to, prefix, reverse } = checkedKeyRange(range)
    let start = prefix === undefined ? rows : this.idOf(prefix)
    let end = prefixEnd(start)!
    if (from !== undefined && this.idOf(from) > start) start = this.idOf(from)
    if (to !== undefined && this.idOf(to) < end) end = keyAfter(this.idOf(to))
    if (start >= end) return
    for (const [id, row] of this.access.bytes.range(start, end, reverse))
      yield {
        key: this.keyOf(id),
        value: this.values.decode(rowValue(row)) as V,
        timestamp: rowTime(row),
      }
  }

  put(key: K, value: V | null, timestamp?: Time): void {
    const now = this.access.writeTime()
    this.store(this.idOf(key), this.encoded(value), checkedTime(timestamp ?? now))
  }

  delete(key: K): void {
    this.put(key, null)
  }
}

export function checkedTime(time: Time): number {
  const ms = timeMs(time)
  if (Number.isSafeInteger(ms) && ms >= 0) return ms
  throw new Error(`${String(time)} is not a time: it must be a whole number of milliseconds, and not negative`)
}

export function keyValueSpec(settings: StoreSettings, key: StoredCodec, value: StoredCodec): StoreSpec<KeyValues> {
  const open = (access: StoreAccess): KeyValues => new KeyValues(access, key.binary, value.binary)
  return {
    ...settings,
    kind: "keyValue",
    codecs: { key, value },
    parts: keyAndValue(key, value),
    topicConfigs: { "cleanup.policy": "compact", ...settings.topicConfigs },
    open,
    restorer: (bytes) => restorerOf(open(accessWithoutTask(bytes))),
  }
}

export type RawStore = KeyValues<Binary, Binary>

/** A store whose operator builds the bytes of keys and values. */
export function rawSpec(settings: StoreSettings, parts: readonly StoredPart[] = []): StoreSpec<RawStore> {
  const open = (access: StoreAccess): RawStore => new KeyValues(access, unchanged, unchanged)
  return {
    ...settings,
    kind: "internal",
    codecs: undefined,
    parts,
    topicConfigs: { "cleanup.policy": "compact", ...settings.topicConfigs },
    open,
    restorer: (bytes) => restorerOf(open(accessWithoutTask(bytes))),
  }
}
