/**
 * Keeps what a scan knows about one partition: the offsets that remain, the batches that were fetched ahead, and the
 * matches that were found ahead.
 *
 * Invariant: the range and the counters never pass a match that is not returned yet. So a later call can continue
 * from `remaining`, and counts no record twice.
 */
import type { ConsumerRecord } from "../../../client/record.js"
import type { Remaining } from "../shared/records.js"
import { batchesOf, bytesOf, type Chunk, type Range } from "./chunk.js"
import type { RecordFilter } from "./filter/filter.js"
import type { Piece } from "./pieces.js"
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
  record: ConsumerRecord
  readonly counters: Counters
}

/** Decoded at once. */
export const chunkRecordsMax = 20_000
const spanGrowthMax = 8
/** The memory of a match, without its content. */
const matchBytes = 400

const copyOf = (bytes: Buffer | null): Buffer | null => bytes && Buffer.from(bytes)

/** A record is a view of its whole batch, and the copy is not. */
const detached = (record: ConsumerRecord): ConsumerRecord => ({
  ...record,
  key: copyOf(record.key),
  value: copyOf(record.value),
  headers: record.headers.map(({ key, value }) => ({ key, value: copyOf(value) })),
})

export class PartitionScan implements Range {
  readonly partition: number
  start: number
  end: number
  /** Of the next match, or else of the last record that was read. Null: nothing was read yet. */
  time: number | null
  span: number
  failedFetches = 0
  /** The responses without a batch since the last one that had one. */
  empty: { readonly sinceMs: number; count: number } | undefined
  /** About the memory of the matches. */
  matchesBytes = 0
  /** The next one is the last, also of the matches. */
  #pieces: Piece[] = []
  #matches: Match[] = []
  /** Where the range begins, or for a backward scan ends, when all matches are returned. */
  #afterMatches = 0
  #lastTime: number | null = null

  constructor(
    remaining: Remaining,
    private readonly isBackward: boolean,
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

  /** The fetched batches with the next offsets, limited to the offsets that remain. */
  get piece(): Piece | undefined {
    const next = this.#pieces.at(-1)
    return next && { ...next, start: Math.max(this.start, next.start), end: Math.min(this.end, next.end) }
  }

  /** `pieces` are in the order of their offsets. */
  addPieces(pieces: Piece[]): void {
    this.#pieces = this.isBackward ? pieces : pieces.reverse()
  }

  /** Keeps the next pieces, up to this size. Returns their size. */
  keepPieces(bytesMax: number): number {
    let bytes = 0
    const dropped = this.#pieces.findLastIndex(({ fetched }) => {
      const isOver = bytes + batchesOf(fetched).length > bytesMax
      if (!isOver) bytes += batchesOf(fetched).length
      return isOver
    })
    this.#pieces.splice(0, dropped + 1)
    return bytes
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

  /** `room`: how many such ranges fit into a response. The span grows quickly where compaction has left few records. */
  adaptSpan({ start, end }: Range, room: number): void {
    this.span = Math.min(this.end, Math.ceil((end - start) * Math.max(1, Math.min(spanGrowthMax, room / 2))))
  }

  /** Looks for matches until they need `bytesMax` of memory, and with a filter only until `endMs`. */
  async search(
    chunk: Chunk,
    filter: RecordFilter | undefined,
    { bytesMax, endMs }: { readonly bytesMax: number; readonly endMs: number },
    { clock, longWork }: Env,
    passed: Counters,
  ): Promise<void> {
    const matches: Match[] = []
    let counters = passed
    let last: ConsumerRecord | undefined
    let isLate = false
    this.matchesBytes = 0
    this.#afterMatches = this.isBackward ? chunk.start : chunk.end
    for (const record of this.isBackward ? chunk.records.toReversed() : chunk.records) {
      if (isLate || this.matchesBytes >= bytesMax) {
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
        this.matchesBytes += bytes + matchBytes
      } else if (result !== false) {
        counters.failedRecords++
        counters.firstFailure ??= `partition ${this.partition}, offset ${record.offset}: ${result.reason}`
      }
      counters.scannedRecords++
      counters.scannedBytes += bytes
      const pause = longWork.step()
      if (pause === undefined) continue
      await pause
      isLate = filter !== undefined && clock.monotonicMs() >= endMs
    }
    if (matches.length < chunk.records.length) for (const match of matches) match.record = detached(match.record)
    this.#matches = matches.reverse()
    this.#lastTime = last?.timestamp ?? this.time
    const { start, end } = this.#pieces.at(-1)!
    if (this.isBackward ? this.#afterMatches <= start : this.#afterMatches >= end) this.#pieces.pop()
    this.#advance()
  }

  take(passed: Counters): ConsumerRecord {
    const { record, counters } = this.#matches.pop()!
    passed.add(counters)
    this.#advance()
    return record
  }

  #before({ offset }: ConsumerRecord): number {
    return Number(offset) + (this.isBackward ? 1 : 0)
  }

  #advance(): void {
    if (!this.hasMatch) this.matchesBytes = 0
    const next = this.#matches.at(-1)?.record
    this[this.isBackward ? "end" : "start"] = next === undefined ? this.#afterMatches : this.#before(next)
    this.time = next?.timestamp ?? this.#lastTime
  }
}
