/**
 * Decides which segments retention deletes.
 *
 * Only whole segments are deleted, the oldest first, and only if all their records are below the high watermark.
 * Source: Kafka's UnifiedLog.deleteOldSegments.
 */
import type { LogConfig } from "../../../core/config/log-config.js"

/** As in Kafka, a tiered topic has its retention also with an empty `cleanup.policy`. */
export const hasTieredRetention = ({ cleanupPolicy }: LogConfig): boolean =>
  cleanupPolicy.delete || !cleanupPolicy.compact

export interface RetainedSegment {
  readonly baseOffset: number
  readonly size: number
  /** -1: no record has a timestamp. */
  readonly maxTimestamp: number
  /** When the file was last written, for segments without timestamps. */
  readonly modifiedMs: number
  /** Least time without an append, by the monotonic clock. */
  readonly quietMs: number
}

export interface RetentionRules {
  /** -1: unlimited. */
  readonly retentionMs: number
  readonly retentionBytes: number
  readonly logStartOffset: number
  readonly logEndOffset: number
  readonly highWatermark: number
  /** Wall time. */
  readonly nowMs: number
  /** The part of the wall time that is trusted; see `trusted-clock.ts`. */
  readonly trustedMs: number
  /** False: only the log start offset counts. The policy lacks `delete`, or may be outdated. */
  readonly deleteByPolicy: boolean
  /** The disk is full or almost full. */
  readonly needsSpace?: boolean
}

export type RetentionLimits = Pick<RetentionRules, "retentionMs" | "retentionBytes">

export interface RetentionPlan {
  /** Number of the oldest segments to delete. */
  readonly count: number
  /** All segments are deleted, so a new empty one must be rolled first. */
  readonly rollFirst: boolean
}

/**
 * A segment has expired if its last append is longer ago than the retention time, even if the wall clock is not
 * trusted.
 */
const isTooOld = ({ retentionMs, nowMs, trustedMs }: RetentionRules, lastWritten: number, quietMs: number): boolean =>
  trustedMs - lastWritten > retentionMs || (nowMs - lastWritten > retentionMs && quietMs > retentionMs)

const lastWrittenMs = ({ maxTimestamp, modifiedMs }: RetainedSegment): number =>
  maxTimestamp >= 0 ? maxTimestamp : modifiedMs

/** The facts of `reasons.retention` for the first `count` segments. */
export const retentionFacts = (
  segments: readonly RetainedSegment[],
  count: number,
  nowMs: number,
): [ageMs: number, keptBytes: number] => [
  count === 0 ? 0 : nowMs - lastWrittenMs(segments[count - 1]!),
  segments.slice(count).reduce((total, { size }) => total + size, 0),
]

export function planRetention(segments: readonly RetainedSegment[], rules: RetentionRules): RetentionPlan {
  let excessBytes =
    rules.retentionBytes < 0 ? -1 : segments.reduce((total, segment) => total + segment.size, 0) - rules.retentionBytes
  let count = 0
  for (const [index, segment] of segments.entries()) {
    const endOffset = segments[index + 1]?.baseOffset ?? rules.logEndOffset
    const isEmptyActive = index === segments.length - 1 && segment.size === 0
    if (isEmptyActive || endOffset > rules.highWatermark) break
    const lastWritten = lastWrittenMs(segment)
    const tooOld = rules.deleteByPolicy && rules.retentionMs >= 0 && isTooOld(rules, lastWritten, segment.quietMs)
    const tooMuch = rules.deleteByPolicy && rules.retentionBytes >= 0 && excessBytes - segment.size >= 0
    // After DeleteRecords the log can start at its end. Kafka keeps the active segment then.
    const belowStart = (index < segments.length - 1 || rules.needsSpace === true) && endOffset <= rules.logStartOffset
    if (!tooOld && !tooMuch && !belowStart) break
    excessBytes -= segment.size
    count++
  }
  return { count, rollFirst: count === segments.length && count > 0 }
}
