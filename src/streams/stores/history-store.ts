/**
 * Keeps the versions of the rows of a table that are not its present rows: replaced rows and deletions.
 *
 * "V", key, start holds a version, and is in the changelog. "R" or "D", end, id orders the rows and the deletions for
 * their removal, and "N" has their bytes. Each version has its own key in the changelog, so compaction removes none.
 */
import { type Binary, int32, int32At, int64, int64At, prefixEnd, sized } from "../binary.js"
import type { StoreSettings, StoreSpec } from "../plan/graph.js"
import {
  accessWithoutTask,
  allSettled,
  LoggedStore,
  restorerOf,
  rowTime,
  rowValue,
  type StoreAccess,
  type Written,
} from "./logged-store.js"
import { unchanged } from "./store-codec.js"

/** Versions that no waiting record needs stay for records that arrive late: these bytes of a task, for this time. */
export const spareBytesMax = 4 << 20
export const spareVersionMs = 86_400_000
const writesPerExpiry = 256
/** The memory of the two entries of a version, beside its id and its value. */
const versionBytes = 200

/** It is stored, so the text must not change. */
export const historyShape = "history"

export interface Version {
  readonly start: number
  /** The start of the next version. For a deletion that nothing follows, its own start. */
  readonly end: number
  /** Null: the row was deleted. */
  readonly value: Binary | null
  /** Of a deletion, the partition of its record. */
  readonly partition: number
}

const versionsOf = (key: Binary): Binary => `V${sized(key)}`
const encoded = ({ end, value, partition }: Version): Binary =>
  int64(end) + (value === null ? `D${int32(partition)}` : `R${value}`)
const orderOf = (id: Binary, value: Binary): Binary => value[8] + value.slice(0, 8) + id

function decoded(id: Binary, row: Binary): Version {
  const stored = rowValue(row)
  const [start, end] = [int64At(id, id.length - 8), int64At(stored, 0)]
  if (stored[8] === "R") return { start, end, value: stored.slice(9), partition: -1 }
  return { start, end, value: null, partition: int32At(stored, 9) }
}

export class History extends LoggedStore {
  #writes = 0

  constructor(access: StoreAccess) {
    super(access, unchanged)
  }

  idOf(key: unknown): Binary {
    return key as Binary
  }

  keyOf(id: Binary): Binary {
    return id
  }

  override keyIn(id: Binary): Binary {
    return id.slice(5, -8)
  }

  protected logKeyOf(id: Binary): Binary {
    return id.slice(1)
  }

  protected idOfLogKey(logKey: Binary): Binary {
    return `V${logKey}`
  }

  /** An estimate of the memory of all versions. */
  get bytes(): number {
    const stored = this.access.bytes.get("N")
    return stored === undefined ? 0 : int64At(stored, 0)
  }

  override write(id: Binary, value: Binary | null, timestamp: number): Written {
    const { bytes } = this.access
    const before = bytes.get(id)
    if (before !== undefined) bytes.delete(orderOf(id, rowValue(before)))
    if (value !== null) bytes.put(orderOf(id, value), "")
    const sizeOf = (stored: Binary | null): number =>
      stored === null ? 0 : versionBytes + 2 * id.length + stored.length
    bytes.put("N", int64(this.bytes + sizeOf(value) - sizeOf(before === undefined ? null : rowValue(before))))
    return super.write(id, value, timestamp)
  }

  /** The last version of a key that starts before this time. */
  before(key: Binary, time: number): Version | undefined {
    const [found] = this.access.bytes.range(versionsOf(key), versionsOf(key) + int64(time), true)
    return found && decoded(...found)
  }

  /** The versions of a key that start at this time or later. */
  *from(key: Binary, time: number): Iterable<Version> {
    const versions = versionsOf(key)
    for (const found of this.access.bytes.range(versions + int64(time), prefixEnd(versions))) yield decoded(...found)
  }

  /** Errors: RefusedChange. */
  put(key: Binary, version: Version): void {
    if (++this.#writes % writesPerExpiry === 0) this.expire()
    this.store(versionsOf(key) + int64(version.start), encoded(version), this.access.writeTime())
  }

  delete(key: Binary, { start }: Version): void {
    this.store(versionsOf(key) + int64(start), null, this.access.writeTime())
  }

  /** A deletion also keeps out an older row from another partition, so it stays until those have arrived. */
  override expire(): void {
    const { joinedMs, processedMs } = this.access.settled?.() ?? allSettled
    this.#expire("R", joinedMs)
    this.#expire("D", processedMs)
  }

  #expire(order: "R" | "D", settledMs: number): void {
    const { bytes } = this.access
    const nowMs = this.access.writeTime()
    let left = 4 * writesPerExpiry
    for (const [entry] of bytes.range(order, order + int64(Math.floor(Math.min(settledMs, nowMs)) + 1))) {
      const id = entry.slice(9)
      if (left-- === 0 || (this.bytes <= spareBytesMax && nowMs - rowTime(bytes.get(id)!) < spareVersionMs)) return
      this.store(id, null, nowMs)
    }
  }
}

export function historySpec(settings: StoreSettings): StoreSpec<History> {
  return {
    ...settings,
    kind: "internal",
    shape: historyShape,
    codecs: undefined,
    topicConfigs: { "cleanup.policy": "compact", ...settings.topicConfigs },
    open: (access) => new History(access),
    restorer: (bytes) => restorerOf(new History(accessWithoutTask(bytes))),
  }
}
