/**
 * Sizes the batches of a program by their measured time, so that each ends well within a time limit. A batch that
 * misses the limit is read again, so a fixed size could keep a backlog of slow work from ever ending.
 *
 * The first batch has one record. Each partition has its own size, because its records may be slower than others.
 */
import type { Position } from "../positions/position.js"

/** A batch aims at this share of the limit, and at this time at most, because rebalances and stops wait for it. */
const usualShare = 0.25
const usualMsMax = 5_000
/** A batch may take twice the time that does not depend on its size, up to this share of the limit. */
const shareMax = 0.75
/** A batch is at most this many times as large as the largest one before. */
const growthMax = 8

interface Batch {
  readonly records: number
  readonly tookMs: number
}

interface Size {
  readonly records: number
  /** The size does not grow before this offset, the end of a slow batch. Its first records may have been quick. */
  readonly slowUntil: number
  /** How long a batch seems to take whatever its size. */
  readonly fixedMs: number
  /** The batch from which the size has been shrinking. */
  readonly shrunkFrom: Batch | undefined
}

const firstSize: Size = { records: 1, slowUntil: 0, fixedMs: Number.POSITIVE_INFINITY, shrunkFrom: undefined }

/** Half the records have taken about the same time. */
const isNoFaster = (batch: Batch, larger: Batch | undefined): boolean =>
  larger !== undefined && 2 * batch.records <= larger.records && Math.abs(batch.tookMs / larger.tookMs - 1) < 0.2

type Place = Pick<Position, "topic" | "partition" | "offset">

export class CallSizes {
  /** By topic, and by topic and partition. A partition starts with the last size of its topic. */
  readonly #sizes = new Map<string, Size>()
  #running: { readonly position: Place; readonly records: number; endOffset: number; sinceMs: number } | undefined
  /** Stands for the partition of batches across partitions. Its offset counts their records. */
  readonly #across: Place = { topic: "", partition: 0, offset: 0 }
  /** The size of the last batch. */
  lastRecords = 0

  constructor(private readonly limitMs: number) {}

  of(position: Place = this.#across): number {
    return this.#sizeOf(position).records
  }

  #sizeOf({ topic, partition }: Place): Size {
    return this.#sizes.get(`${topic}/${partition}`) ?? this.#sizes.get(topic) ?? firstSize
  }

  began(position: Place | undefined, records: number, nowMs: number): void {
    if (records === 0) return
    const endOffset = position?.offset ?? this.#across.offset + records
    this.#running = { position: position ?? this.#across, records, endOffset, sinceMs: nowMs }
    this.lastRecords = records
  }

  ended(nowMs: number): void {
    if (this.#running === undefined) return
    const { position, records, endOffset, sinceMs } = this.#running
    this.#running = undefined
    const tookMs = nowMs - sinceMs
    const before = this.#sizeOf(position)
    const batch: Batch = { records, tookMs }
    const isFixed = records === 1 || isNoFaster(batch, before.shrunkFrom)
    const fixedMs = isFixed ? tookMs : Math.min(before.fixedMs, tookMs)
    const usualMs = Math.min(usualMsMax, usualShare * this.limitMs)
    const aimMs = Math.min(Math.max(usualMs, 2 * fixedMs), shareMax * this.limitMs)
    const largest = endOffset <= before.slowUntil ? before.records : Math.max(before.records, growthMax * records)
    const next = Math.max(1, Math.min(largest, Math.floor((records * aimMs) / tookMs)))
    const slowUntil = tookMs > shareMax * this.limitMs ? endOffset : before.slowUntil
    // A slow batch is probably read again.
    if (position === this.#across && slowUntil === before.slowUntil) this.#across.offset = endOffset
    const shrunkFrom = next < records ? (before.shrunkFrom ?? batch) : undefined
    this.#sizes.set(`${position.topic}/${position.partition}`, { records: next, slowUntil, fixedMs, shrunkFrom })
    this.#sizes.set(position.topic, { ...firstSize, records: next, fixedMs })
  }
}
