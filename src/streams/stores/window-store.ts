/** Stores with a value for each key and window: windows of a fixed size, and sessions. */
import type { Header } from "../../client/record.js"
import { type Binary, int32, int64, int64At } from "../binary.js"
import { type BinaryCodec, endOfTime, type Windowed } from "../codecs.js"
import { keyAndValue, type StoredCodec } from "../formats/stored-codec.js"
import type { StoreSettings, StoreSpec } from "../plan/graph.js"
import { checkedTime } from "./key-value-store.js"
import {
  accessWithoutTask,
  changelogRetention,
  restorerOf,
  type Row,
  rowTime,
  rowValue,
  type StoreAccess,
  type StoreEntry,
} from "./logged-store.js"
import { layoutForRestore, type TimeEntry, type TimeLayout, TimeStore } from "./time-store.js"
import { refuseUnknownOptions } from "../../client/options/unknown-options.js"

/** Windows that start in this time, or sessions that overlap it. Both ends are included. */
export interface TimeRange {
  readonly from?: number | undefined
  readonly to?: number | undefined
  readonly reverse?: boolean | undefined
}

/** Errors: ConfigError. */
export function checkedTimeRange(range: TimeRange = {}): TimeRange {
  refuseUnknownOptions("a range of time", range, { from: true, to: true, reverse: true })
  return range
}

export interface WindowReader<K, V> {
  /** Returns the value of a key in one window, or undefined if it has none. */
  get(key: Windowed<K>): V | undefined
  /** The windows of one key, oldest first. */
  fetch(key: K, range?: TimeRange): Iterable<StoreEntry<Windowed<K>, V>>
  /** The windows of all keys, oldest first. */
  fetchAll(range?: TimeRange): Iterable<StoreEntry<Windowed<K>, V>>
}

export interface WindowStore<K, V> extends WindowReader<K, V> {
  /** Stores a value. null deletes the window. */
  put(key: K, value: V | null, start: number): void
}

export interface SessionStore<K, V> extends WindowReader<K, V> {
  /** Stores a value. null deletes the session. */
  put(key: Windowed<K>, value: V | null): void
}

export abstract class WindowedValues extends TimeStore implements WindowReader<unknown, unknown> {
  abstract override keyOf(id: Binary, key?: unknown): Windowed<unknown>

  protected abstract matching(key: Binary | undefined, from: number, to: number, reverse: boolean): Iterable<TimeEntry>

  timestampOf(entry: TimeEntry): number {
    return rowTime(entry.row)
  }

  protected override rowAt(id: Binary, row: Binary | undefined): Row | undefined {
    const time = int64At(id, 1)
    return row === undefined || time < this.expiredBefore
      ? undefined
      : { value: this.values.decode(rowValue(row)), timestamp: this.timestampOf({ id, time, row }) }
  }

  get(key: Windowed<unknown>): unknown {
    return this.row(key)?.value
  }

  fetch(key: unknown, range?: TimeRange): Iterable<StoreEntry<Windowed<unknown>, unknown>> {
    return this.#entries(this.keys.encode(key), range)
  }

  fetchAll(range?: TimeRange): Iterable<StoreEntry<Windowed<unknown>, unknown>> {
    return this.#entries(undefined, range)
  }

  *#entries(key: Binary | undefined, range?: TimeRange): Iterable<StoreEntry<Windowed<unknown>, unknown>> {
    const { from = 0, to = endOfTime, reverse = false } = checkedTimeRange(range)
    for (const entry of this.matching(key, Math.max(from, this.keptFrom), to, reverse))
      yield {
        key: this.keyOf(entry.id),
        value: this.values.decode(rowValue(entry.row)),
        timestamp: this.timestampOf(entry),
      }
  }
}

export class Windows extends WindowedValues implements WindowStore<unknown, unknown> {
  #sequence = 0

  constructor(
    access: StoreAccess,
    keys: BinaryCodec,
    values: BinaryCodec,
    layout: TimeLayout,
    private readonly sizeMs: number,
  ) {
    super(access, keys, values, layout)
  }

  idOf(key: unknown): Binary {
    return this.idIn(this.keys.encode((key as Windowed<unknown>).key), (key as Windowed<unknown>).start)
  }

  idIn(key: Binary, start: number): Binary {
    return this.idAt(start, key, "\0\0\0\0")
  }

  keyOf(id: Binary, key: unknown = this.keys.decode(this.keyIn(id))): Windowed<unknown> {
    const start = int64At(id, 1)
    return { key, start, end: Math.min(start + this.sizeMs, endOfTime) }
  }

  protected matching(key: Binary | undefined, from: number, to: number, reverse: boolean): Iterable<TimeEntry> {
    return key === undefined ? this.between(from, to, reverse) : this.ofKey(key, from, to, reverse)
  }

  put(key: unknown, value: unknown, start: number): void {
    const now = this.access.writeTime()
    this.store(this.idIn(this.keys.encode(key), checkedTime(start)), this.encoded(value), now)
  }

  /** Adds an entry, also if the key has one at this time. It needs the index. */
  append(key: Binary, value: Binary, time: number, headers: readonly Header[]): void {
    let id: Binary
    do {
      this.#sequence = (this.#sequence + 1) & 0x7fffffff
      id = this.idAt(time, key, int32(this.#sequence))
      // The numbers start again with each task.
    } while (this.read(id) !== undefined)
    this.store(id, value, time, headers)
  }
}

export class Sessions extends WindowedValues implements SessionStore<unknown, unknown> {
  idOf(key: unknown): Binary {
    const window = key as Windowed<unknown>
    return this.idIn(this.keys.encode(window.key), window.start, window.end)
  }

  idIn(key: Binary, start: number, end: number): Binary {
    return this.idAt(end, key, int64(start))
  }

  keyOf(id: Binary, key: unknown = this.keys.decode(this.keyIn(id))): Windowed<unknown> {
    return { key, start: int64At(id, id.length - 8), end: int64At(id, 1) }
  }

  override timestampOf({ time }: TimeEntry): number {
    return time
  }

  protected *matching(key: Binary | undefined, from: number, to: number, reverse: boolean): Iterable<TimeEntry> {
    const later = key === undefined ? this.between(from, endOfTime, reverse) : this.ofKey(key, from, endOfTime, reverse)
    for (const entry of later) if (int64At(entry.id, entry.id.length - 8) <= to) yield entry
  }

  put(key: Windowed<unknown>, value: unknown): void {
    const now = this.access.writeTime()
    this.store(
      this.idIn(this.keys.encode(key.key), checkedTime(key.start), checkedTime(key.end)),
      this.encoded(value),
      now,
    )
  }
}

export interface WindowSettings extends StoreSettings {
  readonly key: StoredCodec
  readonly value: StoredCodec
  readonly retentionMs: number
  /** Entries stay this time longer than the retention. */
  readonly slackMs?: number
}

function timeSpec<Store extends TimeStore>(
  { key, value, retentionMs, slackMs = 0, ...settings }: WindowSettings,
  kind: "window" | "session" | "internal",
  hasIndex: boolean,
  create: (access: StoreAccess, keys: BinaryCodec, values: BinaryCodec, layout: TimeLayout) => Store,
): StoreSpec<Store> {
  const layout: TimeLayout = { suffixBytes: kind === "session" ? 8 : 4, hasIndex, keptMs: retentionMs + slackMs }
  const codecs = [key.binary, value.binary] as const
  return {
    ...settings,
    kind,
    expires: true,
    isTrimmed:
      settings.topicConfigs?.["retention.ms"] === undefined &&
      settings.topicConfigs?.["cleanup.policy"]?.includes("delete") !== false,
    codecs: kind === "internal" ? undefined : { key, value },
    parts: keyAndValue(key, value, 8 + layout.suffixBytes),
    topicConfigs: {
      // Each key of a join store is written once, so there is nothing to compact.
      "cleanup.policy": kind === "internal" ? "delete" : "compact,delete",
      "retention.ms": changelogRetention(retentionMs),
      ...settings.topicConfigs,
    },
    open: (access) => create(access, ...codecs, layout),
    // The newest entry may be far ahead of open windows, so only the changelog tells the time.
    restorer: (bytes) =>
      restorerOf(create({ ...accessWithoutTask(bytes), committedTime: -1 }, ...codecs, layoutForRestore(layout))),
  }
}

/** `isAligned`: all keys have the same windows, as with tumbling and hopping windows. */
export const windowSpec = (settings: WindowSettings, sizeMs: number, isAligned: boolean): StoreSpec<Windows> =>
  timeSpec(settings, "window", !isAligned, (...parts) => new Windows(...parts, sizeMs))

/** The records of one side of a join of two streams. */
export const joinSideSpec = (settings: WindowSettings): StoreSpec<Windows> =>
  timeSpec(settings, "internal", true, (...parts) => new Windows(...parts, 0))

export const sessionSpec = (settings: WindowSettings): StoreSpec<Sessions> =>
  timeSpec(settings, "session", true, (...parts) => new Sessions(...parts))
