/**
 * Holds the entries of idempotency keys in memory, and decides SyncKey.
 *
 * The age of a key is monotonic time, which starts again when it is loaded. So no wrong clock ends a key early.
 */
import { Buffer } from "node:buffer"
import type { Clock } from "../env/env.js"
import { type ErrorCode, Errors } from "./errors.js"
import type { RequestOf, ResponseOf } from "./message.js"
import type { syncKey } from "./messages/sync-key.js"

export type KeyRequest = RequestOf<typeof syncKey>
export type KeyResponse = ResponseOf<typeof syncKey>

export interface KeyRecord {
  readonly key: string
  readonly index: number
  /** Null removes this entry and all later ones. */
  readonly value: Buffer | null
}

export interface KeyDecision {
  readonly records: readonly KeyRecord[]
  readonly response: KeyResponse
}

/** A key is kept for this time after its last entry or renewal. */
export const keyLifeMs = 600_000
/** New keys can use this share of the budget. The rest is for requests that have begun. */
export const newKeysShare = 0.9
/** Memory beside the content of the entries. */
const bytesPerKey = 200
const bytesPerEntry = 32
const responseBytesMax = 1 << 20
const expiredAtOnceMax = 10_000

export const refusedKey = (errorCode: ErrorCode): KeyResponse => ({ errorCode, count: 0, entries: [], leaders: [] })

export class KeyTable {
  bytes = 0
  /** Oldest first. Entries are Latin-1 strings, which need much less memory than buffers. */
  readonly #keys = new Map<string, { readonly entries: string[]; readonly usedMs: number }>()

  constructor(private readonly clock: Pick<Clock, "monotonicMs">) {}

  has(key: string): boolean {
    return this.#keys.has(key)
  }

  first(key: string): Buffer | undefined {
    const entry = this.#keys.get(key)?.entries[0]
    return entry === undefined ? undefined : Buffer.from(entry, "latin1")
  }

  /** `usedShare`: of the budget. */
  decide({ key, known, entry, renews }: KeyRequest, usedShare: number): KeyDecision {
    const all = this.#keys.get(key)?.entries ?? []
    if (renews && all.length > 0) this.#renew(key, all)
    if (entry.length > 0 && known === all.length) {
      if (usedShare >= (known === 0 ? newKeysShare : 1))
        return { records: [], response: refusedKey(Errors.THROTTLING_QUOTA_EXCEEDED) }
      const response = { errorCode: Errors.NONE, count: known + 1, entries: [entry], leaders: [] }
      return { records: [{ key, index: known, value: entry }], response }
    }
    const entries: Buffer[] = []
    for (let index = known, bytes = 0; index < all.length && bytes < responseBytesMax; index++) {
      entries.push(Buffer.from(all[index]!, "latin1"))
      bytes += all[index]!.length
    }
    return { records: [], response: { errorCode: Errors.NONE, count: all.length, entries, leaders: [] } }
  }

  replay({ key, index, value }: KeyRecord): void {
    const entries = this.#keys.get(key)?.entries ?? []
    // Compaction has removed earlier entries, so the key has expired.
    if (index > entries.length) return
    if (this.#keys.delete(key)) this.bytes -= bytesPerKey
    for (const removed of entries.splice(index)) this.bytes -= bytesPerEntry + removed.length
    if (value !== null) {
      entries.push(value.toString("latin1"))
      this.bytes += bytesPerEntry + value.length
    }
    if (entries.length === 0) return
    this.bytes += bytesPerKey
    // Most keys have two entries. A copy has no spare places.
    this.#renew(key, entries.length === 2 ? entries.slice() : entries)
  }

  #renew(key: string, entries: string[]): void {
    this.#keys.delete(key)
    this.#keys.set(key, { entries, usedMs: this.clock.monotonicMs() })
  }

  /** Tombstones for the oldest expired keys. The last entry comes first, so a crash leaves none without its key. */
  expired(): KeyRecord[] {
    const records: KeyRecord[] = []
    const oldestMs = this.clock.monotonicMs() - keyLifeMs
    for (const [key, { entries, usedMs }] of this.#keys) {
      if (usedMs > oldestMs || records.length >= expiredAtOnceMax) break
      for (let index = entries.length - 1; index >= 0; index--) records.push({ key, index, value: null })
    }
    return records
  }
}
