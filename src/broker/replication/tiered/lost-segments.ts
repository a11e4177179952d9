/**
 * Adds objects to the metadata again if it lacks segments that a log needs.
 *
 * This happens after a restore, because a backup copies `__remote_log_metadata` and the logs at different times.
 */
import { segmentStates } from "../../storage/tiered/remote-segment.js"
import { commonEnd } from "./lineage.js"
import { MissingSegmentError, type TierContext } from "./tier-context.js"
import type { TieredReplica } from "./tiered-replica.js"
import type { Uuid } from "../../../core/base/ids.js"
import { describeObjects, listSegments } from "./listed-segments.js"
import { reasons } from "../../storage/deletion/deletion-reasons.js"

/** The store is searched once in this time. */
const searchIntervalMs = 600_000
const segmentsPerChangeMax = 1000

/** Errors: MissingSegmentError if the store does not have the records either. */
export async function findLostSegments(context: TierContext, replica: TieredReplica): Promise<void> {
  const { env, lists } = context.options
  const { partition, log } = replica
  const { leaderEpoch } = partition
  const gap = () => replica.lineage.end(log, log.logStartOffset)
  if (gap() >= log.localStartOffset) {
    replica.described.clear()
    replica.problems.delete("gap")
    return
  }
  if (env.clock.monotonicMs() - replica.searchedMs < searchIntervalMs) return
  const { none, copying } = segmentStates
  const stateOf = ({ segmentId }: { segmentId: Uuid }): number => replica.segment(segmentId)?.state ?? none
  const objects = await listSegments(context, replica)
  const unlisted = objects.filter((object) => stateOf(object) <= copying)
  const described = (await describeObjects(context, replica, unlisted)).segments
  const lost = described.filter((found) => {
    const from = Math.max(found.startOffset, log.logStartOffset)
    return from < log.localStartOffset && commonEnd(found, log, from) > from
  })
  for (let at = 0; at < lost.length; at += segmentsPerChangeMax) {
    const segments = lost.slice(at, at + segmentsPerChangeMax)
    const added = segments.map((segment) => ({ fromState: none, segment: { ...segment, state: copying } }))
    await lists.sync(replica, { leaderEpoch, changes: added })
    await lists.sync(replica, { leaderEpoch, changes: segments.map((segment) => ({ fromState: copying, segment })) })
  }
  if (lost.length > 0)
    env.log.log("warn", "objects that the metadata lacked are used again", {
      partition: partition.name,
      objects: lost.length,
    })
  replica.described.clear()
  replica.searchedMs = env.clock.monotonicMs()
  // A log that has lost the checkpoint of its start offset begins at 0. Its first epoch still shows the former start.
  // Objects below the log start only wait for their deletion, and a trim can have left a gap after them.
  const { segments: listed } = replica.lineage
  const expired = [...described, ...listed].filter(({ endOffset }) => endOffset <= log.logStartOffset)
  const expiredIds = new Set(expired.map(({ segmentId }) => segmentId))
  const firstStored = Math.min(
    ...[objects, listed].map((all) => all.find(({ segmentId }) => !expiredIds.has(segmentId))?.startOffset ?? Infinity),
  )
  const start = Math.min(firstStored, log.localStartOffset, log.epochs.entries[0]?.startOffset ?? 0)
  if (start > log.logStartOffset && replica.isInformedLeader && replica.log === log)
    partition.offsets.deleteBefore(start, reasons.deletedInStore(firstStored))
  if (gap() >= log.localStartOffset) return
  const missing = new MissingSegmentError(gap())
  replica.problems.set("gap", missing.message)
  throw missing
}
