/**
 * Compares the records of partitions: always their first and last offsets, and as much content as the budget allows.
 *
 * Each partition gets an equal share of the budget. One that is larger is compared at its start and at its end.
 */
import type { ConsumerRecord } from "../../../client/record.js"
import { counted } from "./findings.js"
import { type Budget, costOf, forEachPartition } from "./log-reader.js"
import type { Cleanup } from "./settings.js"
import type { Comparing, TopicPair } from "./subject.js"
import type { PartitionPair } from "./topics.js"

const schemaIdsMax = 10_000

const areEqual = (a: Buffer | null, b: Buffer | null): boolean => (a === null || b === null ? a === b : a.equals(b))

const isCopyOf = (original: ConsumerRecord, copy: ConsumerRecord): boolean =>
  areEqual(original.key, copy.key) &&
  areEqual(original.value, copy.value) &&
  (original.timestamp === copy.timestamp || original.timestamp < 0 || copy.timestampType === "LogAppendTime") &&
  original.headers.length === copy.headers.length &&
  original.headers.every(
    ({ key, value }, at) => key === copy.headers[at]!.key && areEqual(value, copy.headers[at]!.value),
  )

const span = (from: number, to: number): string => `${counted(to - from, "offset")} (${from} to ${to - 1})`

interface Tally {
  /** An offset of the source. */
  firstWrong: number | undefined
  missing: number
  changed: number
  isPartial: boolean
}

export class RecordComparison {
  /** Of the records that look as if a serializer of the schema registry had written them. */
  readonly schemaIds = new Set<number>()
  readonly #counts = { whole: 0, sampled: 0, records: 0 }

  constructor(
    private readonly comparing: Comparing,
    private readonly budget: Budget,
  ) {}

  async run(pairs: readonly PartitionPair[], cleanups: ReadonlyMap<TopicPair, Cleanup>): Promise<void> {
    const { found } = this.comparing
    const sizeOf = ({ source, readableEnd }: PartitionPair): number => readableEnd - source.start
    // Both clusters are read. Small partitions come first, and leave the rest of their share to the others.
    let [freeBytes, left] = [this.budget.bytes / 2, pairs.length]
    await forEachPartition(
      pairs.toSorted((a, b) => sizeOf(a) - sizeOf(b)),
      async (pair) => {
        const share = Math.max(1, freeBytes / left--)
        const cleanup = cleanups.get(pair.topic)
        if (cleanup === undefined) return
        freeBytes -= share
        const usedBytes = await found.reading(pair.name, this.#partition(pair, cleanup, share))
        freeBytes += share - (usedBytes ?? 0)
      },
    )
    const { whole, sampled, records } = this.#counts
    const unread = pairs.length - whole - sampled
    if (unread > 0) found.note("unread", "records", `no record of ${counted(unread, "partition")} was compared`)
    found.compared.push(
      `records: first and last offsets of ${counted(pairs.length, "partition")}; content of ${counted(records, "record")}: all common ones of ${counted(whole, "partition")}, the oldest and newest of ${sampled}`,
    )
  }

  /** Returns the bytes that it has read from the source. */
  async #partition(pair: PartitionPair, cleanup: Cleanup, share: number): Promise<number> {
    await this.#ends(pair, cleanup)
    const { source, here, readableEnd: end } = pair
    const start = Math.max(source.start, pair.isExact ? here.start : 0)
    if (start < end && this.budget.isSpent) return 0
    const tally: Tally = { firstWrong: undefined, missing: 0, changed: 0, isPartial: false }
    const head = await this.#range(pair, cleanup, start, end, share / 2, tally)
    const tailStart = Math.max(head.next, end - Math.max(1, head.records))
    const tail = await this.#range(pair, cleanup, tailStart, end, share, tally)
    this.#counts[tally.isPartial || tailStart > head.next || tail.next < end ? "sampled" : "whole"]++
    if (tally.firstWrong !== undefined) {
      const text = `of the compared records, ${tally.missing} are missing here and ${tally.changed} differ. The first has offset ${tally.firstWrong} in the source`
      this.comparing.found.harm("records", pair.name, text)
    }
    return head.bytes + tail.bytes
  }

  async #ends(pair: PartitionPair, cleanup: Cleanup): Promise<void> {
    const { comparing, budget } = this
    const { found, isFailBack } = comparing
    const { name, source, here, copiedEnd, isExact } = pair
    const has = async (side: "source" | "here", from: number, to: number): Promise<boolean> =>
      budget.isSpent ? from < to : comparing[side].hasRecords(pair[side], from, to)
    const isCopying = pair.topic.state === "copying"
    const uncopied = Math.max(copiedEnd, source.start)
    if (isCopying || isFailBack) {
      if (uncopied < source.end) found.note("records", name, `${span(uncopied, source.end)} still to copy`)
    } else if (await has("source", uncopied, source.end))
      found.harm("records", name, `only the source has its records at ${span(uncopied, source.end)}`)

    // A translated copy that runs has grown since `copiedEnd` was read.
    const ownFrom = Math.max(here.start, pair.offsetHere(isExact ? copiedEnd : Infinity) ?? here.end)
    if ((isExact || here.stable === here.end) && (await has("here", ownFrom, here.end))) {
      const text = `only this cluster has its records at ${span(ownFrom, here.end)}`
      found.add("records", name, isFailBack ? `${text}. They are saved and removed` : text, isFailBack)
    }
    const olderEnd = Math.min(ownFrom, pair.offsetHere(source.start) ?? 0)
    const anew = "cleanup.policy changes, so all records here are saved and removed, and the source's are copied"
    if (await has("here", here.start, olderEnd)) {
      const text = `the source lacks the older records at ${span(here.start, olderEnd)}`
      if (cleanup.startsAgain) found.harm("setting", name, `${anew}. But ${text}`)
      else if (isFailBack && cleanup.compacts)
        found.harm("records", name, `${text}. They are saved and removed if the partition must be copied again`)
      else found.note("records", name, `${text}. They stay here`)
    } else if (cleanup.startsAgain) found.harm("records", name, anew)

    const lackedEnd = Math.min(isExact ? here.start : 0, pair.readableEnd)
    if (source.start >= lackedEnd) return
    const page = budget.isSpent ? undefined : await comparing.source.page(source, source.start, lackedEnd, 0)
    if (page?.records.length === 0 && page.next === lackedEnd) return
    const text = `only the source has the older records at ${span(source.start, lackedEnd)}`
    found.add("records", name, text, !isFailBack && !this.#mayBeGone(cleanup, page?.records[0]?.timestamp ?? 0))
  }

  #mayBeGone(cleanup: Cleanup, timestamp: number): boolean {
    return cleanup.compacts || cleanup.mayHaveExpired(this.comparing.here.lookup.env.clock.wallMs() - timestamp)
  }

  async #range(pair: PartitionPair, cleanup: Cleanup, from: number, to: number, bytesMax: number, tally: Tally) {
    const read = { next: from, bytes: 0, records: 0 }
    while (read.next < to && read.bytes < bytesMax && (read.next === from || !this.budget.isSpent)) {
      const { records, next } = await this.comparing.source.page(pair.source, read.next, to, bytesMax - read.bytes)
      const bytes = records.reduce((sum, record) => sum + costOf(record), 0)
      await this.#findCopies(pair, cleanup, records, bytes, tally)
      this.budget.bytes -= 2 * bytes
      read.next = next
      read.bytes += bytes
      read.records += records.length
    }
    return read
  }

  async #findCopies(
    pair: PartitionPair,
    cleanup: Cleanup,
    originals: readonly ConsumerRecord[],
    bytes: number,
    tally: Tally,
  ): Promise<void> {
    const { here } = pair
    let [copies, readEnd, start] = [new Map<number, ConsumerRecord>(), 0, here.start]
    for (const original of originals) {
      this.#noteSchemas(original)
      const offset = Number(original.offset)
      const at = pair.locate(offset)
      if (at === undefined) {
        tally.isPartial = true
        continue
      }
      if (at >= Math.max(readEnd, here.start) && at < here.end) {
        const page = await this.comparing.here.page(here, at, here.end, bytes)
        copies = new Map(page.records.map((record) => [Number(record.offset), record]))
        readEnd = page.next
        if (page.wasDeleted) start = page.next
      }
      this.#counts.records++
      const copy = copies.get(at)
      const mayLack = at < start ? this.#mayBeGone(cleanup, original.timestamp) : cleanup.compacts
      if (copy === undefined ? mayLack : isCopyOf(original, copy)) continue
      tally[copy === undefined ? "missing" : "changed"]++
      tally.firstWrong ??= offset
    }
  }

  #noteSchemas({ key, value }: ConsumerRecord): void {
    for (const bytes of [key, value]) {
      if (bytes === null || bytes.length < 5 || bytes[0] !== 0 || this.schemaIds.size >= schemaIdsMax) continue
      if (bytes.readInt32BE(1) > 0) this.schemaIds.add(bytes.readInt32BE(1))
    }
  }
}
