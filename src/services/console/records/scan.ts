/**
 * Reads partitions of a topic forward or backward for a limited time, and merges their matching records by time.
 *
 * The records of one partition stay in the order of their offsets. A record is returned only when no other partition
 * can have an earlier one (backward: a later one), provided that times increase within each partition.
 *
 * Batches are fetched for many partitions at once, and decoded piece by piece when a partition has no match left. So a
 * scan that is run again decodes each record once, and a new one from its cursor repeats one piece of each partition.
 *
 * Invariant: an offset is passed only with a batch that reaches it, or with a sentence in `Problems`.
 */
import { withheldMsMax, withheldPauseMs } from "../../../client/cluster/batch-reads.js"
import type { ConsumerRecord } from "../../../client/record.js"
import { BrokerError } from "../../../client/errors.js"
import type { FetchedPartition, Lookup } from "../../../client/cluster/lookup.js"
import { backoffMs, pause } from "../../../core/env/waiting.js"
import { Errors, errorByCode } from "../../../core/protocol/errors.js"
import type { RecordQuery, Remaining } from "../shared/records.js"
import { bytesOf, chunkOf, extentOf, hasBytes } from "./chunk.js"
import type { RecordFilter } from "./filter/filter.js"
import { chunkRecordsMax, Counters, PartitionScan } from "./partition-scan.js"
import { piecesOf } from "./pieces.js"
import type { Problems } from "./problems.js"
import { attemptsMax, isolationOf, pauseAfterFailure, rangesOf } from "./ranges.js"

export interface ScanOptions {
  readonly query: RecordQuery
  readonly isBackward: boolean
  /** It reads many records, so it reads further ahead than one run needs. */
  readonly isLong: boolean
}

/** What belongs to one call. */
export interface Run {
  readonly limit: number
  readonly filter: RecordFilter | undefined
  readonly problems: Problems
}

export class ScanResult {
  readonly counters = new Counters()
  readonly records: ConsumerRecord[] = []
  /** Of `records`. */
  resultBytes = 0
  /** Of the responses and the matches. */
  usedBytes = 0

  constructor(readonly run: Run) {}

  get isFull(): boolean {
    return this.records.length >= this.run.limit || this.resultBytes >= resultBytesMax
  }
}

/** After this time no further step begins. The tests of one piece have the same limit, however late they begin. */
const scanMsMax = 300
/** For one response of one broker. */
const fetchBytesMax = 4 << 20
const partitionBytesMin = 2 << 10
/** For a list, few records of each partition are needed. */
const plainPartitionBytesMax = 256 << 10
/** The offsets of the first backward read of a long scan. */
const longSpanMin = 1000
/** A call ends when it has received or keeps this much. */
const callBytesMax = 64 << 20
/** The same for the records that it returns. */
const resultBytesMax = 16 << 20
/** What all partitions together have ahead: matches, and between two runs also batches. */
const aheadBytesMax = { matches: 32 << 20, batches: 16 << 20 }
/** For responses that a quota empties. Apache Kafka never returns a batch that exceeds the quota of a whole window. */
const throttledMsMax = 600_000
/** The growth of a backward read behind offsets that were given up. */
const skippedSpanGrowth = 8

export class Scan {
  /** The partition with the next record is the last. */
  #scans: PartitionScan[]
  #partitionBytesMin = partitionBytesMin

  constructor(
    private readonly lookup: Lookup,
    cursor: readonly Remaining[],
    private readonly options: ScanOptions,
  ) {
    this.#scans = cursor.map((each) => new PartitionScan(each, options.isBackward))
    this.#sort()
  }

  get cursor(): Remaining[] {
    return this.#scans.map((scan) => scan.remaining)
  }

  /** The partitions whose last response had no batch. */
  get waiting(): Remaining[] {
    return this.#scans.filter((scan) => scan.empty !== undefined).map((scan) => scan.remaining)
  }

  /** Each run makes progress, or leaves some `waiting`. Errors: ClientError; do not run it again then. */
  async run(run: Run): Promise<ScanResult> {
    const { clock, longWork } = this.lookup.env
    const result = new ScanResult(run)
    const endMs = clock.monotonicMs() + scanMsMax
    const firstSpan = this.options.isLong ? longSpanMin : Math.ceil(run.limit / this.#scans.length)
    for (const scan of this.#scans) scan.span ||= firstSpan
    for (this.#merge(result); this.#scans.length > 0 && !result.isFull;) {
      if (this.#scans.at(-1)!.piece === undefined) await this.#fetch(result)
      await this.#search(result)
      this.#sort()
      this.#merge(result)
      await longWork.step()
      if (clock.monotonicMs() >= endMs || result.usedBytes >= callBytesMax) break
    }
    return result
  }

  /** Also adds the matches that wait for other partitions. For a scan that is not continued. */
  flush(result: ScanResult): void {
    const waiting = this.#scans.filter((scan) => !scan.hasMatch)
    this.#scans = this.#scans.filter((scan) => scan.hasMatch)
    for (this.#merge(result); this.#scans.length > 0 && !result.isFull; this.#merge(result))
      waiting.push(this.#scans.pop()!)
    this.#scans = this.#scans.concat(waiting)
  }

  /** Drops the batches that are too far ahead. Returns about the memory that it still needs. */
  shrink(): number {
    const share = aheadBytesMax.batches / this.#scans.length
    return this.#scans.reduce((sum, scan) => sum + scan.matchesBytes + scan.keepPieces(share), 0)
  }

  /** Positive: `a` is read before `b`. With equal times, a match does not wait for a fetch. */
  readonly #compare = (a: PartitionScan, b: PartitionScan): number => {
    if (a.time === null || b.time === null) return Number(a.time === null) - Number(b.time === null)
    const later = this.options.isBackward ? a.time - b.time : b.time - a.time
    return later || Number(a.hasMatch) - Number(b.hasMatch) || b.partition - a.partition
  }

  #sort(): void {
    this.#scans = this.#scans.filter((scan) => !scan.isDone).sort(this.#compare)
  }

  #merge(result: ScanResult): void {
    const scans = this.#scans
    while (scans.at(-1)?.hasMatch && !result.isFull) {
      const scan = scans.pop()!
      const record = scan.take(result.counters)
      result.records.push(record)
      result.resultBytes += bytesOf(record)
      if (scan.isDone) continue
      let [low, high] = [0, scans.length]
      while (low < high) {
        const middle = (low + high) >> 1
        if (this.#compare(scans[middle]!, scan) > 0) high = middle
        else low = middle + 1
      }
      scans.splice(low, 0, scan)
    }
  }

  /** Fetches the partitions that were not read yet, or else those with the next records. */
  async #fetch(result: ScanResult): Promise<void> {
    const { query, isBackward, isLong } = this.options
    const unread = this.#scans.filter((scan) => scan.time === null)
    const next = isLong ? this.#scans : this.#scans.slice(result.records.length - result.run.limit)
    const scans = (unread.length > 0 ? unread : next).filter((scan) => !scan.hasMatch && !scan.piece).reverse()
    const share = Math.floor(fetchBytesMax / (isLong ? this.#scans : scans).length)
    const partitionBytesMax = Math.max(
      this.#partitionBytesMin,
      isLong ? share : Math.min(share, plainPartitionBytesMax),
    )
    const wanted = scans.map(({ partition, wanted: { start } }) => ({ partition, offset: start }))
    const limits = { maxBytes: fetchBytesMax, partitionBytesMax, isolation: isolationOf(query) }
    const all = await this.lookup.fetchMany(query.topic, wanted, limits)
    const failed: PartitionScan[] = []
    const empty: PartitionScan[] = []
    // Beside the batches of other partitions, the size of its own may be why a partition has none.
    const isEmpty = ![...all.values()].some((each) => each !== "throttled" && hasBytes(each))
    let [usefulBytes, withoutBatch] = [0, 0]
    for (const scan of scans) {
      const fetched = all.get(scan.partition)
      if (fetched === undefined || (fetched !== "throttled" && !isUsable(fetched, query.topic))) {
        failed.push(scan)
        continue
      }
      scan.failedFetches = 0
      const extent = fetched === "throttled" ? undefined : extentOf(fetched, scan.wanted)
      if (fetched === "throttled" || extent === undefined) {
        if (isEmpty) empty.push(scan)
        else if (fetched !== "throttled") withoutBatch++
        continue
      }
      scan.empty = undefined
      usefulBytes += extent.bytes
      const range = scan.usable(extent)
      if (range === undefined) continue
      scan.addPieces(piecesOf(fetched, range))
      if (isBackward) scan.adaptSpan(range, partitionBytesMax / extent.bytes)
      await this.lookup.env.longWork.step()
    }
    result.usedBytes += usefulBytes
    if (withoutBatch > 0 && usefulBytes < fetchBytesMax / 2)
      this.#partitionBytesMin = Math.min(fetchBytesMax, partitionBytesMax * 4)
    if (failed.length > 0) await this.#recover(failed, result.run.problems)
    if (empty.length > 0) await this.#wait(empty, all, result.run.problems)
  }

  /** Pauses before these partitions are fetched again, and skips the wanted offsets of those that take too long. */
  async #wait(scans: readonly PartitionScan[], responses: ReadonlyMap<number, unknown>, problems: Problems) {
    const { clock, timers } = this.lookup.env
    let attempts = Number.POSITIVE_INFINITY
    for (const scan of scans) {
      scan.empty ??= { sinceMs: clock.monotonicMs(), count: 0 }
      attempts = Math.min(attempts, ++scan.empty.count)
      const isThrottled = responses.get(scan.partition) === "throttled"
      const msMax = isThrottled ? throttledMsMax : withheldMsMax
      if (clock.monotonicMs() - scan.empty.sinceMs < msMax) continue
      const { wanted } = scan
      const cause = isThrottled ? "a quota has delayed them" : "the broker has not returned them"
      problems.unreadable(scan.partition, { ...wanted, reason: `${cause} for ${msMax / 1000} seconds` })
      // A backward scan goes on, because earlier offsets may be readable.
      scan.end = wanted.start
      scan.span = Math.min(scan.end, scan.span * skippedSpanGrowth)
    }
    await pause(timers, backoffMs(attempts, withheldPauseMs.first, withheldPauseMs.max))
  }

  /** Searches one piece of each partition that has no match, those with the next records first. */
  async #search(result: ScanResult): Promise<void> {
    const { query, isBackward, isLong } = this.options
    const { limit, filter, problems } = result.run
    const { env } = this.lookup
    const endMs = env.clock.monotonicMs() + scanMsMax
    const scans = this.#scans.filter((scan) => !scan.hasMatch && scan.piece).reverse()
    const listedMax = Math.min(limit - result.records.length, Math.ceil(chunkRecordsMax / scans.length))
    const rules = { ...query, isBackward, recordsMax: isLong ? chunkRecordsMax : listedMax, longWork: env.longWork }
    const bytesMax = aheadBytesMax.matches / this.#scans.length
    for (const scan of scans) {
      const { fetched, ...range } = scan.piece!
      const chunk = await chunkOf(fetched, range, rules)
      for (const each of chunk.unreadable) problems.unreadable(scan.partition, each)
      await scan.search(chunk, filter, { bytesMax, endMs: env.clock.monotonicMs() + scanMsMax }, env, result.counters)
      result.usedBytes += scan.matchesBytes
      if ((isLong && env.clock.monotonicMs() >= endMs) || result.usedBytes >= callBytesMax) return
    }
  }

  /** The leader may have moved, or the wanted offsets may have been deleted. */
  async #recover(failed: readonly PartitionScan[], problems: Problems): Promise<void> {
    await pauseAfterFailure(this.lookup)
    const partitions = failed.map((scan) => scan.partition)
    const ranges = await rangesOf(this.lookup, this.options.query, partitions)
    for (const [index, scan] of failed.entries()) {
      const range = ranges[index]
      if (range !== undefined && ++scan.failedFetches < attemptsMax) {
        const gone = [
          { start: scan.start, end: Math.min(scan.end, range.start) },
          { start: Math.max(scan.start, range.end), end: scan.end },
        ]
        for (const each of gone)
          if (each.start < each.end) problems.unreadable(scan.partition, { ...each, reason: "deleted in the meantime" })
        scan.start = Math.max(scan.start, range.start)
        scan.end = Math.min(scan.end, range.end)
        continue
      }
      problems.unavailable(scan.partition)
      scan.start = scan.end
    }
  }
}

/** Errors: BrokerError if another attempt cannot help. */
function isUsable({ errorCode }: FetchedPartition, topic: string): boolean {
  if (errorCode === Errors.NONE || errorCode === Errors.CORRUPT_MESSAGE) return true
  if (errorCode === Errors.OFFSET_OUT_OF_RANGE || errorByCode(errorCode)?.retriable) return false
  throw new BrokerError(errorCode, `topic ${topic}`)
}
