/**
 * Tells a request what all requests with its Idempotency-Key have begun and stored.
 *
 * An entry is appended only if its writer knows all earlier ones. So a record is in at most one batch that may be
 * stored, also if requests run at the same time.
 */
import { Buffer } from "node:buffer"
import { ClientError, TimeoutError } from "../../../client/errors.js"
import type { KeyRequest, KeyResponse } from "../../../core/protocol/key-table.js"
import { otherBody } from "../../../core/http/idempotency.js"
import { Problem } from "../../../core/http/problem.js"
import { storingProblem } from "../../../client/http-problems.js"
import type { Place } from "../records/produce-results.js"
import { type BatchEnd, decodeEntry, encodeEntry, type KeyEntry, type NewEntry } from "./key-entries.js"

export type KeyedBatch = KeyEntry["begun"][number] & {
  readonly id: number
  /** The entry that has begun it. */
  readonly entry: KeyEntry
  /** Several requests may have sent it, so none of them knows that it is not stored. */
  isShared: boolean
  end: BatchEnd | undefined
}

export const noBytes: Buffer = Buffer.alloc(0)
/** The digest of all bodies with lines. Each line has its own. */
export const linesDigest: Buffer = noBytes

/** Returns the error of a request or a broker, and throws any other. */
export function expected(error: unknown): Problem | ClientError {
  if (error instanceof Problem || error instanceof ClientError) return error
  throw error
}

/** The error for records that this request or an earlier one may have stored. */
export const inDoubt = (error: unknown): Problem =>
  storingProblem(expected(error), "maybe").with({ remedy: "send the request again with the same Idempotency-Key" })

export class KeyHistory {
  /** Batches that have not ended. */
  readonly open = new Set<KeyedBatch>()
  readonly #batches: KeyedBatch[] = []
  /** Records that are or may be stored, by their index in the body. `at`: the index in the batch. */
  readonly #records = new Map<number, { readonly batch: KeyedBatch; readonly at: number }>()
  readonly #ownEntries = new WeakSet<KeyEntry>()
  #known = 0

  constructor(private readonly sync: (request: Omit<KeyRequest, "key">) => Promise<KeyResponse>) {}

  /** Nothing is stored, and nothing can be. The key is free for any body. */
  get isEmpty(): boolean {
    return this.#records.size === 0
  }

  /** For the response. It is a replay if another request has begun to store the records. */
  get headers(): Readonly<Record<string, string>> {
    const [first] = this.#records.values()
    const isReplay = first !== undefined && !this.#ownEntries.has(first.batch.entry)
    return isReplay ? { "idempotency-replayed": "true" } : {}
  }

  /** Errors: Problem if the key belongs to another body. */
  checkBody(digest: Buffer): void {
    if (!this.isEmpty && !this.#batches.at(-1)!.entry.bodyDigest.equals(digest)) throw otherBody()
  }

  isOtherLine(index: number, digest: number | undefined): boolean {
    const found = this.#records.get(index)
    return found !== undefined && found.batch.digests[found.at] !== digest
  }

  batchOf(index: number): KeyedBatch | undefined {
    return this.#records.get(index)?.batch
  }

  /** Undefined: the record is not known to be stored. `timestamp`: the one in the body. */
  placeOf(index: number, timestamp?: number): Place | undefined {
    const found = this.#records.get(index)
    return found?.batch.end && placeIn(found.batch, found.batch.end, found.at, timestamp)
  }

  async read(): Promise<void> {
    await this.#exchange(noBytes)
  }

  async renew(): Promise<void> {
    await this.sync({ known: this.#known, entry: noBytes, renews: true })
  }

  /** False: another request was first, and its entries are applied. Errors: Problem, ClientError. */
  append(entry: NewEntry): Promise<boolean> {
    return this.#exchange(encodeEntry(entry))
  }

  /** Ends the batches that are still open and for which `endOf` has an end. */
  async end(batches: readonly KeyedBatch[], endOf: (batch: KeyedBatch) => BatchEnd | undefined): Promise<void> {
    for (let isDone = false; !isDone;) {
      const ended = batches.filter(({ end }) => end === undefined).flatMap((batch) => endOf(batch) ?? [])
      isDone = await this.#exchange(ended.length === 0 ? noBytes : encodeEntry({ ended }))
    }
  }

  async #exchange(entry: Buffer): Promise<boolean> {
    const { count, entries } = await this.sync({ known: this.#known, entry, renews: false })
    if (count < this.#known) throw new TimeoutError("the Idempotency-Key has expired during the request")
    // This also recognises an earlier attempt whose response was lost.
    const isAppended = entries[0]?.equals(entry) === true
    const decoded = entries.map(decodeEntry)
    if (isAppended) this.#ownEntries.add(decoded[0]!)
    for (const each of decoded) this.#apply(each)
    if (this.#known < count) await this.read()
    return isAppended || entry.length === 0
  }

  #apply(entry: KeyEntry): void {
    this.#known++
    if (entry.joins) for (const batch of this.open) batch.isShared = true
    for (const end of entry.ended) {
      const batch = this.#batches[end.batch]!
      batch.end = end
      this.open.delete(batch)
      for (const [at, index] of batch.indexes.entries()) if (!isStored(end, at)) this.#records.delete(index)
    }
    for (const begun of entry.begun) {
      const batch: KeyedBatch = { ...begun, id: this.#batches.length, entry, isShared: false, end: undefined }
      this.#batches.push(batch)
      this.open.add(batch)
      for (const [at, index] of batch.indexes.entries()) this.#records.set(index, { batch, at })
    }
  }
}

export const isStored = ({ skipped, count }: BatchEnd, at: number): boolean => at >= skipped && at < skipped + count

export const emptyEnd = ({ id }: KeyedBatch): BatchEnd => ({
  batch: id,
  skipped: 0,
  count: 0,
  baseOffset: -1,
  logAppendTimeMs: -1,
})

export const placeIn = ({ partition, entry }: KeyedBatch, end: BatchEnd, at: number, timestamp?: number): Place => ({
  partition,
  offset: end.baseOffset < 0 ? -1 : end.baseOffset + at - end.skipped,
  timestamp: end.logAppendTimeMs >= 0 ? end.logAppendTimeMs : (timestamp ?? entry.timeMs),
})
