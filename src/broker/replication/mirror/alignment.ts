/**
 * The states LOG_ALIGNMENT and ULE_RECOVERY: removes the records that the source lacks from the replicas.
 *
 * The order is: save the records, store the file's name in the metadata, truncate, raise the leader epoch, and wait
 * until the followers have compared their logs in the new epoch. A new leader starts again with the first.
 */
import type { Offset } from "../../../core/base/ids.js"
import { type LastMirrored, remarkLengthMax } from "../../metadata/mirrors.js"
import { reasons } from "../../storage/deletion/deletion-reasons.js"
import type { Log } from "../../storage/log/log.js"
import { mustCopyAgain } from "./copy-again.js"
import { firstOpenOffset, isEmpty } from "./copying.js"
import { saveDiverged, withSavedFile } from "./diverged-file.js"
import { locate } from "./locate.js"
import { Lag } from "./progress.js"
import { stateBefore, stateOfStore } from "./remote-records.js"
import { Setback } from "./setback.js"
import type { Change, Located, Step } from "./step.js"

export async function align(step: Step): Promise<Change> {
  const { home, partition, topic, mirror, memory, wait } = step
  const { log, leaderEpoch } = partition
  // What followers have reported or received in this epoch is about the log before the truncation.
  if (memory.truncatedInEpoch === leaderEpoch) return { epochAbove: 0 }
  // A truncation among remote records first empties the log. It was interrupted, or this replica was a follower then.
  const lacksKept = isEmpty(log) && log.logEndOffset < mirror.keptEndOffset && home.tiering() !== undefined
  const stored = lacksKept ? await wait(stateOfStore(home, partition)) : undefined
  if (stored !== undefined)
    return replaceLog(step, (own) => own.restartAfterRemote(stored, reasons.failBack(undefined)))
  const isUndecided = topic.isFailBack && mirror.state === "LOG_ALIGNMENT" && mirror.removedFromOffset < 0
  const leader = mirror.startsAgain && !isUndecided ? undefined : await locate(step)
  const offset = leader === undefined ? 0 : await commonEnd(step, leader)
  if (isUndecided && (mirror.startsAgain || (await mustCopyAgain(step, leader!, offset))))
    return { startsAgain: true, removedFromOffset: await removedFrom(step, leader, offset) }
  if (offset >= log.logEndOffset) return followersAgree(step)
  const isRemote = (own: Log) => offset > own.logStartOffset && offset < own.localStartOffset
  const wasRemote = isRemote(log)
  // Only whole objects stay. The rest of the common records is copied again, if the source still has it.
  const restart = wasRemote ? await wait(stateBefore(home, partition, offset)) : undefined
  const kept = wasRemote ? (restart?.offset ?? log.logStartOffset) : offset
  const from = kept < offset && (await wait(leader!.broker.logStartOffset(leader!.at))) > kept ? kept : offset
  const { saved } = memory
  // A copy that was only too slow has no record of its own.
  const mustSave = !mirror.startsAgain || topic.isFailBack || mirror.state === "ULE_RECOVERY"
  if (mustSave && !isEmpty(log) && (saved?.from !== from || saved.to !== log.logEndOffset)) {
    const to = log.logEndOffset
    const named = await wait(saveDiverged(home, partition, from, mirror.startsAgain))
    memory.saved = { from, to, remark: named && withSavedFile(named, mirror.remark) }
  }
  const remark = memory.saved?.remark?.slice(0, remarkLengthMax) ?? mirror.remark
  const removedFromOffset = await removedFrom(step, leader, offset)
  const keptEndOffset = kept > log.logStartOffset ? kept : 0
  // Outside a fail-back, this offset alone causes no request. A slow copy that begins again would fall further behind.
  const isKeptStored = keptEndOffset === mirror.keptEndOffset || (!topic.isFailBack && mirror.keptEndOffset < 0)
  if (remark !== mirror.remark || removedFromOffset !== mirror.removedFromOffset || !isKeptStored)
    return { remark, removedFromOffset, keptEndOffset }
  const reason = mirror.startsAgain ? reasons.copyAgain(mirror) : reasons.failBack(memory.saved)
  return replaceLog(step, async (own) => {
    if (offset <= own.logStartOffset) await own.truncateFullyAndStartAt(offset, reason)
    else if (restart !== undefined)
      await own.restartAfterRemote({ ...restart, logStartOffset: own.logStartOffset }, reason)
    // Otherwise the local segments were removed meanwhile, and the next epoch begins again.
    else if (isRemote(own) === wasRemote) await own.truncateTo(offset, reason)
  })
}

async function replaceLog(
  { home, partition, memory, wait }: Step,
  truncate: (log: Log) => Promise<void>,
): Promise<Change> {
  const { leaderEpoch } = partition
  Object.assign(memory, { truncatedInEpoch: leaderEpoch, saved: undefined, firstOffset: -1, lag: new Lag() })
  await wait(home.truncate(partition, leaderEpoch, truncate))
  return { epochAbove: 0 }
}

/** Where the offsets of this cluster's groups lose their meaning in a fail-back. -1: it is no fail-back. */
async function removedFrom(step: Step, leader: Located | undefined, offset: Offset): Promise<Offset> {
  const { state, removedFromOffset: known } = step.mirror
  if (state !== "LOG_ALIGNMENT" || leader === undefined) return known
  if (!isEmpty(step.partition.log)) return known < 0 ? offset : Math.min(known, offset)
  return known < 0 ? ((await lastMirroredOffset(step, leader)) ?? 0) : known
}

/** The log equals the source's below the result. */
async function commonEnd(step: Step, leader: Located): Promise<Offset> {
  const { partition, mirror, wait } = step
  const { broker, at } = leader
  const { log } = partition
  if (isEmpty(log)) return 0
  const stopped = mirror.state === "LOG_ALIGNMENT" ? await lastMirroredOffset(step, leader) : undefined
  const sourceStart = await wait(broker.logStartOffset(at))
  let end = Math.min(log.logEndOffset, stopped ?? log.logEndOffset)
  // Both sides may have written the same offsets, so the epochs decide. Each round moves to an earlier epoch.
  while (end > log.logStartOffset) {
    const epoch = log.epochs.epochAt(end - 1)
    if (epoch < 0) {
      end = Math.min(end, await wait(broker.highWatermark(at)))
      break
    }
    const epochStart = log.epochs.entries.find((entry) => entry.epoch === epoch)!.startOffset
    const theirs = await wait(broker.endOfEpoch(at, epoch))
    if (theirs.endOffset >= 0) end = Math.min(end, theirs.endOffset)
    if (theirs.leaderEpoch === epoch && end > epochStart) break
    end = Math.min(end, epochStart)
  }
  // The source has forgotten the epochs of the records that it has deleted.
  if (mirror.state === "LOG_ALIGNMENT" && stopped === undefined && end <= sourceStart) return 0
  return end < sourceStart ? Math.min(end, firstOpenOffset(log)) : end
}

/** Where one of the two clusters has stopped to mirror the other. If both have, the later stop counts. */
async function lastMirroredOffset(step: Step, { broker, at }: Located): Promise<Offset | undefined> {
  const { home, mirror, topic, wait } = step
  const offsetOf = (last: LastMirrored | null | undefined, clusterId: string | undefined): Offset =>
    last && last.clusterId === clusterId ? last.offset : -1
  const theirs = await wait(broker.lastMirrored(at))
  const offset = Math.max(offsetOf(theirs, home.clusterId), offsetOf(mirror.lastMirrored, topic.chain[0]))
  return offset < 0 ? undefined : offset
}

/** A follower has a position only if its log agrees with this one. Eligible leaders exist only below the minimum. */
async function followersAgree({ home, partition, mirror, wait }: Step): Promise<Change> {
  const { leadership, log } = partition
  if (leadership === undefined || leadership.isUnderMinIsr(log.config.minInsyncReplicas))
    throw new Setback("passing", "The partition has fewer in-sync replicas than min.insync.replicas.")
  // Records that are copied again have the same epochs, so a replica that returns later would keep its old ones.
  const needsAll = mirror.startsAgain || mirror.state === "ULE_RECOVERY"
  const keptEnd = Math.max(0, Math.min(mirror.keptEndOffset, log.logEndOffset))
  const late = leadership.followers.find(
    ({ brokerId, safeOffset }) => safeOffset < keptEnd && (needsAll || leadership.isInSync(brokerId)),
  )
  if (late !== undefined)
    throw new Setback(
      "passing",
      `The broker ${late.brokerId} must compare its log first. If it is lost, move its replica.`,
    )
  if (!log.config.cleanupPolicy.compact || isEmpty(log)) return { state: "MIRRORING" }
  // The deletions that this log lacks are younger than its records. See `compaction-lag.ts`.
  const newestMs = (await wait(log.maxTimestampOffset()))?.timestamp ?? 0
  return { state: "MIRRORING", caughtUpAtMs: Math.max(0, Math.min(newestMs, Math.floor(home.env.clock.wallMs()))) }
}
