/**
 * Stores the records of a request with an Idempotency-Key, except those that another request with the key has stored.
 *
 * A round appends its batches to the key, at most one for each partition. Then it sends them, and appends their
 * offsets. A request that finds open batches sends them again.
 */
import type { Buffer } from "node:buffer"
import { partitionOfKey } from "../../../core/base/murmur2.js"
import { ConfigError, TimeoutError } from "../../../client/errors.js"
import { isDelayed } from "../../../client/producer/job-fields.js"
import type { ProducerRecord } from "../../../client/producer-record.js"
import { problemOf } from "../../../client/producer/record-problems.js"
import { otherBody } from "../../../core/http/idempotency.js"
import { Problem } from "../../../core/http/problem.js"
import type { Place } from "../records/produce-results.js"
import { type BatchSender, bytesOf, type SentBatch } from "./batch-sender.js"
import { emptyEnd, expected, inDoubt, isStored, type KeyedBatch, type KeyHistory, placeIn } from "./key-history.js"
import { stepMsMax } from "./retries.js"
import { type RequestTrace, withTrace } from "../records/request-trace.js"
import { timeMs } from "../../../client/options/time.js"

const timeOf = ({ timestamp }: ProducerRecord): number | undefined => timestamp && timeMs(timestamp)

export interface KeyedRecord {
  readonly record: ProducerRecord
  /** Only lines have one. */
  readonly digest?: number
  settle(result: Place | Error): void
}

interface NewBatch {
  readonly partition: number
  readonly indexes: number[]
  readonly digests: number[]
  bytes: number
}

/** Below the default `max.message.bytes`. */
const batchBytesMax = 900 << 10

export class KeyedSend {
  /** Records without a result, by their index in the body, in its order. */
  readonly pending = new Map<number, KeyedRecord>()
  /** Follows the size of the batches that the topic accepts. */
  #batchRecordsMax = Number.POSITIVE_INFINITY

  constructor(
    private readonly sender: BatchSender,
    readonly history: KeyHistory,
    private readonly topic: string,
    private readonly bodyDigest: Buffer,
    private readonly trace: RequestTrace,
  ) {}

  /** Settles the pending records. Those of an open batch stay pending until all its records are there. */
  async run(): Promise<void> {
    const { clock } = this.sender.lookup.env
    const endMs = clock.monotonicMs() + 2 * stepMsMax
    try {
      for (;;) {
        const { open, fresh } = this.#sort()
        if (open.length + fresh.length === 0) return
        if (clock.monotonicMs() >= endMs) throw new TimeoutError("the records before it have taken too long")
        if (open.length === 0) await this.#begin(fresh)
        else if (open.every(({ isShared }) => isShared)) await this.#send(open)
        else await this.history.append({ joins: true })
      }
    } catch (error) {
      for (const index of this.pending.keys()) this.fail(index, expected(error))
    }
  }

  fail(index: number, error: Error): void {
    const isOtherBody = error instanceof Problem && error.status === 422
    this.#settle(index, isOtherBody || this.history.batchOf(index) === undefined ? error : inDoubt(error))
  }

  #settle(index: number, result: Place | Error): void {
    this.pending.get(index)!.settle(result)
    this.pending.delete(index)
  }

  /** Settles the records that need no request, and returns what can be sent now. */
  #sort(): { open: KeyedBatch[]; fresh: number[] } {
    const { history, pending } = this
    history.checkBody(this.bodyDigest)
    const open = new Set<KeyedBatch>()
    const fresh: number[] = []
    for (const [index, { record, digest }] of pending) {
      const batch = history.batchOf(index)
      const problem = problemOf(record)
      if (history.isOtherLine(index, digest)) this.fail(index, otherBody())
      else if (problem !== undefined) this.fail(index, new ConfigError(problem))
      else if (batch?.end !== undefined) this.#settle(index, history.placeOf(index, timeOf(record))!)
      else if (batch !== undefined) open.add(batch)
      else if (open.size === 0) fresh.push(index)
    }
    return { open: [...open].filter(({ indexes }) => indexes.every((index) => pending.has(index))), fresh }
  }

  async #begin(fresh: readonly number[]): Promise<void> {
    const { sender, history, bodyDigest } = this
    const begun = await this.#plan(fresh)
    if (begun.length === 0) return
    const identity = await sender.lend()
    await history.append({ ...identity, ...this.trace, begun, bodyDigest, timeMs: sender.lookup.env.clock.wallMs() })
    const own = [...history.open].filter(({ entry }) => entry.producerId === identity.producerId)
    if (own.length > 0) await this.#send(own)
    if (own.every(({ end }) => end !== undefined)) sender.giveBack(identity)
  }

  async #plan(fresh: readonly number[]): Promise<NewBatch[]> {
    const { lookup, delays } = this.sender
    const { partitions } = await lookup.find(this.topic)
    let withoutKey = lookup.env.random.int(partitions.length)
    for (let left = partitions.length; left > 0 && partitions[withoutKey]!.leaderId < 0; left--)
      withoutKey = (withoutKey + 1) % partitions.length
    const batches = new Map<number, NewBatch>()
    for (const index of fresh) {
      const { record, digest } = this.pending.get(index)!
      const refusal = isDelayed(record) ? await delays.refusalOf(record) : undefined
      if (refusal !== undefined) {
        this.fail(index, refusal)
        continue
      }
      const { key = null } = record
      const partition = record.partition ?? (key === null ? withoutKey : partitionOfKey(key, partitions.length))
      const batch = batches.get(partition) ?? { partition, indexes: [], digests: [], bytes: 0 }
      batches.set(partition, batch)
      batch.bytes += bytesOf(withTrace(record, this.trace))
      if (batch.indexes.length >= (batch.bytes > batchBytesMax ? 1 : this.#batchRecordsMax)) continue
      batch.indexes.push(index)
      if (digest !== undefined) batch.digests.push(digest)
    }
    return [...batches.values()]
  }

  async #send(batches: readonly KeyedBatch[]): Promise<void> {
    const results = new Map<KeyedBatch, SentBatch>()
    await Promise.all(
      batches.map(async (batch) => {
        const records = batch.indexes.map((index) => withTrace(this.pending.get(index)!.record, batch.entry))
        results.set(batch, await this.sender.send(batch, records))
      }),
    )
    try {
      await this.history.end(batches, (batch) => {
        const { end, isInDoubt } = results.get(batch)!
        return end ?? (isInDoubt || batch.isShared ? undefined : emptyEnd(batch))
      })
    } finally {
      // Records are stored even if their end is not.
      this.#batchRecordsMax *= 2
      for (const [batch, sent] of results) this.#settleBatch(batch, sent)
    }
  }

  /** The records after the stored part stay pending. */
  #settleBatch(batch: KeyedBatch, sent: SentBatch): void {
    const end = batch.end ?? sent.end
    if (sent.end !== undefined && sent.end.count < batch.indexes.length) this.#batchRecordsMax = sent.end.count
    // If only another request has stored a part, the errors of this one say nothing about the records.
    const errors = sent.end === undefined && end !== undefined && end.count > 0 ? [] : sent.errors
    for (const [at, index] of batch.indexes.entries()) {
      if (end !== undefined && isStored(end, at))
        this.#settle(index, placeIn(batch, end, at, timeOf(this.pending.get(index)!.record)))
      else if (at < errors.length) this.fail(index, errors[at]!)
    }
  }
}
