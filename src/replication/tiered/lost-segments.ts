/**
 * Adds objects to the metadata again if it lacks segments that a log needs.
 *
 * This happens after a restore, because a backup copies `__remote_log_metadata` and the logs at different times.
 */
import { partitionPrefix, segmentStates } from "../../storage/tiered/remote-segment.js"
import { commonEnd } from "./lineage.js"
import { isAboutObject, MissingSegmentError, type TierContext } from "./tier-context.js"
import type { TieredReplica } from "./tiered-replica.js"

/** The store is searched once in this time. */
const searchIntervalMs = 600_000

/** Errors: MissingSegmentError if the store does not have the records either. */
export async function findLostSegments(context: TierContext, replica: TieredReplica): Promise<void> {
  const { env, store, reader, lists, clusterPrefix } = context.options
  const { partition, log } = replica
  const { leaderEpoch } = partition
  const gap = () => replica.lineage.end(log, log.logStartOffset)
  if (gap() >= log.localStartOffset) return void replica.problems.delete("gap")
  if (env.clock.monotonicMs() - replica.searchedMs < searchIntervalMs) return
  const prefix = partitionPrefix(clusterPrefix, partition)
  for (let page = await store.list(prefix); page.length > 0; page = await store.list(prefix, page.at(-1)!.key))
    for (const { key } of page) {
      if (replica.segment(key.slice(-26, -4)) !== undefined) continue
      const found = await reader.describe(key).catch((error: unknown) => {
        if (!isAboutObject(error)) throw error
      })
      if (!found || context.objectOf(replica, found).key !== key) continue
      const from = Math.max(found.startOffset, log.logStartOffset)
      if (commonEnd(found, log, from) === from) continue
      const { none, copying } = segmentStates
      await lists.sync(replica, { leaderEpoch, changes: [{ fromState: none, segment: { ...found, state: copying } }] })
      await lists.sync(replica, { leaderEpoch, changes: [{ fromState: copying, segment: found }] })
      env.log.log("warn", "an object that the metadata lacked is used again", { partition: partition.name, key })
    }
  replica.searchedMs = env.clock.monotonicMs()
  if (gap() >= log.localStartOffset) return
  const missing = new MissingSegmentError(gap())
  replica.problems.set("gap", missing.message)
  throw missing
}
