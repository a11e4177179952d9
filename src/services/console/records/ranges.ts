/** Finds the partitions that a query reads, and their offsets, with a constant number of requests per broker. */
import { earliestTimestamp, type Isolation, latestTimestamp, type Lookup } from "../../../client/cluster/lookup.js"
import { pause } from "../../../core/env/waiting.js"
import type { RecordQuery } from "../shared/records.js"
import type { Range } from "./chunk.js"

/** Requests for a partition whose leader has moved or failed. */
export const attemptsMax = 3
const retryMs = 100

export const isolationOf = ({ isCommitted }: RecordQuery): Isolation =>
  isCommitted ? "read_committed" : "read_uncommitted"

/** Gives the client time to find new leaders. */
export function pauseAfterFailure({ cluster, env }: Lookup): Promise<void> {
  cluster.refresh()
  return pause(env.timers, retryMs)
}

/** Errors: as `Lookup.findPartition`. */
export async function partitionsOf(lookup: Lookup, { topic, partition }: RecordQuery): Promise<number[]> {
  const view = await lookup.findPartition(topic, partition ?? 0)
  return partition === null ? [...view.partitions.keys()] : [partition]
}

/** As `Lookup.offsetsAt`, with further attempts. -1: no record is that new. */
export async function offsetsOf(lookup: Lookup, query: RecordQuery, partitions: readonly number[], time: number) {
  const found = new Map<number, number | undefined>()
  for (let attempts = 0, missing = partitions; missing.length > 0 && attempts < attemptsMax; attempts++) {
    if (attempts > 0) await pauseAfterFailure(lookup)
    const wanted = missing.map((partition) => ({ topic: query.topic, partition }))
    const offsets = await lookup.offsetsAt(wanted, time, isolationOf(query))
    for (const [index, partition] of missing.entries()) found.set(partition, offsets[index])
    missing = missing.filter((partition) => found.get(partition) === undefined)
  }
  return partitions.map((partition) => found.get(partition))
}

/** The present offsets, or those from a time on. Undefined where the leader does not respond. */
export async function rangesOf(
  lookup: Lookup,
  query: RecordQuery,
  partitions: readonly number[],
  fromTime = earliestTimestamp,
): Promise<(Range | undefined)[]> {
  const [starts, ends] = await Promise.all([
    offsetsOf(lookup, query, partitions, fromTime),
    offsetsOf(lookup, query, partitions, latestTimestamp),
  ])
  return starts.map((start, index) => {
    const end = ends[index]
    return start === undefined || end === undefined ? undefined : { start: start < 0 ? end : start, end }
  })
}
