/** Lists the ready or the delayed jobs of one share partition, in the order of their offsets. It locks no job. */
import type { Offset } from "../../core/base/ids.js"
import { listedRetries } from "../../core/protocol/messages/queue-jobs.js"
import { Chunk, notBeforeOf } from "./chunk.js"
import { openOffsets } from "./job-census.js"
import type { LoadedPartition } from "./loaded-partition.js"
import { endedMs } from "./stored-runs.js"
import { heldMs, isRetry } from "./waiting-records.js"

export interface ListedJob {
  readonly offset: Offset
  readonly deliveryCount: number
  /** 0: it was never delayed. */
  readonly notBeforeMs: number
}

export interface JobSelection {
  readonly isDelayed: boolean
  /** One of `listedRetries`. */
  readonly retries: number
  readonly from: Offset
  readonly max: number
}

export interface JobList {
  readonly jobs: ListedJob[]
  /** Where the list continues. -1: it is complete. */
  readonly nextOffset: Offset
}

const readBytes = 512 << 10
/** Batches of waiting records in which one call looks for delayed jobs. */
const waitingBatchesMax = 10_000

const isTime = (ms: number): boolean => ms > endedMs.released && ms !== heldMs

/** After the monotonic time `deadlineMs` it begins no further read, so the list can be short and still continue. */
export async function listJobs(
  loaded: LoadedPartition,
  { isDelayed, retries, from, max }: JobSelection,
  deadlineMs: number,
): Promise<JobList> {
  const { env, window } = loaded
  const wallMs = env.clock.wallMs()
  const jobs: ListedJob[] = []
  // All jobs below this offset are found. Each source can lower it.
  let end = Number.POSITIVE_INFINITY
  const collector = () => {
    let left = max
    /** False: this source has given enough. */
    return (first: Offset, last: Offset, { deliveryCount, notBeforeMs }: Omit<ListedJob, "offset">): boolean => {
      for (let offset = Math.max(first, from); offset <= last; offset++) {
        if (left-- === 0) end = Math.min(end, offset)
        if (offset >= end) return false
        jobs.push({ offset, deliveryCount, notBeforeMs: isTime(notBeforeMs) ? notBeforeMs : 0 })
      }
      return true
    }
  }
  const [addReady, addRead] = [collector(), collector()]
  const later = isDelayed ? window.waiting.from(from, waitingBatchesMax) : []
  if (later.length === waitingBatchesMax) end = later.at(-1)!.lastOffset + 1
  const onlyRetries = isDelayed && retries === listedRetries.only
  const delayed = later
    .filter(({ notBeforeMs }) => notBeforeMs > wallMs)
    .filter((batch) => retries === listedRetries.included || isRetry(batch) === onlyRetries)
  for (const batches of isDelayed ? [delayed] : window.waiting.due(wallMs)) {
    const addWaiting = collector()
    for (const batch of batches) if (!addWaiting(batch.firstOffset, batch.lastOffset, batch)) break
  }
  const { ready, spans } = openOffsets(loaded)
  for (const run of isDelayed ? [] : ready) if (!addReady(run.first, run.last, run)) break
  let hasRead = false
  for (const [first, spanEnd] of onlyRetries ? [] : spans)
    for (let offset = Math.max(first, from); offset < Math.min(spanEnd, end); hasRead = true) {
      const isLate = hasRead && env.clock.monotonicMs() >= deadlineMs
      const chunk = isLate ? undefined : await loaded.read(offset, readBytes)
      if (!(chunk instanceof Chunk)) {
        end = offset
        break
      }
      for (const { offset: at, record } of chunk.recordsFrom(offset)) {
        if (at >= spanEnd) break
        const notBeforeMs = (record && notBeforeOf(record)) ?? 0
        if (notBeforeMs > wallMs === isDelayed && !addRead(at, at, { deliveryCount: 0, notBeforeMs })) break
      }
      offset = chunk.last + 1
      // A read from memory does not let other requests run.
      await env.longWork.pause()
    }
  const found = jobs.filter(({ offset }) => offset < end).sort((a, b) => a.offset - b.offset)
  return { jobs: found.slice(0, max), nextOffset: found[max]?.offset ?? (Number.isFinite(end) ? end : -1) }
}
