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
import { type Run, sizeOf } from "./runs.js"

export interface JobSizes {
  readonly ready: number
  readonly delayed: number
  /** A part of `delayed`. */
  readonly retrying: number
  readonly running: number
  readonly unexamined: number
}

export interface JobCounts extends JobSizes {
  readonly startOffset: Offset
  readonly awaitingLetter: number
  readonly oldestReadyMs: number
  readonly obstacle: string | null
}

export interface Backlog extends JobSizes {
  /** Since when the oldest ready or running job is due. -1: there is none, or it was not read. */
  readonly oldestMs: number
}

type Job = Pick<Run, "first" | "notBeforeMs">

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

const orUnknown = (ms: number): number => (Number.isFinite(ms) ? Math.floor(ms) : -1)

/** Divides the offsets that neither run nor wait into ready jobs, and spans about which only the log can tell. */
export function openOffsets(loaded: LoadedPartition): { ready: Run[]; spans: [first: Offset, end: Offset][] } {
  const { runs } = loaded.window
  const ready: Run[] = []
  const spans: [Offset, Offset][] = []
  for (const run of runs.all) {
    const { first, last, state, deliveryCount, notBeforeMs } = run
    // Records that were never delivered or delayed can be markers of transactions.
    const isUntouched = deliveryCount === 0 && notBeforeMs === 0 && last === runs.end - 1
    if (state === "unread" || (state === "available" && isUntouched)) spans.push([first, last + 1])
    else if (state === "available") ready.push({ ...run })
  }
  return { ready, spans: [...spans, [runs.end, loaded.endOffset()]] }
}

export class JobCensus {
  /** By their first offset. */
  readonly #parts = new Map<Offset, Part>()

  constructor(private readonly loaded: LoadedPartition) {}

  /** `deadlineMs`: monotonic time after which no more records are examined. */
  async count(deadlineMs: number, letterFailure: Error | undefined): Promise<JobCounts> {
    const { runs, sizes } = this.loaded.window
    const awaitingLetter = sizes.dead + sizes.archiving
    const known = { startOffset: runs.start, awaitingLetter, obstacle: this.#obstacle(letterFailure) }
    const { firstReady, oldestMs, ...counted } = await this.#examine(deadlineMs)
    return { ...known, ...counted, oldestReadyMs: orUnknown(Math.min(oldestMs, await this.#dueMsOf(firstReady))) }
  }

  /** Reads no record for its age. */
  sizes(deadlineMs: number): Promise<JobSizes> {
    return this.#examine(deadlineMs)
  }

  async backlog(deadlineMs: number): Promise<Backlog> {
    const firstRunning = this.loaded.window.runs.all.find(({ state }) => state === "acquired")
    const runningMs = await this.#dueMsOf(firstRunning)
    const { firstReady, oldestMs, ...counted } = await this.#examine(deadlineMs)
    return { ...counted, oldestMs: orUnknown(Math.min(oldestMs, runningMs, await this.#dueMsOf(firstReady))) }
  }

  /** `oldestMs` does not include `firstReady`. */
  async #examine(deadlineMs: number): Promise<JobSizes & { oldestMs: number; firstReady: Job | undefined }> {
    const { env, window } = this.loaded
    const { runs, waiting } = window
    const wallMs = env.clock.wallMs()
    const { due, retrying } = waiting.countsAt(wallMs)
    const running = window.sizes.acquired
    const { ready: readyRuns, spans } = openOffsets(this.loaded)
    let [ready, delayed, unexamined] = [readyRuns.reduce((sum, run) => sum + sizeOf(run), due), waiting.count - due, 0]
    const firstDue = waiting
      .due(wallMs)
      .flatMap(([batch]) => (batch === undefined ? [] : { first: batch.firstOffset, notBeforeMs: batch.notBeforeMs }))
    const [firstReady] = [...readyRuns.slice(0, 1), ...firstDue].sort((a, b) => a.first - b.first)
    let oldestMs = due > 0 ? wallMs : Number.POSITIVE_INFINITY
    for (const first of this.#parts.keys()) if (first < runs.end) this.#parts.delete(first)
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
    return { ready: ready + unexamined, delayed, retrying, running, unexamined, oldestMs, firstReady }
  }

  #obstacle(letterFailure: Error | undefined): string | null {
    const { window, partition } = this.loaded
    const endOffset = this.loaded.endOffset()
    const { maxLocks } = window.rules()
    if (letterFailure !== undefined) return `dead letters cannot be stored: ${letterFailure.message}`
    if (window.waiting.count >= waitingRecordsMax && window.runs.end < endOffset)
      return `the partition has reached its limit of ${waitingRecordsMax} waiting jobs. Add partitions`
    if (window.inFlight >= maxLocks)
      return `${maxLocks} records are in flight (share.partition.max.record.locks), from offset ${window.runs.start} on`
    if (window.runs.end >= endOffset && endOffset < partition.highWatermark)
      return `records wait for the open transaction at offset ${endOffset}`
    return null
  }

  /** The timestamp of its first job, or the end of that job's delay. Infinite: unknown. */
  async #dueMsOf(run: Job | undefined): Promise<number> {
    if (run === undefined) return Number.POSITIVE_INFINITY
    const { first, notBeforeMs } = run
    const chunk = await this.loaded.read(first, 1)
    const [found] = chunk instanceof Chunk ? chunk.recordsFrom(first) : []
    if (found?.record === undefined) return Number.POSITIVE_INFINITY
    return Math.max(found.record.timestamp, notBeforeMs || (notBeforeOf(found.record) ?? 0))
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
    await this.loaded.env.longWork.pause()
    return part
  }
}
