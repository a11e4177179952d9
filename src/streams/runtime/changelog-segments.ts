/**
 * Chooses the size at which the segments of a store's changelog end.
 *
 * A restore reads the whole changelog, and the active segment is never compacted. With the brokers' usual size, it
 * would read up to 1 GiB of outdated changes for each partition.
 */
import type { StorePlan } from "../plan/plan.js"
import type { Settings } from "./options.js"

export const segmentKey = "segment.bytes"

/**
 * By where the store is kept. Each segment costs the brokers syncs and open files, and compaction joins none beyond
 * this size. A store on the disk can be much larger than one in memory, and is seldom restored from the start.
 */
export const changelogSegmentBytes: Readonly<Record<"memory" | "disk", number>> = { memory: 4 << 20, disk: 64 << 20 }
const segmentBytesMax = 1 << 30

/** Undefined: the changelog keeps the size of the brokers. */
export function segmentBytesOf({ spec, storage }: StorePlan, { state, producer }: Settings): number | undefined {
  const { "cleanup.policy": policy = "", "min.compaction.lag.ms": lagMs = "0" } = spec.topicConfigs
  // The earlier values of a versioned table are state too, and a large segment keeps them through a longer pause.
  if (!policy.includes("compact") || Number(lagMs) > 0) return undefined
  // Brokers refuse a batch that is larger than a segment.
  const forBatches = Math.min(segmentBytesMax, 2 * (producer.maxRequestBytes ?? 0))
  return Math.max(changelogSegmentBytes[storage ?? state.storage ?? "memory"], forBatches)
}
