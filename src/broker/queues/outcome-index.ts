/** Knows where the outcome of each key is in one results topic, on its leader. It reads the log when it is asked. */
import type { LeaderEpoch, Offset } from "../../core/base/ids.js"
import type { Env } from "../../core/env/env.js"
import { within } from "../../core/env/waiting.js"
import type { RecordView } from "../../core/protocol/record-batch.js"
import type { Partition } from "../replication/partition.js"
import { Chunk } from "../share/chunk.js"
import type { ChunkReader } from "../share/chunk-reader.js"
import { endings, type FoundOutcome, type OutcomeFacts, type WantedOutcome } from "../share/outcome-contract.js"
import { detailsOf, factsOf } from "./outcome-records.js"

interface Entry extends OutcomeFacts {
  /** Of its record. */
  readonly at: Offset
  /** The last earlier job that has ended by itself. Its waiter may not have asked again yet. */
  ranBefore: Entry | undefined
}

const readBytes = 256 << 10
/** A question waits so long for the index, and is then repeated. */
const waitMsMax = 200
/** Of one call. Further keys are asked for again. */
const valueBytesMax = 8 << 20

/** So that a new iterator, which passes all deleted entries again, is rarely needed. */
const trimmedShare = 1 / 16

function isEarlier(a: Entry, b: Entry): boolean {
  if (a.source !== b.source) return false
  const isRedriven = a.redriven >= 0 || (b.redriven >= 0 && a.offset === b.offset)
  const order = (isRedriven ? 0 : a.jobEpoch - b.jobEpoch) || a.offset - b.offset
  // The offsets of two redrives can be those of different topics, so the later record counts.
  if (order === 0 && a.redriven !== b.redriven) return a.redriven < 0
  // A handler that has skipped a repeated job must not replace its result.
  if (order === 0 && a.ending === "unreported" && b.ending === "done") return true
  return (order || a.epoch - b.epoch) < 0
}

export class OutcomeIndex {
  readonly leaderEpoch: LeaderEpoch
  /** The oldest record first. */
  readonly #entries = new Map<string, Entry>()
  /** Equal texts share their memory. */
  readonly #sources = new Map<string, string>()
  /** All records before it are read. */
  #offset: Offset = 0
  /** Outcomes before it may be missing. */
  #completeFrom: Offset = 0
  #reading: Promise<void> | undefined

  constructor(
    private readonly env: Env,
    readonly partition: Partition,
    private readonly chunks: ChunkReader,
    private readonly entriesMax: () => number,
    private readonly onBroken: (error: unknown) => void,
  ) {
    this.leaderEpoch = partition.leaderEpoch
  }

  async find(questions: readonly WantedOutcome[]): Promise<FoundOutcome[]> {
    const { partition } = this
    const { highWatermark } = partition
    const found: FoundOutcome[] = questions.map(() => "again")
    if (!partition.offsets.knowsCommitted) return found
    if (this.#offset < highWatermark) {
      this.#reading ??= this.#read().catch(this.onBroken)
      await within(this.env.timers, waitMsMax, this.#reading)
      if (this.#offset < highWatermark) return found
    }
    const missing = this.#completeFrom > partition.logStartOffset ? "forgotten" : "none"
    const wanted = Map.groupBy(questions.keys(), (index) => this.#entryFor(questions[index]!)?.at ?? -1)
    let [bytes, readEnd] = [0, 0]
    for (const first of [...wanted.keys()].sort((a, b) => a - b)) {
      if (first < partition.logStartOffset) for (const index of wanted.get(first)!) found[index] = missing
      if (first < Math.max(readEnd, partition.logStartOffset) || bytes >= valueBytesMax) continue
      const chunk = await this.chunks.read(partition, first, 1, "read_uncommitted")
      if (!(chunk instanceof Chunk)) break
      for (const { offset, record } of chunk.recordsFrom(first))
        for (const index of wanted.get(offset) ?? []) {
          if (bytes >= valueBytesMax) break
          const facts = record && factsOf(record)
          found[index] = facts === undefined ? "forgotten" : { ...facts, ...detailsOf(record!), value: record!.value }
          bytes += record?.value?.length ?? 0
        }
      readEnd = chunk.last + 1
    }
    return found
  }

  /** Forgets the oldest outcomes beyond the budget. */
  trim(): void {
    const max = this.entriesMax()
    if (this.#entries.size <= max) return
    for (const [key, { at }] of this.#entries) {
      if (this.#entries.size <= Math.ceil(max * (1 - trimmedShare))) return
      this.#entries.delete(key)
      this.#completeFrom = Math.max(this.#completeFrom, at + 1)
    }
  }

  #entryFor({ key, awaited, logEnd }: WantedOutcome): Entry | undefined {
    const entry = this.#entries.get(key)
    if (awaited < 0 || entry?.ranBefore === undefined) return entry
    return entry.offset >= logEnd && entry.ranBefore.offset >= awaited ? entry.ranBefore : entry
  }

  async #read(): Promise<void> {
    const { env, partition } = this
    const end = partition.highWatermark
    this.#offset = Math.max(this.#offset, partition.logStartOffset)
    if (end - this.#offset > this.entriesMax()) this.#restartAt(end - this.entriesMax())
    // The caller stores the promise first.
    await undefined
    while (this.#offset < end) {
      const chunk = await this.chunks.read(partition, this.#offset, readBytes, "read_uncommitted")
      if (!(chunk instanceof Chunk)) break
      for (const { offset, record } of chunk.recordsFrom(this.#offset))
        if (record === undefined) this.#restartAt(offset + 1)
        else this.#add(record)
      this.#offset = chunk.last + 1
      this.trim()
      // A read from memory does not let other requests run.
      if (this.#offset < end) await env.longWork.pause()
    }
    this.#reading = undefined
  }

  /** Any of the records before the offset may replace a known outcome. */
  #restartAt(offset: Offset): void {
    this.#entries.clear()
    this.#offset = this.#completeFrom = offset
  }

  #add(record: RecordView): void {
    const facts = factsOf(record)
    if (facts === undefined || record.key === null) return
    const key = record.key.toString("latin1")
    const { offset, jobEpoch, redriven, epoch } = facts
    // A part of the header's text would keep all of it in memory.
    const ending = endings.find((each) => each === facts.ending)!
    const source = this.#sources.getOrInsert(facts.source, facts.source)
    const entry: Entry = { at: record.offset, source, ending, offset, jobEpoch, redriven, epoch, ranBefore: undefined }
    const known = this.#entries.get(key)
    if (known !== undefined && isEarlier(entry, known)) return void noteEarlier(known, entry)
    if (known?.source === source) for (const each of [known.ranBefore, known]) if (each) noteEarlier(entry, each)
    if (known !== undefined) this.#entries.delete(key)
    this.#entries.set(key, entry)
  }
}

function noteEarlier(newest: Entry, earlier: Entry): void {
  const { ranBefore } = newest
  if (earlier.offset >= newest.offset || (ranBefore && isEarlier(earlier, ranBefore))) return
  if (earlier.ending !== "cancelled") newest.ranBefore = { ...earlier, ranBefore: undefined }
  else if (earlier.offset === ranBefore?.offset) newest.ranBefore = undefined
}
