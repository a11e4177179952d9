/**
 * Decides where the copy of a partition begins if the destination has records already.
 *
 * If the source began as an exact copy of the destination, both have the same records at the same offsets. The copy
 * then continues after them. This is how a team returns to the cluster that it came from.
 */
import { isDeepStrictEqual } from "node:util"
import type { TopicPartition } from "../../../client/cluster/routing.js"
import type { ConsumerRecord } from "../../../client/record.js"
import type { Link } from "./link.js"
import type { Run } from "./runs.js"
import type { Side } from "./side.js"

export interface Range {
  readonly start: number
  readonly end: number
}

/** One partition in both clusters. */
export interface Pair {
  readonly source: TopicPartition & Range
  readonly destination: TopicPartition & Range
}

export interface Placement {
  readonly next: number
  /** Of the records that the destination has already. */
  readonly runs: readonly Run[]
  /** What the user must know about them. */
  readonly note?: string | undefined
}

export const allowAdvice = "To copy nevertheless, set mirror.allow.nonempty.topics=true"

const firstWindow = 64

/** Returns the last committed record from `start` to before `end`. */
export async function lastRecord(side: Side, at: TopicPartition & Range): Promise<ConsumerRecord | undefined> {
  for (let end = at.end, window = firstWindow; end > at.start; window *= 4) {
    const from = Math.max(at.start, end - window)
    let last: ConsumerRecord | undefined
    await side.scan(at, from, (record) => (last = record.offset < end ? record : last), end)
    if (last !== undefined) return last
    end = from
  }
  return undefined
}

const contentOf = ({ key, value, timestamp, headers }: ConsumerRecord) => ({ key, value, timestamp, headers })

/** Whether the source has a record with this content at this offset. */
export async function hasAt(link: Link, { source }: Pair, offset: number, record: ConsumerRecord): Promise<boolean> {
  if (offset < source.start || offset >= source.end) return false
  const [found] = (await link.source.page(source, offset, 1)).records
  return found?.offset === BigInt(offset) && isDeepStrictEqual(contentOf(found), contentOf(record))
}

/** Returns the offset after the last record that both have. 0: none. `last`: of the destination. */
async function commonEnd(link: Link, pair: Pair, last: ConsumerRecord | undefined): Promise<number> {
  if (last === undefined) return 0
  const lastOffset = Number(last.offset)
  if (await hasAt(link, pair, lastOffset, last)) return lastOffset + 1
  let end = 0
  for (let low = Math.max(pair.source.start, pair.destination.start), high = lastOffset; low < high;) {
    const middle = Math.floor((low + high) / 2)
    const [record] = (await link.destination.page(pair.destination, middle, 1)).records
    const offset = Number(record?.offset ?? high)
    if (offset < high && (await hasAt(link, pair, offset, record!))) low = end = offset + 1
    else high = middle
  }
  return end
}

/**
 * Returns the placement, or why the partition is refused. `exactEnd`: where an exact mirror from the destination into
 * the source has stopped, if that is known.
 */
export async function place(link: Link, pair: Pair, exactEnd?: number): Promise<Placement | string> {
  const { source, destination } = pair
  const last = await lastRecord(link.destination, destination)
  const fromStart = { next: source.start, runs: [{ source: 0, destination: destination.end, count: 0 }] }
  // Records that the destination has deleted count too, because its groups have read them.
  const common = exactEnd === undefined ? await commonEnd(link, pair, last) : Math.min(exactEnd, destination.end)
  const hasOthers = last !== undefined && common <= last.offset
  if (hasOthers && !link.settings.allowsNonEmpty)
    return common === 0
      ? `partition ${destination.partition} of the destination has records that the source does not have. ${allowAdvice}`
      : `partition ${destination.partition} is the same in both clusters below offset ${common}, but the destination got other records after that. ${allowAdvice}; the source's new records then follow them`
  if (common === 0) return fromStart
  const runs = [{ source: 0, destination: 0, count: common }]
  return { next: common, runs: [...runs, { source: common, destination: destination.end, count: 0 }] }
}
