/**
 * A store that keeps the earlier values of each key for some time, ordered by their timestamps.
 *
 * The latest values are the rows of a key-value store. "V", key, time holds each version, and "T", time, key orders the
 * versions for their removal. "S" holds the highest time.
 *
 * The history ends before the settled time if that is lower, because a repartition topic mixes the backlogs of several
 * tasks. The changelog then has that time in a header, so that a restore keeps the same versions.
 */
import type { ConsumerRecord, Header } from "../../client/record.js"
import { type Binary, binaryOfBytes, bytesOf, int64, int64At, keyAfter, prefixEnd, sized } from "../binary.js"
import type { BinaryCodec } from "../codecs.js"
import { keyAndValue, type StoredCodec } from "../formats/stored-codec.js"
import type { StoreSettings, StoreSpec } from "../plan/graph.js"
import { KeyValues } from "./key-value-store.js"
import {
  accessWithoutTask,
  changelogRetention,
  noHeaders,
  restorerOf,
  type Row,
  type StoreAccess,
  type Written,
} from "./logged-store.js"

const deleted = "\0"
const present = "\x01"
const writesPerExpiry = 256
const settledHeader = "settled"

const versionsOf = (id: Binary): Binary => `V${sized(id)}`

export class VersionedValues extends KeyValues {
  #time: number
  #writes = 0
  /** Of the last record of the changelog, during a restore. */
  #settledTime = Number.POSITIVE_INFINITY

  constructor(
    access: StoreAccess,
    keys: BinaryCodec,
    values: BinaryCodec,
    private readonly historyMs: number,
  ) {
    super(access, keys, values)
    const stored = access.bytes.get("S")
    this.#time = stored === undefined ? -1 : int64At(stored, 0)
  }

  override get isVersioned(): boolean {
    return true
  }

  get #historyStart(): number {
    return Math.min(this.#time, this.access.settled?.().streamTime ?? this.#settledTime) - this.historyMs
  }

  #isBeforeHistory(time: number): boolean {
    return time < this.#time - this.historyMs && time < this.#historyStart
  }

  override restore(record: ConsumerRecord): void {
    const settled = record.headers.find(({ key }) => key === settledHeader)?.value
    this.#settledTime = settled ? int64At(binaryOfBytes(settled), 0) : Number.POSITIVE_INFINITY
    super.restore(record)
  }

  override write(id: Binary, value: Binary | null, timestamp: number): Written {
    if (this.#isBeforeHistory(timestamp)) return "refused"
    const { bytes } = this.access
    if (timestamp > this.#time) {
      this.#time = timestamp
      bytes.put("S", int64(timestamp))
    }
    if (++this.#writes % writesPerExpiry === 0) this.expire()
    const version = versionsOf(id) + int64(timestamp)
    bytes.put(version, value === null ? deleted : present + value)
    bytes.put(`T${int64(timestamp)}${id}`, "")
    for (const _ of bytes.range(keyAfter(version), prefixEnd(versionsOf(id)))) return "older"
    return super.write(id, value, timestamp)
  }

  /** Logs the latest version again after an earlier one, because compaction keeps only the last record of a key. */
  override log(id: Binary, value: Binary | null, timestamp: number, given: readonly Header[] = noHeaders): void {
    const settled = this.access.settled?.().streamTime ?? this.#time
    const own = settled < this.#time ? [{ key: settledHeader, value: bytesOf(int64(settled)) }] : noHeaders
    super.log(id, value, timestamp, own.length === 0 ? given : [...given, ...own])
    if (timestamp >= this.#time) return
    const versions = versionsOf(id)
    const [latest] = this.access.bytes.range(keyAfter(versions + int64(timestamp)), prefixEnd(versions), true)
    if (latest === undefined) return
    const [version, stored] = latest
    super.log(id, stored === deleted ? null : stored.slice(1), int64At(version, versions.length), own)
  }

  override row(key: unknown, asOf?: number): Row | undefined {
    const latest = super.row(key)
    if (asOf === undefined || (latest !== undefined && latest.timestamp <= asOf)) return latest
    if (asOf < 0 || this.#isBeforeHistory(asOf)) return undefined
    const versions = versionsOf(this.idOf(key))
    const end = versions + int64(Math.min(asOf, this.#time) + 1)
    for (const [version, value] of this.access.bytes.range(versions, end, true))
      return value === deleted
        ? undefined
        : { value: this.values.decode(value.slice(1)), timestamp: int64At(version, versions.length) }
    return undefined
  }

  /** A time before the first version gets that version. The join decides whether the record meets it. */
  override rowFor(key: unknown, time?: number): Row | undefined {
    const row = this.row(key, time)
    if (row !== undefined || time === undefined || this.#isBeforeHistory(time)) return row
    const versions = versionsOf(this.idOf(key))
    const [first] = this.access.bytes.range(versions, prefixEnd(versions))
    const start = first === undefined ? -1 : int64At(first[0], versions.length)
    return start > time ? this.row(key, start) : undefined
  }

  /** The row that the key had at this time may have been removed. */
  hasForgotten(key: unknown, time: number): boolean {
    return this.#isBeforeHistory(time) && this.row(key, time) === undefined
  }

  /** A version before the history is needed only while no later one is before the history too. */
  override expire(): void {
    const { bytes } = this.access
    let left = 4 * writesPerExpiry
    for (const [entry] of bytes.range("T", `T${int64(Math.max(0, this.#historyStart))}`)) {
      const versions = versionsOf(entry.slice(9))
      const version = versions + entry.slice(1, 9)
      for (const [older] of bytes.range(versions, version)) bytes.delete(older)
      const [later] = bytes.get(version) === deleted ? bytes.range(keyAfter(version), prefixEnd(versions)) : [version]
      // A deletion that a row follows shows that this row is not the first.
      if (later === undefined) bytes.delete(version)
      bytes.delete(entry)
      if (--left === 0) return
    }
  }
}

export function versionedSpec(
  settings: StoreSettings,
  key: StoredCodec,
  value: StoredCodec,
  historyMs: number,
): StoreSpec<KeyValues> {
  const codecs = [key.binary, value.binary] as const
  return {
    ...settings,
    kind: "versioned",
    codecs: { key, value },
    parts: keyAndValue(key, value),
    topicConfigs: {
      "cleanup.policy": "compact",
      "min.compaction.lag.ms": changelogRetention(historyMs),
      ...settings.topicConfigs,
    },
    open: (access) => new VersionedValues(access, ...codecs, historyMs),
    restorer: (bytes) => restorerOf(new VersionedValues(accessWithoutTask(bytes), ...codecs, historyMs)),
  }
}
