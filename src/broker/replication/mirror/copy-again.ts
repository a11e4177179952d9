/**
 * Decides whether an alignment must copy a whole partition again.
 *
 * Equal epochs prove that two logs have received the same records, but not that both still have them.
 */
import type { Offset } from "../../../core/base/ids.js"
import type { Log } from "../../storage/log/log.js"
import { totalBytes } from "./remote-records.js"
import type { Located, Step } from "./step.js"

/** Each replica compacts by itself, so the progress of this one does not count while the topic is compacted. */
export const mayBeCompactedBeyond = (log: Log, offset: Offset): boolean =>
  offset < log.logEndOffset &&
  (log.config.cleanupPolicy.compact || log.firstDirtyOffset > Math.max(offset, log.logStartOffset))

/** For a fail-back. `commonEnd`: both logs have received the same records below it. */
export async function mustCopyAgain(step: Step, leader: Located, commonEnd: Offset): Promise<boolean> {
  const { log } = step.partition
  if (log.logEndOffset === 0) return false
  // Records that differ may have replaced common ones with their key.
  if (mayBeCompactedBeyond(log, commonEnd)) return true
  const sourceStart = await step.wait(leader.broker.logStartOffset(leader.at))
  if (sourceStart < log.logStartOffset && (await wouldKeepEarlierRecords(step, leader))) return true
  return log.config.cleanupPolicy.compact && (sourceStart > commonEnd || (await mayMissTombstones(step, leader)))
}

/** With the same retention, two logs still start at different offsets, because their segments differ. */
async function wouldKeepEarlierRecords({ home, partition, wait }: Step, { broker, at }: Located): Promise<boolean> {
  const { log } = partition
  const { cleanupPolicy, retentionBytes, retentionMs } = log.config
  if (!cleanupPolicy.delete) return true
  if (retentionBytes >= 0 && (await wait(totalBytes(home, partition))) >= retentionBytes) return false
  if (retentionMs < 0) return true
  const first = await wait(broker.offsetAt(at, Math.max(0, Math.floor(home.env.clock.wallMs() - retentionMs))))
  return first >= 0 && first < log.logStartOffset
}

/** The tombstones that this log lacks are younger than its records. */
async function mayMissTombstones({ home, partition, wait }: Step, { broker, at }: Located): Promise<boolean> {
  const { log } = partition
  const newestMs = (await wait(log.maxTimestampOffset()))?.timestamp ?? 0
  if (home.env.clock.wallMs() - newestMs <= log.config.deleteRetentionMs) return false
  return (await wait(broker.highWatermark(at))) > log.logEndOffset
}
