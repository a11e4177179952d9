/**
 * Maps the keys of a part of a log to the offset of their last record, in bounded memory.
 *
 * An entry has 16 bytes: the fingerprint of the key (`key-hash.ts`) and the offset relative to the first one. Kafka's
 * entries have 24 bytes, so more keys fit into the same memory.
 *
 * Almost every lookup waits for the memory, because the entries are in random places. So keys are looked up in groups:
 * first `prepare` for each key, then `load` once, which waits for many places at the same time, and then `put` or
 * `get`. This takes a third of the time.
 */
import type { Random } from "../../../core/env/env.js"
import { KeyHash } from "./key-hash.js"

/** Keys of one group. */
export const keysAtOnceMax = 256

const entryWords = 4
export const keyEntryBytes = 4 * entryWords
/** Relative offsets are stored plus one in 32 bits, because 0 marks a free entry. */
const relativeOffsetMax = 0xfffffffe

export interface KeyMapLimits {
  /** `log.cleaner.dedupe.buffer.size` */
  readonly bytesMax: number
  /** Largest share of the entries in use. `log.cleaner.io.buffer.load.factor` */
  readonly loadFactor: number
  /** The part of the log has at most this number of keys, so less memory may be enough. */
  readonly keysMost: number
}

export class KeyMap {
  readonly #entries: Int32Array
  readonly #slots: number
  readonly #keysMax: number
  readonly #hash: KeyHash
  /**
   * For each key of the group: its fingerprint, and the entry where the search for it begins. The last word is spare.
   */
  readonly #group = new Int32Array(entryWords * keysAtOnceMax + 1)
  #size = 0

  /** All offsets are at least `firstOffset`. */
  constructor(
    readonly firstOffset: number,
    { bytesMax, loadFactor, keysMost }: KeyMapLimits,
    random: Pick<Random, "bytes">,
  ) {
    const wanted = Math.ceil(keysMost / loadFactor) + 1
    this.#slots = Math.max(2, Math.min(Math.floor(bytesMax / keyEntryBytes), wanted))
    // One entry always stays free, so that each search ends.
    this.#keysMax = Math.max(1, Math.min(this.#slots - 1, Math.floor(this.#slots * loadFactor)))
    this.#entries = new Int32Array(this.#slots * entryWords)
    this.#hash = new KeyHash(random)
  }

  get size(): number {
    return this.#size
  }

  /** The key at `[at, at + length)` is number `index` of the group. */
  prepare(index: number, bytes: Uint8Array, at: number, length: number): void {
    const group = this.#group
    const to = index * entryWords
    this.#hash.write(bytes, at, length, group, to)
    // Sequential keys have regular fingerprints. Mixing distributes them over the table.
    let mixed = group[to]! ^ Math.imul(group[to + 1]!, 0x9e3779b1)
    mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b)
    mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35)
    mixed ^= mixed >>> 16
    group[to + 3] = Math.floor(((mixed >>> 0) / 4294967296) * this.#slots)
  }

  /** Reads the entries of the first `count` keys of the group, so that the processor has them in its cache. */
  load(count: number): void {
    const group = this.#group
    const entries = this.#entries
    let sum = 0
    for (let at = 3; at < count * entryWords; at += entryWords) sum ^= entries[group[at]! * entryWords]!
    // Without a use of the result, the compiler would remove the loop.
    group[entryWords * keysAtOnceMax] = sum
  }

  /**
   * Stores the offset of a record with key `index` of the group. It is larger than all offsets before. Returns false
   * without a change if there is no room for a new key or such an offset.
   */
  put(index: number, offset: number): boolean {
    const relative = offset - this.firstOffset
    if (relative > relativeOffsetMax) return false
    const entries = this.#entries
    const entry = this.#find(index)
    if (entries[entry + 3] === 0) {
      if (this.#size >= this.#keysMax) return false
      this.#size++
      const from = index * entryWords
      for (let word = 0; word < 3; word++) entries[entry + word] = this.#group[from + word]!
    }
    entries[entry + 3] = relative + 1
    return true
  }

  /** Offset of the last record with key `index` of the group. -1: there is none. */
  get(index: number): number {
    const stored = this.#entries[this.#find(index) + 3]!
    return stored === 0 ? -1 : this.firstOffset + (stored >>> 0) - 1
  }

  /** The entry of the key, or the free one where it belongs. */
  #find(index: number): number {
    const entries = this.#entries
    const group = this.#group
    const from = index * entryWords
    const a = group[from]!
    const b = group[from + 1]!
    const c = group[from + 2]!
    let entry = group[from + 3]! * entryWords
    while (entries[entry + 3] !== 0) {
      if (entries[entry] === a && entries[entry + 1] === b && entries[entry + 2] === c) break
      entry += entryWords
      if (entry === entries.length) entry = 0
    }
    return entry
  }
}
