/** Remembers the previous values of the writes to a memory store, so that it can be set back to the last commit. */
import { type Binary, copyBinary } from "../binary.js"
import type { ByteStore, Entry } from "./byte-store.js"
import type { MemoryStore } from "./memory-store.js"

const logBytesMin = 1024
const noLog = Buffer.alloc(0)

export class UndoableStore implements ByteStore {
  /** False while a changelog is applied, whose records are committed. */
  remembers = false
  /** Keys and values of all writes so far. */
  writtenBytes = 0
  /** For each write: the key, the previous value, and the lengths of both. -1: the key was missing. */
  #log = noLog
  #end = 0

  constructor(
    /** May be replaced while nothing is uncommitted. */
    public entries: MemoryStore,
    /** Shared by the stores of a thread. */
    private readonly total: { uncommittedBytes: number },
  ) {}

  get isCommitted(): boolean {
    return this.#end === 0
  }

  get(key: Binary): Binary | undefined {
    return this.entries.get(key)
  }

  put(key: Binary, value: Binary): void {
    if (this.remembers) this.#remember(key)
    this.writtenBytes += key.length + value.length
    this.entries.put(key, value)
  }

  delete(key: Binary): void {
    if (this.remembers) this.#remember(key)
    this.writtenBytes += key.length
    this.entries.delete(key)
  }

  range(from: Binary, to: Binary | undefined, isReversed?: boolean): Iterable<Entry> {
    return this.entries.range(from, to, isReversed)
  }

  commit(): void {
    if (this.#end < this.#log.length / 4) this.#log = noLog
    this.total.uncommittedBytes -= this.#end
    this.#end = 0
  }

  rollBack(): void {
    const log = this.#log
    let at = this.#end
    this.commit()
    this.entries.withoutLimit(() => {
      while (at > 0) {
        const valueLength = log.readInt32LE(at - 4)
        const keyEnd = at - 8 - Math.max(0, valueLength)
        at = keyEnd - log.readInt32LE(at - 8)
        const key = log.toString("latin1", at, keyEnd)
        if (valueLength < 0) this.entries.delete(key)
        else this.entries.put(key, log.toString("latin1", keyEnd, keyEnd + valueLength))
      }
    })
  }

  #remember(key: Binary): void {
    const value = this.entries.get(key)
    const start = this.#end
    const end = start + key.length + (value?.length ?? 0) + 8
    if (end > this.#log.length) {
      const larger = Buffer.allocUnsafeSlow(Math.max(logBytesMin, end * 2))
      this.#log.copy(larger, 0, 0, start)
      this.#log = larger
    }
    const log = this.#log
    copyBinary(key, log, start)
    if (value !== undefined) copyBinary(value, log, start + key.length)
    log.writeInt32LE(key.length, end - 8)
    log.writeInt32LE(value?.length ?? -1, end - 4)
    this.total.uncommittedBytes += end - start
    this.#end = end
  }
}
