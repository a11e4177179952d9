/**
 * Removes segments from a log, for retention and truncation.
 *
 * Retention stores the new log start offset before it deletes files. After a power cut some of the deleted files may
 * exist again, but they are below this offset, so the log has no gap. `retention.ts` decides which segments expire.
 */
import { allowsDeletion, checkDeletion, type Reason, reasons } from "./deletion-reasons.js"
import { UnreadableBlock } from "../files/resource-errors.js"
import { isMissing, type LogCommon } from "../log/log-common.js"
import type { LogWriter } from "../log/log-writer.js"
import type { ReadPositions } from "../log/read-positions.js"
import {
  hasTieredRetention,
  planRetention,
  type RetentionLimits,
  type RetentionPlan,
  type RetentionRules,
  retentionFacts,
} from "./retention.js"
import { deletedSuffix, type Segment, segmentSuffixes } from "../segment/segment.js"
import type { SegmentIndexes } from "../segment/segment-indexes.js"
import type { SegmentSeals } from "../segment/segment-seals.js"

export class SegmentDeletion {
  readonly #common: LogCommon
  readonly #indexes: SegmentIndexes
  readonly #seals: SegmentSeals
  readonly #writer: LogWriter
  readonly #positions: ReadPositions

  constructor(
    common: LogCommon,
    indexes: SegmentIndexes,
    seals: SegmentSeals,
    writer: LogWriter,
    positions: ReadPositions,
  ) {
    this.#common = common
    this.#indexes = indexes
    this.#seals = seals
    this.#writer = writer
    this.#positions = positions
  }

  /** Raises the log start offset. */
  deleteBefore(offset: number, reason: Reason): void {
    checkDeletion(reason, "start", this.#common, offset)
    this.#common.raiseStart(offset)
    this.#common.epochs.truncateFromStart(offset)
  }

  /**
   * Deletes expired segments. Resolves with their number when their names are gone. `trustedMs`: the part of the wall
   * time `nowMs` that is trusted.
   */
  deleteOldSegments(nowMs: number, trustedMs: number): Promise<number> {
    return this.#common.serially(async () => {
      if (this.#common.offlineReason !== undefined || this.#common.closing) return 0
      try {
        return await this.#deleteOldSegments(nowMs, trustedMs)
      } catch (error) {
        // An unreadable block is reported as damage, and nothing is deleted until its repair.
        if (!(error instanceof UnreadableBlock)) this.#common.workFailed(error)
        return 0
      }
    })
  }

  async #deleteOldSegments(nowMs: number, trustedMs: number): Promise<number> {
    const { config, hasPresentConfig, retention, logStartOffset, localStartOffset } = this.#common
    // Earlier records in the object store may have later timestamps. `replication/tiered` deletes these first.
    const retentionMs = logStartOffset < localStartOffset ? -1 : retention.retentionMs
    const deleteByPolicy = hasPresentConfig && config.cleanupPolicy.delete
    const rules = { retentionMs, retentionBytes: retention.retentionBytes, deleteByPolicy }
    const plan = await this.#plan(rules, nowMs, trustedMs, this.#common.keptFrom)
    if (plan.count === 0) return 0
    const going = this.#common.segments.slice(0, plan.count)
    if (plan.rollFirst && !(await this.#rollAtEnd(plan.logEndOffset, nowMs))) return 0
    const startOffset = this.#common.segments[plan.count]!.baseOffset
    if (startOffset > this.#common.logStartOffset) {
      // The settings may have changed since the plan was made.
      if (!allowsDeletion(plan.reason, "start", this.#common, startOffset)) return 0
      this.deleteBefore(startOffset, plan.reason)
      this.#common.advanced()
    }
    // A power cut may restore deleted names in any order. With the start offset on the disk, a gap below it does not
    // matter.
    await this.#common.home.checkpoint()
    if (plan.rollFirst) await this.ensureActiveFile()
    await this.removeSegments(going)
    return going.length
  }

  /** See `LocalSegments.expiredEnd`. The caller runs it serially. */
  async locallyExpiredEnd(nowMs: number, trustedMs: number): Promise<number> {
    const { localRetentionMs: retentionMs, localRetentionBytes: retentionBytes } = this.#common.config
    const rules = { retentionMs, retentionBytes, deleteByPolicy: hasTieredRetention(this.#common.config) }
    const { count, rollFirst, logEndOffset } = await this.#plan(rules, nowMs, trustedMs)
    const isRolled = rollFirst && (await this.#rollAtEnd(logEndOffset, nowMs))
    return this.#common.segments[rollFirst && !isRolled ? count - 1 : count]!.baseOffset
  }

  /** See `LocalSegments.isOldestExpired`. The caller runs it serially. */
  async isOldestExpired(nowMs: number, trustedMs: number): Promise<boolean> {
    const { config } = this.#common
    const rules = { retentionMs: config.retentionMs, retentionBytes: -1, deleteByPolicy: hasTieredRetention(config) }
    return (await this.#plan(rules, nowMs, trustedMs)).count > 0
  }

  /** See `LocalSegments.endBy`. The caller runs it serially. */
  async endBy(limits: RetentionLimits, nowMs: number, trustedMs: number): Promise<number> {
    const { count, logEndOffset } = await this.#plan({ ...limits, deleteByPolicy: true }, nowMs, trustedMs)
    return this.#common.segments[count]?.baseOffset ?? logEndOffset
  }

  /** False: the log has grown, or has records that are not written. */
  async #rollAtEnd(endOffset: number, nowMs: number): Promise<boolean> {
    if (this.#common.segmentOffset !== endOffset || this.#common.logEndOffset !== endOffset) return false
    this.#seals.rollTo(endOffset, nowMs)
    await this.#seals.sealWritten()
    return true
  }

  async #plan(
    {
      retentionMs,
      retentionBytes,
      deleteByPolicy,
    }: Pick<RetentionRules, "retentionMs" | "retentionBytes" | "deleteByPolicy">,
    nowMs: number,
    trustedMs: number,
    keptFrom = Number.POSITIVE_INFINITY,
  ): Promise<RetentionPlan & { logEndOffset: number; reason: Reason }> {
    const unknownSizes = retentionBytes >= 0 && deleteByPolicy
    if (unknownSizes) await this.#loadSizes()
    const known = new Map<Segment, number>()
    const monotonicMs = this.#common.home.env.clock.monotonicMs()
    const { space } = this.#common.home
    let hasSynced = false
    for (;;) {
      const segments = [...this.#common.segments]
      const retained = segments.map((segment) => ({
        baseOffset: segment.baseOffset,
        size: Math.max(0, segment.size),
        // Unknown timestamps count as new at first. They are read if all earlier segments are deleted.
        maxTimestamp: segment.timestampKnown ? segment.maxTimestamp : Number.POSITIVE_INFINITY,
        modifiedMs: known.get(segment) ?? Number.POSITIVE_INFINITY,
        quietMs: monotonicMs - Math.max(segment.writtenMs, this.#common.openedMs),
      }))
      const plan = planRetention(retained, {
        retentionMs,
        retentionBytes,
        deleteByPolicy,
        needsSpace: space.lacksSpace || space.isAlmostFull,
        logStartOffset: this.#common.localStartOffset,
        logEndOffset: this.#common.logEndOffset,
        highWatermark: Math.min(this.#common.highWatermark, keptFrom, hasSynced ? this.#common.syncedOffset : Infinity),
        nowMs,
        trustedMs,
      })
      const next = segments[plan.count]
      if (next !== undefined && deleteByPolicy && retentionMs >= 0) {
        if (!next.timestampKnown) {
          await this.#indexes.loadTimestamp(next)
          continue
        }
        // Compaction by Apache Kafka can leave empty segments.
        if (next.maxTimestamp < 0 && !known.has(next) && (next.size !== 0 || next !== this.#common.active)) {
          const stat = await this.#common.home.env.disk.stat(
            `${this.#common.path}/${next.fileName(segmentSuffixes.log)}`,
          )
          known.set(next, stat?.modifiedMs ?? nowMs)
          continue
        }
      }
      // Only synced segments are removed (invariant J3). On a full disk, these are the older ones.
      const endOffset = next?.baseOffset ?? this.#common.logEndOffset
      if (!hasSynced && plan.count > 0 && this.#common.syncedOffset < endOffset) {
        hasSynced = true
        await this.#writer.syncUpTo(endOffset)
        continue
      }
      const reason = reasons.retention(...retentionFacts(retained, plan.count, nowMs))
      return { ...plan, logEndOffset: this.#common.logEndOffset, reason }
    }
  }

  async #loadSizes(): Promise<void> {
    for (const segment of [...this.#common.segments]) {
      if (segment.size >= 0) continue
      const stat = await this.#common.home.env.disk.stat(
        `${this.#common.path}/${segment.fileName(segmentSuffixes.log)}`,
      )
      if (segment.size < 0) segment.size = segment.writtenBytes = stat?.size ?? 0
    }
  }

  /** Bytes of all segments. */
  sizeBytes(): Promise<number> {
    return this.#common.serially(async () => {
      await this.#loadSizes()
      return this.#common.segments.reduce((total, segment) => total + segment.size, 0)
    })
  }

  /** Creates the file of the active segment durably, so that the log always has a file. */
  async ensureActiveFile(): Promise<void> {
    await this.#common.withFile(this.#common.active, async () => {})
    await this.#common.home.env.disk.syncDirectory(this.#common.path)
    this.#common.active.nameDurable = true
  }

  /**
   * Removes segments from the log, renames their files, and deletes them later. Readers keep the open files.
   * "in order": a power cut restores no segment without those that follow it in `going`.
   */
  async removeSegments(going: readonly Segment[], order?: "in order"): Promise<void> {
    const { disk } = this.#common.home.env
    // A truncation must come to its end. Other removals are repeated by the next start.
    const run = (step: () => Promise<void>) => (order === undefined ? step() : this.#common.untilDone(step))
    if (going.length > 0) this.#common.changed()
    await this.#common.journal?.cancel(this.#common.folder, going)
    this.#common.segments = this.#common.segments.filter((segment) => !going.includes(segment))
    this.#positions.clear()
    this.#seals.forget(going)
    const paths: string[] = []
    for (const segment of going) {
      if (order !== undefined && paths.length > 0) await run(() => disk.syncDirectory(this.#common.path))
      const logPath = `${this.#common.path}/${segment.fileName(segmentSuffixes.log)}`
      await this.#common.home.removals.makeWayFor(`${logPath}${deletedSuffix}`)
      this.#common.home.indexCache.forget(segment)
      const suffixes = Object.values(segmentSuffixes)
      const names = suffixes.map((suffix) => segment.fileName(suffix))
      segment.nameSuffix = deletedSuffix
      for (const name of names) {
        try {
          await run(() => disk.rename(`${this.#common.path}/${name}`, `${this.#common.path}/${name}${deletedSuffix}`))
          paths.push(`${this.#common.path}/${name}${deletedSuffix}`)
        } catch (error) {
          if (!isMissing(error)) throw error
        }
      }
      this.#writer.forget(segment)
      this.#common.home.files.retire(segment)
    }
    await run(() => disk.syncDirectory(this.#common.path))
    this.#common.home.removals.removeFiles(paths, this.#common.config.fileDeleteDelayMs, () => {
      // A reader may have opened a file again, and an open file keeps its space.
      for (const segment of going) this.#common.home.files.retire(segment)
    })
  }
}
