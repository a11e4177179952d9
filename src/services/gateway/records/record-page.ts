/**
 * Reads one page of a partition. An empty page is taken for the end, so a page at an open transaction waits for it.
 */
import type { FetchedRecords, ReadOptions } from "../../../client/cluster/lookup.js"
import { pause } from "../../../core/env/waiting.js"
import { Problem } from "../../../core/http/problem.js"
import type { Services } from "../services.js"

const transactionWaitMsMax = 5_000
const rereadMs = 50

export interface PageStart {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

/** Returns records, unless there are none up to the end at the time of the call. Errors: Problem 503; as `read`. */
export async function readPage(
  { env, lookup }: Services,
  { topic, partition, offset }: PageStart,
  options: ReadOptions,
): Promise<FetchedRecords> {
  const endMs = env.clock.monotonicMs() + transactionWaitMsMax
  let page = await lookup.read(topic, partition, offset, options)
  const { highWatermark } = page
  while (page.records.length === 0 && !page.isOutOfRange && page.nextOffset < highWatermark) {
    const isBlocked = page.nextOffset >= page.lastStableOffset
    if (env.clock.monotonicMs() >= endMs) {
      if (isBlocked) throw openTransaction({ topic, partition, offset: page.lastStableOffset })
      break
    }
    if (isBlocked) await pause(env.timers, rereadMs)
    page = await lookup.read(topic, partition, page.nextOffset, options)
  }
  return page
}

const openTransaction = ({ topic, partition, offset }: PageStart): Problem =>
  new Problem({
    status: 503,
    slug: "open-transaction",
    title: "The records wait behind an open transaction",
    field: "offset",
    detail: `the transaction at offset ${offset} of ${topic}-${partition} has not ended within ${transactionWaitMsMax} ms`,
    remedy: "try again, or add isolation=read_uncommitted",
    kafka: "UNSTABLE_OFFSET_COMMIT",
  })
