/**
 * Decides whether a log is due for compaction, and up to which offset.
 *
 * The clean part of a log was compacted before and ends at the first dirty offset. Only whole segments are compacted.
 * The active one, records that are not stable yet and records younger than the minimum lag stay as they are. Source:
 * Kafka's LogCleanerManager.
 */
import type { LogConfig } from "../../../core/config/log-config.js"
import { relativeOffsetMax } from "../segment/segment.js"
import { timeIndexEntryBytes } from "../segment/time-index.js"

export interface CleanableSegment {
  readonly baseOffset: number
  readonly size: number
  /** -1: there is none. */
  readonly maxTimestamp: number
  /** Timestamp of the first batch. -1: there is none. */
  readonly firstTimestamp: number
}

export interface CleanableLog {
  /** Oldest first. The last one is active. */
  readonly segments: readonly CleanableSegment[]
  readonly firstDirtyOffset: number
  /** Records from here on may still be removed or aborted. */
  readonly stableOffset: number
  readonly config: Pick<LogConfig, "minCompactionLagMs" | "maxCompactionLagMs" | "minCleanableDirtyRatio">
}

export interface CleaningPlan {
  readonly firstDirtyOffset: number
  /** Exclusive: the start of the first segment that is not compacted. */
  readonly endOffset: number
  readonly dirtyBytes: number
  /** Share of the uncompacted bytes. */
  readonly dirtyRatio: number
  /** By how much the oldest uncompacted record exceeds the maximum lag. 0: it does not. */
  readonly overdueMs: number
  readonly isDue: boolean
}

/** `nowMs`: wall time. */
export function planCleaning(
  { segments, firstDirtyOffset, stableOffset, config }: CleanableLog,
  nowMs: number,
): CleaningPlan {
  const youngestMs = nowMs - config.minCompactionLagMs
  const overdueBeforeMs = nowMs - config.maxCompactionLagMs
  let dirtyBytes = 0
  let cleanBytes = 0
  let oldestMs = Number.POSITIVE_INFINITY
  let endOffset = segments[0]!.baseOffset
  for (const [index, segment] of segments.slice(0, -1).entries()) {
    const end = segments[index + 1]!.baseOffset
    const isDirty = end > firstDirtyOffset
    if (end > stableOffset) break
    if (isDirty && config.minCompactionLagMs > 0 && segment.maxTimestamp > youngestMs) break
    endOffset = end
    if (!isDirty) {
      cleanBytes += segment.size
      continue
    }
    dirtyBytes += segment.size
    if (segment.firstTimestamp > 0) oldestMs = Math.min(oldestMs, segment.firstTimestamp)
  }
  const dirtyRatio = dirtyBytes === 0 ? 0 : dirtyBytes / (dirtyBytes + cleanBytes)
  const overdueMs = oldestMs < overdueBeforeMs ? overdueBeforeMs - oldestMs : 0
  const isDue = dirtyBytes > 0 && (overdueMs > 0 || dirtyRatio > config.minCleanableDirtyRatio)
  return { firstDirtyOffset, endOffset, dirtyBytes, dirtyRatio, overdueMs, isDue }
}

/**
 * The first dirty offset of a log from the stored one. A stored offset outside of the log belongs to an earlier state
 * of it. -1: there is none.
 */
export function firstDirtyOffsetOf(stored: number, logStartOffset: number, logEndOffset: number): number {
  return stored < logStartOffset || stored > logEndOffset ? logStartOffset : stored
}

export interface SegmentSizes {
  readonly baseOffset: number
  readonly size: number
  readonly indexBytes: number
}

/**
 * Whether the next segment is compacted into the same file as those before it. `endOffset` follows its last record.
 * Indexes of `next` are counted as if nothing were removed from it.
 */
export function fitsBehind(
  written: SegmentSizes,
  next: { readonly size: number; readonly endOffset: number },
  config: Pick<LogConfig, "segmentBytes" | "segmentIndexBytes" | "indexIntervalBytes">,
): boolean {
  const entriesMost = Math.ceil(next.size / Math.max(1, config.indexIntervalBytes)) + 1
  return (
    written.size + next.size <= config.segmentBytes &&
    written.indexBytes + entriesMost * timeIndexEntryBytes <= config.segmentIndexBytes &&
    next.endOffset - 1 - written.baseOffset <= relativeOffsetMax
  )
}
