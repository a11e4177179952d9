/**
 * Reads partitions of a topic forward or backward for a limited time, and merges their matching records by time.
 *
 * The records of one partition stay in the order of their offsets. A record is returned only when no other partition
 * can have an earlier one (backward: a later one), provided that times increase within each partition.
 */
import type { ConsumerRecord } from "../../../client/consumer/record.js"
import { BrokerError } from "../../../client/errors.js"
import type { FetchedPartition, Lookup } from "../../../client/cluster/lookup.js"
import { Errors, errorByCode } from "../../../core/protocol/errors.js"
import type { RecordQuery, Remaining } from "../shared/records.js"
import { bytesOf, chunkOf, extentOf, hasBytes } from "./chunk.js"
import type { RecordFilter } from "./filter/filter.js"
import { chunkRecordsMax, Counters, PartitionScan } from "./partition-scan.js"
import type { Problems } from "./problems.js"
import { attemptsMax, isolationOf, pauseAfterFailure, rangesOf } from "./ranges.js"

export interface ScanOptions {
  readonly query: RecordQuery
  readonly isBackward: boolean
  readonly limit: number
  readonly filter: RecordFilter | undefined
  readonly problems: Problems
}

/** After this time no further fetch begins. The work for one response has the same limit, however late it arrives. */
const scanMsMax = 300
/** For one response of one broker. */
const fetchBytesMax = 4 << 20
const partitionBytesMin = 2 << 10
/** Without a filter, few records of each partition are needed. */
const plainPartitionBytesMax = 256 << 10
/** A call ends when it has received or keeps this much. */
const callBytesMax = 64 << 20
/** The same for the records that it returns. */
const resultBytesMax = 16 << 20

/** What the partitions of one fetch share. */
interface Round {
  /** No partition has got any bytes. */
  readonly isEmpty: boolean
  readonly matchesMax: number
  readonly partitionBytesMax: number
  readonly endMs: number
}

export class Scan {
  readonly counters = new Counters()
  readonly records: ConsumerRecord[] = []
  /** The partition with the next record is the last. */
  #scans: PartitionScan[]
  #partitionBytesMin = partitionBytesMin
  #usedBytes = 0
  #resultBytes = 0

  constructor(
    private readonly lookup: Lookup,
    cursor: readonly Remaining[],
    private readonly options: ScanOptions,
  ) {
    this.#scans = cursor.map((each) => new PartitionScan(each, options.isBackward, this.counters))
    const firstSpan = Math.ceil(options.limit / cursor.length)
    for (const scan of this.#scans) scan.span ||= firstSpan
    this.#sort()
  }

  get cursor(): Remaining[] {
    return this.#scans.map((scan) => scan.remaining)
  }

  /** Each call makes progress. Errors: ClientError. */
  async run(): Promise<void> {
    const { env } = this.lookup
    const endMs = env.clock.monotonicMs() + scanMsMax
    while (this.#scans.length > 0 && !this.#isFull) {
      await this.#load()
      this.#sort()
      this.#merge()
      await env.longWork.step()
      if (env.clock.monotonicMs() >= endMs || this.#usedBytes >= callBytesMax) return
    }
  }

  /** Also returns the matches that wait for other partitions. For a scan that is not continued. */
  flush(): void {
    const waiting = this.#scans.filter((scan) => !scan.hasMatch)
    this.#scans = this.#scans.filter((scan) => scan.hasMatch)
    for (this.#merge(); this.#scans.length > 0 && !this.#isFull; this.#merge()) waiting.push(this.#scans.pop()!)
    this.#scans = this.#scans.concat(waiting)
  }

  get #isFull(): boolean {
    return this.records.length >= this.options.limit || this.#resultBytes >= resultBytesMax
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

  #merge(): void {
    const scans = this.#scans
    while (scans.at(-1)?.hasMatch && !this.#isFull) {
      const scan = scans.pop()!
      const record = scan.take()
      this.records.push(record)
      this.#resultBytes += bytesOf(record)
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
  async #load(): Promise<void> {
    const { query, limit, filter } = this.options
    const missing = limit - this.records.length
    const unread = this.#scans.filter((scan) => scan.time === null)
    const next = filter === undefined ? this.#scans.slice(-missing) : this.#scans
    const scans = (unread.length > 0 ? unread : next.filter((scan) => !scan.hasMatch)).reverse()
    const share = Math.min(Math.floor(fetchBytesMax / scans.length), filter ? fetchBytesMax : plainPartitionBytesMax)
    const partitionBytesMax = Math.max(this.#partitionBytesMin, share)
    const wanted = scans.map(({ partition, wanted: { start } }) => ({ partition, offset: start }))
    const limits = { maxBytes: fetchBytesMax, partitionBytesMax, isolation: isolationOf(query) }
    const all = await this.lookup.fetchMany(query.topic, wanted, limits)
    const { env } = this.lookup
    const endMs = env.clock.monotonicMs() + scanMsMax
    const matchesMax = Math.min(missing, Math.ceil(chunkRecordsMax / scans.length))
    const failed: PartitionScan[] = []
    const isEmpty = ![...all.values()].some(hasBytes)
    let [usefulBytes, withoutBatch] = [0, 0]
    for (const scan of scans) {
      const fetched = all.get(scan.partition)
      if (fetched === undefined || !isUsable(fetched, query.topic)) {
        failed.push(scan)
        continue
      }
      scan.failedFetches = 0
      const bytes = await this.#read(scan, fetched, { isEmpty, matchesMax, partitionBytesMax, endMs })
      if (bytes === undefined) withoutBatch++
      usefulBytes += bytes ?? 0
      if (
        usefulBytes > 0 &&
        ((filter !== undefined && env.clock.monotonicMs() >= endMs) || this.#usedBytes >= callBytesMax)
      )
        break
    }
    if (withoutBatch > 0 && usefulBytes < fetchBytesMax / 2)
      this.#partitionBytesMin = Math.min(fetchBytesMax, partitionBytesMax * 4)
    if (failed.length > 0) await this.#recover(failed)
  }

  /** Returns the size of the batches that were needed. Undefined: no batch has fitted into the response. */
  async #read(scan: PartitionScan, fetched: FetchedPartition, round: Round): Promise<number | undefined> {
    const { query, isBackward, filter, problems } = this.options
    const { env } = this.lookup
    const { wanted } = scan
    // An empty response is not caused by the size of batches: the offsets have none.
    const extent = extentOf(fetched, wanted) ?? (round.isEmpty ? { ...wanted, bytes: 0 } : undefined)
    if (extent === undefined) return undefined
    const range = scan.usable(extent)
    this.#usedBytes += extent.bytes
    if (range === undefined) return extent.bytes
    const recordsMax = filter === undefined ? round.matchesMax : chunkRecordsMax
    const chunk = await chunkOf(fetched, range, { ...query, isBackward, recordsMax, longWork: env.longWork })
    for (const each of chunk.unreadable) problems.unreadable(scan.partition, each)
    if (isBackward) scan.adaptSpan(chunk, round.partitionBytesMax / extent.bytes)
    const matchedBytes = await scan.search(chunk, filter, round.matchesMax, env, round.endMs)
    this.#usedBytes += Math.max(0, matchedBytes - extent.bytes)
    return extent.bytes
  }

  /** The leader may have moved, or the wanted offsets may have been deleted. */
  async #recover(failed: readonly PartitionScan[]): Promise<void> {
    const { query, problems } = this.options
    await pauseAfterFailure(this.lookup)
    const partitions = failed.map((scan) => scan.partition)
    const ranges = await rangesOf(this.lookup, query, partitions)
    for (const [index, scan] of failed.entries()) {
      const range = ranges[index]
      if (range !== undefined && ++scan.failedFetches < attemptsMax) {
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
