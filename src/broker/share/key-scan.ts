/**
 * Reads the unfinished records of a partition up to the end of its log, for `UniqueJobs` and `JobOrder`.
 *
 * Invariant: no job is delivered before the records behind it are read, because one of them may cancel it or go first.
 */
import type { Offset } from "../../core/base/ids.js"
import { pause } from "../../core/env/waiting.js"
import { errorByCode, Errors } from "../../core/protocol/errors.js"
import type { RecordView } from "../../core/protocol/record-batch.js"
import { Chunk, notBeforeOf } from "./chunk.js"
import { waitingRecordsMax } from "./delivery-window.js"
import { JobOrder } from "./job-order.js"
import { hasEventId } from "./job-origins.js"
import type { LoadedPartition } from "./loaded-partition.js"
import type { RunningTenants } from "./running-tenants.js"
import { isFinished } from "./runs.js"
import type { StateBatch } from "./state-client.js"
import { endedMs } from "./stored-runs.js"
import { isAppendedAgain, type KeyBudget, UniqueJobs } from "./unique-jobs.js"

/** A read is small after one that has had only a few unfinished records. */
const reads = { bytes: 512 << 10, smallBytes: 16 << 10, fewRecords: 4 } as const
const recordsPerStep = 2000
const batchesPerLookup = 64
const failedReadPauseMs = 200
/** Producers may never rest. A fetch that has waited while the scan reached so many ends of the log is served. */
const missedEndsMax = 20

export interface ScanHost {
  /** Each is shared by all partitions of a broker. Jobs with priorities must not take the room of keys. */
  readonly keys: KeyBudget
  readonly orderedJobs: KeyBudget
  readonly tenants: RunningTenants
  isAwaited(): boolean
  onCancelled(offset: Offset): void
  onBroken(error: unknown): void
}

export class KeyScan {
  readonly jobs: UniqueJobs | undefined
  readonly order: JobOrder | undefined
  /** All records before it are read. */
  offset: Offset
  /** An outbox may have sent one of them. */
  hasEventIds = false
  #running: Promise<void> | undefined
  #isStopped = false
  #missedEnds = 0
  #bytes: number = reads.bytes
  #failure: string | undefined
  /** The next waiting batches, in descending order. They are valid for one step. */
  #waiting: StateBatch[] = []

  constructor(
    private readonly loaded: LoadedPartition,
    stays: "first" | "last" | undefined,
    readonly hasPriorities: boolean,
    private readonly host: ScanHost,
  ) {
    this.jobs = stays && new UniqueJobs(loaded.window, stays, host.keys, host.onCancelled)
    this.order = hasPriorities ? new JobOrder(host.orderedJobs, host.tenants) : undefined
    this.offset = loaded.window.runs.start
  }

  get #isFull(): boolean {
    const { runs, waiting } = this.loaded.window
    return this.offset >= runs.end && waiting.count >= waitingRecordsMax
  }

  get #hasMore(): boolean {
    return !this.#isStopped && this.offset < this.loaded.endOffset() && !this.#isFull
  }

  get mayDeliver(): boolean {
    return this.loaded.partition.offsets.knowsCommitted && (!this.#hasMore || this.#missedEnds >= missedEndsMax)
  }

  get obstacle(): string | undefined {
    return this.#failure ?? this.#budgetText
  }

  get hasUntracked(): boolean {
    const { jobs } = this
    const range = jobs?.untracked
    if (range === undefined) return false
    this.#waiting = []
    for (
      range.first = this.#openFrom(range.first);
      range.first <= range.last;
      range.first = this.#openFrom(range.first + 1)
    )
      if (jobs!.nameAt(range.first) === undefined) return true
    jobs!.untracked = undefined
    return false
  }

  get #budgetText(): string | undefined {
    const most = (what: string) =>
      `the broker keeps at most ${this.host.keys.max()} ${what} (ottla.queue.unique.keys.max)`
    if (this.hasUntracked) return `${most("keys")}, so some jobs may run although they are replaced or cancelled`
    if (this.order?.hasUnordered) return `${most("priorities")}, so some jobs wait in the order of the log`
    return undefined
  }

  delivered(): void {
    this.#missedEnds = 0
  }

  /** Reads the new records. Undefined: there are none. */
  catchUp(): Promise<void> | undefined {
    if (this.#running === undefined && this.#hasMore) this.#running = this.#run().catch(this.host.onBroken)
    return this.#running
  }

  stop(): void {
    this.#isStopped = true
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
      loaded.changed()
    } while (this.#hasMore)
    this.#running = undefined
  }

  async #readNext(): Promise<void> {
    const { env, window, writer, endOffset, read } = this.loaded
    this.#waiting = []
    this.offset = this.#openFrom(this.offset)
    if (this.offset >= endOffset()) return
    const chunk = await read(this.offset, this.#bytes)
    if (!(chunk instanceof Chunk)) {
      if (chunk !== Errors.NONE)
        this.#failure = `the keys at offset ${this.offset} cannot be read (${errorByCode(chunk)?.name})`
      return pause(env.timers, failedReadPauseMs)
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
    const [wallMs, keysMax, wasBeyond] = [env.clock.wallMs(), this.host.keys.max(), this.#budgetText !== undefined]
    this.#waiting = []
    for (let [left, open] = [recordsPerStep, 0]; left > 0 && this.offset <= last; left--) {
      const { done, value } = records.next()
      const offset = done ? last + 1 : value.offset
      // Markers, aborted records, and the gaps of compaction.
      const first = Math.max(this.offset, window.runs.start)
      if (first < offset) window.skip(first, offset - 1)
      this.offset = done ? offset : offset + 1
      if (done || this.#openFrom(offset) > offset) continue
      if (++open > reads.fewRecords || offset >= window.runs.end) this.#bytes = reads.bytes
      this.#add(offset, value.record, wallMs, keysMax)
    }
    this.jobs?.follow()
    window.settle()
    const line = wasBeyond ? undefined : this.#budgetText
    if (line !== undefined)
      env.log.log("warn", line, { groupId, topic: partition.topic, partition: partition.partition })
  }

  #add(offset: Offset, record: RecordView | undefined, wallMs: number, keysMax: number): void {
    const { window } = this.loaded
    const isUnread = offset >= window.runs.end || window.runs.at(offset)!.state === "unread"
    const dueMs = (isUnread && record !== undefined && notBeforeOf(record)) || 0
    const notBeforeMs = isUnread ? (dueMs > wallMs ? dueMs : endedMs.released) : undefined
    this.order?.note(offset, record, keysMax)
    if (!isUnread && this.hasPriorities) window.reorder(offset)
    this.hasEventIds ||= record !== undefined && hasEventId(record)
    if (this.jobs !== undefined && record?.key && !isAppendedAgain(record))
      this.jobs.add({ offset, key: record.key, isTombstone: record.value === null, notBeforeMs }, keysMax)
    else if (notBeforeMs !== undefined) window.enqueue(offset, notBeforeMs)
  }

  /** The first unfinished offset from `from` on. Within a step, `from` only grows. */
  #openFrom(from: Offset): Offset {
    const { runs, waiting } = this.loaded.window
    let offset = Math.max(from, runs.start)
    for (let run = runs.at(offset); run !== undefined && isFinished(run); run = runs.at(offset)) {
      while ((this.#waiting.at(-1)?.lastOffset ?? offset) < offset) this.#waiting.pop()
      if (this.#waiting.length === 0) this.#waiting = waiting.from(offset, batchesPerLookup).reverse()
      const next = Math.max(offset, this.#waiting.at(-1)?.firstOffset ?? Number.POSITIVE_INFINITY)
      if (next <= run.last) return next
      offset = run.last + 1
    }
    return offset
  }
}
