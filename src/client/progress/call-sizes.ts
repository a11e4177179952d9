/**
 * Sizes the batches of a program by their measured time, so that each ends well within a time limit. A batch that
 * misses the limit is read again, so a fixed size could keep a backlog of slow work from ever ending.
 *
 * The first batch has one record. Each partition has its own size, because its records may be slower than others.
 */
import type { Position } from "../consumer/position.js"

/** A batch aims at this share of the limit, and at this time at most, because rebalances and stops wait for it. */
const usualShare = 0.25
const usualMsMax = 10_000
/** If even the fastest batch is slower than that, most of its time may not depend on its size. */
const shareMax = 0.75
/** A batch is at most this many times as large as the largest one before. */
const growthMax = 8

interface Size {
  readonly records: number
  /** The size does not grow before this offset, the end of a slow batch. Its first records may have been quick. */
  readonly slowUntil: number
}

export class CallSizes {
  /** By topic, and by topic and partition. A partition starts with the last size of its topic. */
  readonly #sizes = new Map<string, Size>()
  #fastestMs = Number.POSITIVE_INFINITY
  #running: { readonly position: Position; readonly records: number; endOffset: number; sinceMs: number } | undefined
  /** The size of the last batch. */
  lastRecords = 0

  constructor(private readonly limitMs: number) {}

  of(position: Position): number {
    return this.#sizeOf(position).records
  }

  #sizeOf({ topic, partition }: Position): Size {
    return this.#sizes.get(`${topic}/${partition}`) ?? this.#sizes.get(topic) ?? { records: 1, slowUntil: 0 }
  }

  began(position: Position, records: number, nowMs: number): void {
    if (records === 0) return
    this.#running = { position, records, endOffset: position.offset, sinceMs: nowMs }
    this.lastRecords = records
  }

  ended(nowMs: number): void {
    if (this.#running === undefined) return
    const { position, records, endOffset, sinceMs } = this.#running
    this.#running = undefined
    const tookMs = nowMs - sinceMs
    this.#fastestMs = Math.min(this.#fastestMs, tookMs)
    const usualMs = Math.min(usualMsMax, usualShare * this.limitMs)
    const aimMs = Math.min(Math.max(usualMs, 2 * this.#fastestMs), shareMax * this.limitMs)
    const before = this.#sizeOf(position)
    const largest = endOffset <= before.slowUntil ? before.records : Math.max(before.records, growthMax * records)
    const size = Math.max(1, Math.min(largest, Math.floor((records * aimMs) / tookMs)))
    const slowUntil = tookMs > shareMax * this.limitMs ? endOffset : before.slowUntil
    this.#sizes.set(`${position.topic}/${position.partition}`, { records: size, slowUntil })
    this.#sizes.set(position.topic, { records: size, slowUntil: 0 })
  }
}
