/**
 * Counts the unfinished jobs of one share partition.
 *
 * Only the log knows which records after the window are delayed or aborted. A call reads them for a limited time and
 * keeps what it has found, so the next call continues there.
 */
import type { Offset } from "../../core/base/ids.js"
import { Chunk, notBeforeOf } from "./chunk.js"
import { waitingRecordsMax } from "./delivery-window.js"
import type { LoadedPartition } from "./loaded-partition.js"

export interface JobCounts {
  readonly startOffset: Offset
  readonly ready: number
  readonly delayed: number
  readonly running: number
  readonly awaitingLetter: number
  readonly unexamined: number
  readonly oldestReadyMs: number
  readonly obstacle: string | null
}

/** Consecutive offsets that were read. */
interface Part {
  readonly end: Offset
  readonly jobs: number
  /** Of the first job without a delay. Infinite: there is none. */
  readonly plainMs: number
  readonly notBeforeMs: Float64Array
}

const partBytes = 512 << 10
const partJobsMax = 50_000
/** Jobs and parts after the window that are examined. */
const examinedMax = 2_000_000
const partsMax = 1000

export class JobCensus {
  /** By their first offset. */
  readonly #parts = new Map<Offset, Part>()

  constructor(private readonly loaded: LoadedPartition) {}

  /** `deadlineMs`: monotonic time after which nothing more is read. */
  async count(deadlineMs: number, letterFailure: Error | undefined): Promise<JobCounts> {
    const { env, window } = this.loaded
    const { runs, sizes, waiting } = window
    const wallMs = env.clock.wallMs()
    const endOffset = this.loaded.endOffset()
    const due = waiting.dueCount(wallMs)
    const known = {
      startOffset: runs.start,
      running: sizes.acquired,
      awaitingLetter: sizes.dead,
      obstacle: this.#obstacle(letterFailure),
    }
    let [ready, delayed, unexamined] = [due, waiting.count - due, 0]
    let oldestMs = due > 0 ? wallMs : Number.POSITIVE_INFINITY
    // Records that were never delivered or delayed can be markers of transactions.
    const spans: [Offset, Offset][] = []
    let firstReady: [Offset, number] | undefined
    for (const { first, last, state, deliveryCount, notBeforeMs } of runs.all) {
      if (state !== "available" && state !== "unread") continue
      if (deliveryCount === 0 && notBeforeMs === 0 && last === runs.end - 1) spans.push([first, last + 1])
      else if (state === "unread") spans.push([first, last + 1])
      else {
        ready += last - first + 1
        firstReady ??= [first, notBeforeMs]
      }
    }
    spans.push([runs.end, endOffset])
    for (const first of this.#parts.keys()) if (first < runs.end) this.#parts.delete(first)
    if (firstReady !== undefined) oldestMs = Math.max(await this.#timestampAt(firstReady[0]), firstReady[1])
    let [examined, parts] = [0, 0]
    for (let [offset, end] of spans) {
      while (offset < end && examined < examinedMax && parts < partsMax) {
        const hasTime = env.clock.monotonicMs() < deadlineMs
        const part = this.#parts.get(offset) ?? (hasTime ? await this.#read(offset, end) : undefined)
        if (part === undefined) break
        let later = 0
        for (const ms of part.notBeforeMs)
          if (ms > wallMs) later++
          else oldestMs = Math.min(oldestMs, ms)
        ready += part.jobs - later
        delayed += later
        oldestMs = Math.min(oldestMs, part.plainMs)
        examined += part.jobs
        parts++
        offset = part.end
      }
      unexamined += Math.max(0, end - offset)
    }
    const oldestReadyMs = Number.isFinite(oldestMs) ? Math.floor(oldestMs) : -1
    return { ...known, ready: ready + unexamined, delayed, unexamined, oldestReadyMs }
  }

  #obstacle(letterFailure: Error | undefined): string | null {
    const { window, partition } = this.loaded
    const endOffset = this.loaded.endOffset()
    const { maxLocks } = window.rules()
    if (letterFailure !== undefined) return `dead letters cannot be stored: ${letterFailure.message}`
    if (window.waiting.count >= waitingRecordsMax)
      return `the partition has reached its limit of ${waitingRecordsMax} waiting jobs. Add partitions`
    if (window.inFlight >= maxLocks)
      return `${maxLocks} records are in flight (share.partition.max.record.locks), from offset ${window.runs.start} on`
    if (window.runs.end >= endOffset && endOffset < partition.highWatermark)
      return `records wait for the open transaction at offset ${endOffset}`
    return null
  }

  async #timestampAt(offset: Offset): Promise<number> {
    const chunk = await this.loaded.read(offset, 1)
    const [first] = chunk instanceof Chunk ? chunk.recordsFrom(offset) : []
    return first?.record?.timestamp ?? Number.POSITIVE_INFINITY
  }

  async #read(from: Offset, endMax: Offset): Promise<Part | undefined> {
    const chunk = await this.loaded.read(from, partBytes)
    if (!(chunk instanceof Chunk)) return undefined
    let end = Math.min(endMax, chunk.last + 1, ...[...this.#parts.keys()].filter((first) => first > from))
    const times: number[] = []
    let plainMs: number | undefined
    let jobs = 0
    for (const { offset, record } of chunk.recordsFrom(from)) {
      if (jobs >= partJobsMax) end = Math.min(end, offset)
      if (offset >= end) break
      jobs++
      const ms = record && notBeforeOf(record)
      if (ms === undefined) plainMs ??= record?.timestamp
      else times.push(Math.max(ms, Math.min(record!.timestamp, this.loaded.env.clock.wallMs())))
    }
    const part = { end, jobs, plainMs: plainMs ?? Number.POSITIVE_INFINITY, notBeforeMs: Float64Array.from(times) }
    // The last part can still grow.
    if (end < endMax) this.#parts.set(from, part)
    // A read from memory does not let other requests run.
    await new Promise<void>((resolve) => this.loaded.env.timers.soon(resolve))
    return part
  }
}
