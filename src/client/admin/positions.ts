/**
 * Finds the offsets of positions in partitions.
 *
 * A position is the start, the end, an offset, a number of records from either end, or a time.
 */
import type { RecordCount } from "../../core/base/record-count.js"
import type { Admin } from "./admin.js"
import type { TopicPartition } from "../cluster/routing.js"

export type Position =
  | { readonly kind: "earliest" | "latest" }
  | { readonly kind: "offset" | "after-start" | "before-end"; readonly count: bigint }
  | { readonly kind: "time"; readonly timestamp: number }

export interface Bounds {
  readonly start: bigint
  readonly end: bigint
}

export interface LocatedPartition extends TopicPartition, Bounds {
  readonly offset: bigint
}

/**
 * The offset of a position, limited to the start and end of the partition. Undefined for a time and for a
 * number of records, which only the cluster can look up.
 */
export function offsetOf(position: Position, { start, end }: Bounds): bigint | undefined {
  switch (position.kind) {
    case "earliest":
      return start
    case "latest":
      return end
    case "offset":
      return withinBounds(position.count, { start, end })
    case "after-start":
    case "before-end":
    case "time":
      return undefined
  }
}

/**
 * The offsets of a position in these partitions, with the start and end of each. With `readCommitted`, a partition ends
 * before its first open transaction.
 *
 * A number of records counts the committed ones before the first open transaction, or with `countsUncommitted` all.
 * That needs the permission to read. A time passes aborted records, unless they count.
 * Errors: those of the client.
 */
export async function locate(
  admin: Admin,
  partitions: readonly TopicPartition[],
  position: Position,
  readCommitted = false,
  countsUncommitted = false,
): Promise<LocatedPartition[]> {
  const of = <At>(at: At) => partitions.map(({ topic, partition }) => ({ topic, partition, at }))
  const [starts, ends] = await Promise.all([
    offsets(admin, of("earliest" as const)),
    offsets(admin, of("latest" as const), readCommitted),
  ])
  if (position.kind === "after-start" || position.kind === "before-end") {
    const isBack = position.kind === "before-end"
    const hasSameEnds = position.count === 0n || readCommitted === !countsUncommitted
    const lasts = hasSameEnds ? ends : await offsets(admin, of("latest" as const), !countsUncommitted)
    const shifts = partitions.map(({ topic, partition }, index) => {
      const start = Number(starts[index]!)
      const end = Math.max(start, Math.min(Number(lasts[index]!), Number(ends[index]!)))
      // There cannot be more records than offsets, so nothing has to be read.
      if (position.count > end - start) return { topic, partition, start, end, from: isBack ? start : end, records: 0 }
      const records = Number(position.count)
      return { topic, partition, start, end, from: isBack ? end : start, records: isBack ? -records : records }
    })
    const shifted = await admin.shiftByRecords(shifts, { readCommitted: !countsUncommitted })
    return partitions.map(({ topic, partition }, index) => {
      return { topic, partition, start: starts[index]!, end: ends[index]!, offset: BigInt(shifted[index]!.offset) }
    })
  }
  // After the ends, because an end that is read later can be after a record that is newer than the time.
  const times =
    position.kind === "time"
      ? offsetsIn(await admin.findOffsets(of({ timestamp: position.timestamp }), {}, !countsUncommitted))
      : undefined
  return partitions.map(({ topic, partition }, index) => {
    const bounds = { start: starts[index]!, end: ends[index]! }
    const found = times?.[index] ?? -1n
    // No record is as new: continue with the next one.
    const offset = offsetOf(position, bounds) ?? (found < 0n ? bounds.end : found)
    return { topic, partition, ...bounds, offset }
  })
}

/**
 * The offsets that are a number of committed records after `from`, and how many records that passes. A negative number
 * goes back. From an open transaction on, each offset counts as a record. Errors: those of the client.
 */
export async function shift(
  admin: Admin,
  places: readonly (TopicPartition & Bounds & { readonly from: number })[],
  records: number,
): Promise<(RecordCount & { readonly offset: number })[]> {
  const latest = places.map(({ topic, partition }) => ({ topic, partition, at: "latest" as const }))
  const stableEnds = await offsets(admin, latest, true)
  const shifts = places.map(({ topic, partition, from, ...bounds }, index) => {
    const end = Number(withinBounds(stableEnds[index]!, bounds))
    const undecided = Math.max(0, Math.min(-records, from - end))
    return { topic, partition, start: Number(bounds.start), end, from: from - undecided, records: records + undecided }
  })
  return (await admin.shiftByRecords(shifts, { readCommitted: true })).map((found, index) => {
    const { from, end } = places[index]!
    const ahead = Math.max(0, Math.min(records - found.records, Number(end) - found.offset))
    const guessed = ahead + from - shifts[index]!.from
    return { offset: found.offset + ahead, records: found.records + guessed, isLimit: guessed > 0 }
  })
}

/** The offset, or the nearest one that the partition has. */
export const withinBounds = (offset: bigint, { start, end }: Bounds): bigint =>
  offset < start ? start : offset > end ? end : offset

async function offsets(
  admin: Admin,
  queries: Parameters<Admin["listOffsets"]>[0],
  readCommitted = false,
): Promise<bigint[]> {
  return offsetsIn(await admin.listOffsets(queries, { readCommitted }))
}

function offsetsIn(found: Awaited<ReturnType<Admin["listOffsets"]>>): bigint[] {
  return found.map((each) => {
    if (each.error !== undefined) throw each.error
    return each.offset
  })
}
