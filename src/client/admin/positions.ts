/**
 * Finds the offsets of positions in partitions.
 *
 * A position is the start, the end, an offset, a distance from either end, or a time.
 */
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
 * The offset of a position, limited to the start and end of the partition. Undefined for a time, which only the cluster
 * can look up.
 */
export function offsetOf(position: Position, { start, end }: Bounds): bigint | undefined {
  const within = (offset: bigint) => withinBounds(offset, { start, end })
  switch (position.kind) {
    case "earliest":
      return start
    case "latest":
      return end
    case "offset":
      return within(position.count)
    case "after-start":
      return within(start + position.count)
    case "before-end":
      return within(end - position.count)
    case "time":
      return undefined
  }
}

/**
 * The offsets of a position in these partitions, with the start and end of each. With `readCommitted`, a partition ends
 * before its first open transaction. Errors: those of the client.
 */
export async function locate(
  admin: Admin,
  partitions: readonly TopicPartition[],
  position: Position,
  readCommitted = false,
): Promise<LocatedPartition[]> {
  const of = <At>(at: At) => partitions.map(({ topic, partition }) => ({ topic, partition, at }))
  const [starts, ends] = await Promise.all([
    offsets(admin, of("earliest" as const)),
    offsets(admin, of("latest" as const), readCommitted),
  ])
  // After the ends, because an end that is read later can be after a record that is newer than the time.
  const times = position.kind === "time" ? await offsets(admin, of({ timestamp: position.timestamp })) : undefined
  return partitions.map(({ topic, partition }, index) => {
    const bounds = { start: starts[index]!, end: ends[index]! }
    const found = times?.[index] ?? -1n
    // No record is as new: continue with the next one.
    const offset = offsetOf(position, bounds) ?? (found < 0n ? bounds.end : found)
    return { topic, partition, ...bounds, offset }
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
  return (await admin.listOffsets(queries, { readCommitted })).map((each) => {
    if (each.error !== undefined) throw each.error
    return each.offset
  })
}
