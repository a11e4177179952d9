/**
 * Compares the metadata logs of two nodes: whether a follower's log is a prefix of the leader's, where the follower
 * must truncate it, and which of two logs is more complete.
 *
 * `LogView` is what the quorum's rules need to know about a node's own log, and `raft-log.ts` implements it. Source:
 * KIP-595 (divergence), KIP-630 (snapshots); Kafka's KafkaMetadataLog.validateOffsetAndEpoch.
 */
import type { Offset } from "../../core/base/ids.js"
import type { EpochEndOffset } from "../storage/log/leader-epoch-cache.js"
import type { SnapshotId } from "./snapshot-file.js"

export interface LogView {
  readonly logStartOffset: Offset
  readonly logEndOffset: Offset
  /** Records below it are in the file and will not be undone. */
  readonly writtenOffset: Offset
  /** Records below it survive a power cut. */
  readonly flushedOffset: Offset
  /** Epoch of the last record, or of the snapshot that the log starts with. 0: the log is empty. */
  readonly lastEpoch: number
  /** False: the log is full or being truncated. */
  readonly takesAppends: boolean
  /** How long the disk has not completed its oldest operation, on any file. */
  readonly diskStalledMs: number
  readonly latestSnapshot: SnapshotId | undefined
  /** The snapshot that ends where the log starts. */
  readonly startSnapshot: SnapshotId | undefined
  /** See `LeaderEpochCache.endOffsetFor`. */
  endOffsetForEpoch(epoch: number): EpochEndOffset
}

export type PositionComparison =
  | { readonly kind: "valid" }
  | { readonly kind: "diverging"; readonly epoch: number; readonly endOffset: Offset }
  | { readonly kind: "snapshot"; readonly id: SnapshotId }

/**
 * Whether a log that ends at `fetchOffset` with a record of `lastFetchedEpoch` is a prefix of this one. Used by a
 * leader.
 */
export function comparePosition(log: LogView, fetchOffset: Offset, lastFetchedEpoch: number): PositionComparison {
  const { latestSnapshot, startSnapshot } = log
  if (fetchOffset === 0 && latestSnapshot !== undefined) return { kind: "snapshot", id: latestSnapshot }
  if (fetchOffset === 0 && log.logStartOffset === 0) return { kind: "valid" }
  if (latestSnapshot !== undefined && fetchOffset < log.logStartOffset) return { kind: "snapshot", id: latestSnapshot }
  if (latestSnapshot !== undefined && startSnapshot !== undefined) {
    if (
      (fetchOffset === log.logStartOffset && lastFetchedEpoch !== startSnapshot.epoch) ||
      lastFetchedEpoch < startSnapshot.epoch
    )
      return { kind: "snapshot", id: latestSnapshot }
    if (fetchOffset === log.logStartOffset) return { kind: "valid" }
  }
  const end = endOfEpoch(log, lastFetchedEpoch)
  return end.leaderEpoch !== lastFetchedEpoch || end.endOffset < fetchOffset
    ? { kind: "diverging", epoch: end.leaderEpoch, endOffset: end.endOffset }
    : { kind: "valid" }
}

/** Where the largest epoch up to `epoch` ends in this log. */
function endOfEpoch(log: LogView, epoch: number): EpochEndOffset {
  const end = log.endOffsetForEpoch(epoch)
  if (end.endOffset < 0) return { leaderEpoch: log.lastEpoch, endOffset: log.logEndOffset }
  // The log has no epoch that old. It only knows where it starts, and the last epoch of the snapshot before that.
  if (end.endOffset === log.logStartOffset && log.startSnapshot !== undefined)
    return { leaderEpoch: log.startSnapshot.epoch, endOffset: end.endOffset }
  return end
}

/**
 * Where a follower truncates its log. `diverging`: the leader's end of the epoch in which the logs diverge (KIP-595).
 * Only records that are known to be wrong are removed.
 */
export function truncationOffset(
  log: LogView,
  diverging: { readonly epoch: number; readonly endOffset: Offset },
): Offset {
  const own = endOfEpoch(log, diverging.epoch)
  return own.leaderEpoch === diverging.epoch ? Math.min(own.endOffset, diverging.endOffset) : own.endOffset
}

/** Whether the whole log is on the disk and is not being truncated. Only then may its end be sent to other nodes. */
export const isSettled = (log: LogView): boolean => log.flushedOffset === log.logEndOffset

/** Raft §5.4.1: the log with the later last epoch is more complete, and of equal epochs the longer one. */
export const isUpToDate = (
  log: LogView,
  candidate: { readonly lastEpoch: number; readonly lastOffset: Offset },
): boolean =>
  candidate.lastEpoch !== log.lastEpoch ? candidate.lastEpoch > log.lastEpoch : candidate.lastOffset >= log.logEndOffset
