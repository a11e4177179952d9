/**
 * Knows where the outcome of each key is in one results topic, on its leader. It reads the log when it is asked.
 *
 * Beyond its budget it forgets the oldest outcomes, and searches the whole log for the keys that need them.
 */
import type { LeaderEpoch, Offset } from "../../core/base/ids.js"
import type { Env } from "../../core/env/env.js"
import { within } from "../../core/env/waiting.js"
import { reachedForMs } from "../../core/observe/budget.js"
import type { RecordView } from "../../core/protocol/record-batch.js"
import type { Partition } from "../replication/partition.js"
import { AskedKeys } from "../share/asked-keys.js"
import { Chunk } from "../share/chunk.js"
import type { ChunkReader } from "../share/chunk-reader.js"
import type { BudgetHolder, BudgetShare, JobBudget } from "../share/job-budget.js"
import type { FoundOutcome, WantedOutcome } from "../share/outcome-contract.js"
import { type Entry, entryFor, merged, OutcomeEntries, outcomeBytesMin } from "./outcome-entries.js"
import { detailsOf, factsOf } from "./outcome-records.js"

export interface IndexHost {
  readonly groupId: string
  readonly chunks: Pick<ChunkReader, "read">
  readonly budget: JobBudget
  onBroken(error: unknown): void
}

const readBytes = 256 << 10
/** A question waits so long for the index, and is then repeated. */
const waitMsMax = 200
/** Of one call. Further keys are asked for again. */
const valueBytesMax = 8 << 20

/** So that a new iterator, which passes all deleted entries again, is rarely needed. */
const trimmedShare = 1 / 16

export class OutcomeIndex implements BudgetHolder {
  readonly leaderEpoch: LeaderEpoch
  readonly groupId: string
  readonly asideJobs = 0
  readonly #share: BudgetShare
  #entries: OutcomeEntries
  /** These entries come from all records of their keys. */
  readonly #asked: AskedKeys<{ entry: Entry | undefined }>
  /** All records before it are read. */
  #offset: Offset = 0
  /** Any record before it may be replaced by a damaged one. */
  #damagedEnd: Offset = 0
  #reading: Promise<void> | undefined
  #searching: Promise<void> | undefined
  #searchedMs = Number.NEGATIVE_INFINITY
  #isStopped = false

  constructor(
    private readonly env: Env,
    readonly partition: Partition,
    private readonly host: IndexHost,
  ) {
    this.leaderEpoch = partition.leaderEpoch
    this.groupId = host.groupId
    this.#share = host.budget.join(this)
    this.#entries = new OutcomeEntries(this.#share)
    this.#asked = new AskedKeys(env.clock, this.#share)
  }

  get wantsMore(): boolean {
    return this.#entries.forgottenEnd > this.partition.logStartOffset
  }

  get slowness(): string | undefined {
    if (this.env.clock.monotonicMs() - this.#searchedMs >= reachedForMs) return undefined
    return `${this.partition.topic} is searched for outcomes beyond its part of the broker's memory`
  }

  async find(questions: readonly WantedOutcome[]): Promise<FoundOutcome[]> {
    const { partition } = this
    const { highWatermark } = partition
    const found: FoundOutcome[] = questions.map(() => "again")
    if (!partition.offsets.knowsCommitted) return found
    if (this.#offset < highWatermark) {
      this.#reading ??= this.#read().catch(this.host.onBroken)
      await within(this.env.timers, waitMsMax, this.#reading)
      if (this.#offset < highWatermark) return found
    }
    const places = questions.map((each) => this.#placeOf(each))
    if (this.#asked.hasWanted) this.#searching ??= this.#search().catch(this.host.onBroken)
    const missing = this.#damagedEnd > partition.logStartOffset ? "forgotten" : "none"
    const placed = questions.keys().filter((index) => places[index] !== undefined)
    const wanted = Map.groupBy(placed, (index) => places[index]!)
    let [bytes, readEnd] = [0, 0]
    for (const first of [...wanted.keys()].sort((a, b) => a - b)) {
      if (first < partition.logStartOffset) for (const index of wanted.get(first)!) found[index] = missing
      if (first < Math.max(readEnd, partition.logStartOffset) || bytes >= valueBytesMax) continue
      const chunk = await this.host.chunks.read(partition, first, 1, "read_uncommitted")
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

  shrink(): void {
    this.#entries.shrinkTo(this.#share.target() * (1 - trimmedShare))
  }

  stop(): void {
    this.#isStopped = true
    this.#share.leave()
  }

  /** The offset of the outcome's record, or -1. Undefined: a search must find it. */
  #placeOf(wanted: WantedOutcome): Offset | undefined {
    const entry = this.#entries.find(wanted, this.partition.logStartOffset)
    if (entry !== "unsure") return entry?.at ?? -1
    const asked = this.#asked.ask(wanted.key)
    return asked && (entryFor(asked.entry, wanted)?.at ?? -1)
  }

  async #read(): Promise<void> {
    const end = this.partition.highWatermark
    const keptFrom = end - this.#share.limit / outcomeBytesMin
    // The caller stores the promise first.
    await undefined
    await this.#visit(this.#offset, () => end, {
      record: (offset, record) =>
        record === undefined ? this.#restartAt(offset + 1) : this.#add(record, offset >= keptFrom),
      passed: (offset) => {
        this.#offset = offset
        if (this.#share.bytes > this.#share.limit) this.shrink()
      },
    })
    this.#reading = undefined
  }

  /** Each round reads the log once for all keys that were asked for before it. */
  async #search(): Promise<void> {
    await undefined
    while (this.#asked.hasWanted && !this.#isStopped) {
      const keys = this.#asked.beginRead()
      const found = new Map<string, Entry>()
      const isComplete = await this.#visit(this.#damagedEnd, () => this.#offset, {
        record: (offset, record) => {
          if (offset >= this.#offset) return
          if (record === undefined) return this.#restartAt(offset + 1)
          const key = record.key?.toString("latin1")
          const facts = key !== undefined && keys.has(key) && factsOf(record)
          if (facts) found.set(key, merged(found.get(key), this.#entries.entryOf(offset, facts)))
        },
        passed: (offset) => {
          this.#searchedMs = this.env.clock.monotonicMs()
          if (offset >= this.#offset) this.#asked.endRead((key) => ({ entry: found.get(key) }))
        },
      })
      if (!isComplete) this.#asked.clear()
    }
    this.#searching = undefined
  }

  /** Calls `passed` at once after the records below an offset, and at least once. False: a read has failed. */
  async #visit(
    from: Offset,
    end: () => Offset,
    visitor: { record(offset: Offset, record: RecordView | undefined): void; passed(offset: Offset): void },
  ): Promise<boolean> {
    const { partition } = this
    for (let offset = from; !this.#isStopped;) {
      offset = Math.max(offset, partition.logStartOffset)
      if (offset < end()) {
        const chunk = await this.host.chunks.read(partition, offset, readBytes, "read_uncommitted")
        if (!(chunk instanceof Chunk)) break
        for (const each of chunk.recordsFrom(offset)) visitor.record(each.offset, each.record)
        offset = chunk.last + 1
      }
      visitor.passed(offset)
      if (offset >= end()) return true
      // A read from memory does not let other requests run.
      await this.env.longWork.pause()
    }
    return false
  }

  /** For a damaged record before the offset, which may replace any known outcome. */
  #restartAt(offset: Offset): void {
    if (offset <= this.#damagedEnd) return
    this.#damagedEnd = offset
    this.#asked.clear()
    this.#entries.shrinkTo(0)
    if (offset > this.#offset) this.#entries = new OutcomeEntries(this.#share)
  }

  #add(record: RecordView, isKept: boolean): void {
    const facts = factsOf(record)
    if (facts === undefined || record.key === null) return
    const key = record.key.toString("latin1")
    const asked = this.#asked.found(key)
    if (asked !== undefined) asked.entry = merged(asked.entry, this.#entries.entryOf(record.offset, facts))
    if (isKept) this.#entries.add(key, record.offset, facts)
    else this.#entries.skip(record.offset, facts)
  }
}
