/**
 * Keeps what a scan knows about one partition: the offsets that remain, and the matches that were found ahead.
 *
 * Invariant: the range and the counters never pass a match that is not returned yet. So a later call can continue
 * from `remaining`, and counts no record twice.
 */
import type { ConsumerRecord } from "../../../client/consumer/record.js"
import type { Remaining } from "../shared/records.js"
import { bytesOf, type Chunk, type Range } from "./chunk.js"
import type { RecordFilter } from "./filter/filter.js"
import type { Env } from "../../../core/env/env.js"

export class Counters {
  scannedRecords = 0
  scannedBytes = 0
  failedRecords = 0
  firstFailure: string | null = null

  add(other: Counters): void {
    this.scannedRecords += other.scannedRecords
    this.scannedBytes += other.scannedBytes
    this.failedRecords += other.failedRecords
    this.firstFailure ??= other.firstFailure
  }
}

/** A match, and the records between it and the next match. */
interface Match {
  readonly record: ConsumerRecord
  readonly counters: Counters
}

/** Decoded at once. */
export const chunkRecordsMax = 20_000
const spanGrowthMax = 8

export class PartitionScan implements Range {
  readonly partition: number
  start: number
  end: number
  /** Of the next match, or else of the last record that was read. Null: nothing was read yet. */
  time: number | null
  span: number
  failedFetches = 0
  /** The next one is the last. */
  #matches: Match[] = []
  /** Where the range begins, or for a backward scan ends, when all matches are returned. */
  #afterMatches = 0
  #lastTime: number | null = null

  constructor(
    remaining: Remaining,
    private readonly isBackward: boolean,
    private readonly counters: Counters,
  ) {
    ;[this.partition, this.start, this.end, this.time, this.span] = remaining
  }

  get remaining(): Remaining {
    return [this.partition, this.start, this.end, this.time, this.span]
  }

  get isDone(): boolean {
    return this.start >= this.end
  }

  get hasMatch(): boolean {
    return this.#matches.length > 0
  }

  /** The offsets for the next fetch. */
  get wanted(): Range {
    return { start: this.isBackward ? Math.max(this.start, this.end - this.span) : this.start, end: this.end }
  }

  /**
   * The part of the fetched offsets that can be used. Kafka's protocol reads only forward, so a backward scan needs a
   * response that reaches `end`. Undefined: it does not, and the next fetch starts later.
   */
  usable(fetched: Range): Range | undefined {
    const { start, end, wanted } = this
    if (!this.isBackward) return { start, end: Math.min(end, fetched.end) }
    if (fetched.end >= end) return { start: Math.max(start, Math.min(wanted.start, fetched.start)), end }
    const fitting = fetched.end - Math.min(wanted.start, fetched.start)
    this.span = Math.max(1, Math.floor(Math.min(fitting, end - wanted.start) / 2))
    return undefined
  }

  /** `room`: how many such chunks fit into a response. The span grows quickly where compaction has left few records. */
  adaptSpan({ start, end, records }: Chunk, room: number): void {
    const growth = Math.min(spanGrowthMax, room / 2, chunkRecordsMax / records.length)
    this.span = Math.min(this.end, Math.ceil((end - start) * Math.max(1, growth)))
  }

  /** Looks for up to `matchesMax` matches, with a filter only until `endMs`. Returns their size. */
  async search(
    chunk: Chunk,
    filter: RecordFilter | undefined,
    matchesMax: number,
    { clock, longWork }: Env,
    endMs: number,
  ): Promise<number> {
    const matches: Match[] = []
    let { counters } = this
    let matchedBytes = 0
    let last: ConsumerRecord | undefined
    this.#afterMatches = this.isBackward ? chunk.start : chunk.end
    for (const record of this.isBackward ? chunk.records.toReversed() : chunk.records) {
      if (
        matches.length >= matchesMax ||
        (filter !== undefined && last !== undefined && clock.monotonicMs() >= endMs)
      ) {
        this.#afterMatches = this.#before(record)
        break
      }
      last = record
      const tested = filter === undefined || filter(record)
      const result = tested instanceof Promise ? await tested : tested
      const bytes = bytesOf(record)
      if (result === true) {
        counters = new Counters()
        matches.push({ record, counters })
        matchedBytes += bytes
      } else if (result !== false) {
        counters.failedRecords++
        counters.firstFailure ??= `partition ${this.partition}, offset ${record.offset}: ${result.reason}`
      }
      counters.scannedRecords++
      counters.scannedBytes += bytes
      const pause = longWork.step()
      if (pause !== undefined) await pause
    }
    this.#matches = matches.reverse()
    this.#lastTime = last?.timestamp ?? this.time
    this.#advance()
    return matchedBytes
  }

  take(): ConsumerRecord {
    const { record, counters } = this.#matches.pop()!
    this.counters.add(counters)
    this.#advance()
    return record
  }

  #before({ offset }: ConsumerRecord): number {
    return Number(offset) + (this.isBackward ? 1 : 0)
  }

  #advance(): void {
    const next = this.#matches.at(-1)?.record
    this[this.isBackward ? "end" : "start"] = next === undefined ? this.#afterMatches : this.#before(next)
    this.time = next?.timestamp ?? this.#lastTime
  }
}
