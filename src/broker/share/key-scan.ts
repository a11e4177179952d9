/**
 * Reads the unfinished records of a partition up to the end of its log, and gives them to `kept-jobs.ts`.
 *
 * Invariant: no job is delivered before the records behind it are read, because one of them may cancel it or go first.
 */
import { plural } from "../../core/base/format.js"
import type { Offset } from "../../core/base/ids.js"
import type { RecordView } from "../../core/protocol/record-batch.js"
import { pauseAfterFailedRead, readFailureOf } from "./aside-reads.js"
import { Chunk } from "./chunk.js"
import { Generations } from "./generations.js"
import type { BudgetHolder, BudgetShare, JobBudget } from "./job-budget.js"
import type { JobOrder } from "./job-order.js"
import { hasEventId } from "./job-origins.js"
import { type KeptHost, KeptJobs, type KeptRules } from "./kept-jobs.js"
import type { LoadedPartition } from "./loaded-partition.js"
import { isFinished } from "./runs.js"
import { UnfinishedOffsets } from "./unfinished-offsets.js"
import type { UniqueJobs } from "./unique-jobs.js"

/** A read is small after one that has had only a few unfinished records. */
const reads = { bytes: 512 << 10, smallBytes: 16 << 10, fewRecords: 4 } as const
const recordsPerStep = 2000
/** Producers may never rest. A fetch that has waited while the scan reached so many ends of the log is served. */
const missedEndsMax = 20

export interface ScanHost extends KeptHost {
  readonly budget: JobBudget
  isAwaited(): boolean
  onBroken(error: unknown): void
}

export class KeyScan implements BudgetHolder {
  readonly groupId: string
  readonly jobs: UniqueJobs | undefined
  readonly order: JobOrder | undefined
  /** All records before it are read. */
  offset: Offset
  /** An outbox may have sent one of them. */
  hasEventIds = false
  readonly #share: BudgetShare
  readonly #kept: KeptJobs
  readonly #generations: Generations
  /** It has read all jobs that the window had at its start. */
  #hasReachedEnd = false
  #running: Promise<void> | undefined
  #isStopped = false
  #missedEnds = 0
  #bytes: number = reads.bytes
  #failure: string | undefined

  constructor(
    private readonly loaded: LoadedPartition,
    rules: KeptRules,
    private readonly host: ScanHost,
  ) {
    this.groupId = loaded.groupId
    this.#share = host.budget.join(this)
    this.#kept = new KeptJobs(loaded.window, rules, this.#share, loaded.env.clock, host)
    this.#generations = new Generations(loaded, this.#kept, this.#share, host.onBroken)
    this.jobs = this.#kept.jobs
    this.order = this.#kept.order
    this.offset = loaded.window.runs.start
  }

  get #hasMore(): boolean {
    return !this.#isStopped && this.offset < this.loaded.endOffset()
  }

  get mayDeliver(): boolean {
    return this.loaded.partition.offsets.knowsCommitted && (!this.#hasMore || this.#missedEnds >= missedEndsMax)
  }

  get obstacle(): string | undefined {
    return this.#failure ?? this.#generations.failure
  }

  get asideJobs(): number {
    return this.loaded.window.waiting.asideCount
  }

  get wantsMore(): boolean {
    return this.asideJobs > 0
  }

  get slowness(): string | undefined {
    const { topic, partition } = this.loaded.partition
    if (this.asideJobs === 0) return undefined
    return `${topic}-${partition} has ${plural(this.asideJobs, "job")} beyond its part of the broker's memory`
  }

  /** See `KeptJobs.ask`. */
  ask(name: string): boolean {
    const isKnown = this.#kept.ask(name)
    if (!isKnown) void this.catchUp()
    return isKnown
  }

  /**
   * For a job that its worker is declining: lets the oldest job that was dropped for it wait again. If that is not
   * possible now, it follows with the next decline. Undefined: there is none.
   */
  reviveSpareOf(owner: Offset): Promise<void> | undefined {
    const offset = this.jobs?.stays === "first" ? this.loaded.window.spareOf(owner) : undefined
    if (offset === undefined || offset >= this.offset) return undefined
    return this.loaded.read(offset, 1).then((chunk) => {
      const found = chunk instanceof Chunk ? chunk.recordsFrom(offset).next().value : undefined
      if (this.#isStopped || found?.offset !== offset || found.record === undefined) return
      this.#kept.revive(owner, offset, found.record)
      this.loaded.changed()
    })
  }

  shrink(): void {
    this.#generations.shrink()
  }

  /** Locks have ended. */
  follow(): void {
    this.#kept.follow()
  }

  delivered(): void {
    this.#missedEnds = 0
  }

  /** Reads the new records. Undefined: there are none. */
  catchUp(): Promise<void> | undefined {
    if (this.#running === undefined && this.#hasMore) this.#running = this.#run().catch(this.host.onBroken)
    if (this.#hasReachedEnd) this.#generations.follow()
    return this.#running
  }

  stop(): void {
    this.#isStopped = true
    this.#generations.stop()
    this.#share.leave()
    this.jobs?.stop()
    this.order?.stop()
  }

  async #run(): Promise<void> {
    const { loaded, host } = this
    do {
      const end = loaded.endOffset()
      do await this.#readNext()
      while (this.#hasMore && this.offset < end)
      this.#missedEnds = host.isAwaited() ? this.#missedEnds + 1 : 0
      this.#hasReachedEnd = true
      loaded.changed()
    } while (this.#hasMore)
    this.#running = undefined
  }

  async #readNext(): Promise<void> {
    const { env, window, writer, endOffset, read } = this.loaded
    this.offset = new UnfinishedOffsets(window).from(this.offset)
    if (this.offset >= endOffset()) return
    const chunk = await read(this.offset, this.#bytes)
    if (!(chunk instanceof Chunk)) {
      this.#failure = readFailureOf(this.offset, chunk) ?? this.#failure
      return pauseAfterFailedRead(this.loaded)
    }
    this.#failure = undefined
    this.#bytes = reads.smallBytes
    const records = chunk.recordsFrom(this.offset)
    while (!this.#isStopped && this.offset <= chunk.last) {
      this.#step(records, chunk.last)
      if (window.hasManyChanges) await writer.flush()
      // A read from memory does not let other requests run.
      else if (this.#hasMore) await env.longWork.pause()
    }
  }

  #step(records: ReturnType<Chunk["recordsFrom"]>, last: Offset): void {
    const { env, window, groupId, partition } = this.loaded
    const [wallMs, limit, wasBeyond] = [env.clock.wallMs(), this.#share.limit, this.wantsMore]
    const unfinished = new UnfinishedOffsets(window)
    for (let [left, open] = [recordsPerStep, 0]; left > 0 && this.offset <= last; left--) {
      const { done, value } = records.next()
      const offset = done ? last + 1 : value.offset
      // Markers, aborted records, and the gaps of compaction.
      const first = Math.max(this.offset, window.runs.start)
      if (first < offset) window.skip(first, offset - 1)
      this.offset = done ? offset : offset + 1
      if (done || unfinished.from(offset) > offset) continue
      if (++open > reads.fewRecords || offset >= window.runs.end) this.#bytes = reads.bytes
      this.#add(offset, value.record, unfinished, wallMs, limit)
    }
    this.#kept.follow()
    window.settle()
    if (this.wantsMore && !wasBeyond)
      this.host.budget.warn({ groupId, topic: partition.topic, partition: partition.partition })
  }

  /** Directly after `unfinished` has returned the offset. */
  #add(
    offset: Offset,
    record: RecordView | undefined,
    unfinished: UnfinishedOffsets,
    wallMs: number,
    limit: number,
  ): void {
    const run = this.loaded.window.runs.at(offset)
    const state = run === undefined || run.state === "unread" ? undefined : isFinished(run) ? unfinished.batch : run
    this.hasEventIds ||= record !== undefined && hasEventId(record)
    this.#kept.add(offset, record, state, wallMs, limit)
  }
}
