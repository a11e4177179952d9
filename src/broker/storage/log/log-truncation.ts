/**
 * Truncates a log at its end, or removes all of its records.
 *
 * Changes files, indexes, producer state and epochs in an order that a crash may interrupt anywhere. The recovery point
 * is lowered on the disk first, so that a recovery checks everything that may have changed. Replication decides when to
 * truncate.
 */
import type { File } from "../../../core/env/env.js"
import { batchLastOffset } from "../../../core/protocol/batch-header.js"
import type { LogDamage } from "../damage/log-damage.js"
import type { Damage } from "../damage/segment-checks.js"
import { checkDeletion, type Reason } from "../deletion/deletion-reasons.js"
import { LeaderEpochCache } from "./leader-epoch-cache.js"
import type { LogCommon } from "./log-common.js"
import type { LogMemory } from "./log-memory.js"
import type { LogWriter } from "./log-writer.js"
import { loadProducers, removeSnapshotsAbove, snapshotOffsets } from "../producers/producer-snapshots.js"
import type { ReadPositions } from "./read-positions.js"
import { floorSegment, Segment } from "../segment/segment.js"
import type { SegmentDeletion } from "../deletion/segment-deletion.js"
import { writeSnapshot } from "../segment/segment-files.js"
import type { Boundary } from "../segment/batch-run.js"
import { resumeFromIndexes } from "../segment/index-resume.js"
import type { SegmentIndexes } from "../segment/segment-indexes.js"
import type { SegmentSeals } from "../segment/segment-seals.js"
import { localStartFile, keepFirstSnapshot, type LocalStartState, writeLocalStart } from "../tiered/local-start.js"

export class LogTruncation {
  readonly #common: LogCommon
  readonly #memory: LogMemory
  readonly #writer: LogWriter
  readonly #seals: SegmentSeals
  readonly #deletion: SegmentDeletion
  readonly #positions: ReadPositions
  readonly #damage: LogDamage
  readonly #indexes: SegmentIndexes

  constructor(
    common: LogCommon,
    memory: LogMemory,
    writer: LogWriter,
    seals: SegmentSeals,
    deletion: SegmentDeletion,
    positions: ReadPositions,
    damage: LogDamage,
    indexes: SegmentIndexes,
  ) {
    this.#common = common
    this.#memory = memory
    this.#writer = writer
    this.#seals = seals
    this.#deletion = deletion
    this.#positions = positions
    this.#damage = damage
    this.#indexes = indexes
  }

  /**
   * Truncates the log so that it ends at `offset`, or at the start of the batch that contains it. Appends are refused
   * meanwhile. When it resolves, a crash cannot restore the removed records. Rejects only if the directory failed.
   */
  async truncateTo(offset: number, reason: Reason): Promise<void> {
    if (offset >= this.#common.logEndOffset) return
    checkDeletion(reason, "end", this.#common, offset)
    await this.#writer.exclusively(async () => {
      const { segments, logStartOffset, logEndOffset, remoteBelow } = this.#common
      // A full disk may have undone the appends meanwhile.
      if (offset >= logEndOffset) return
      // The state at an offset in the object store is unknown here, so the log is fetched again from its start.
      // Starting at `offset` would give up all remote records when this replica leads.
      if (offset < Math.max(segments[0]!.baseOffset, remoteBelow)) return this.#empty(Math.min(offset, logStartOffset))
      const slot = floorSegment(segments, offset)
      const segment = segments[slot]!
      const { kept, end } = await this.#common.untilDone(() =>
        this.#common.withFile(segment, (file) => this.#partBelow(segment, file, offset)),
      )
      this.#common.distrustFrom(offset)
      this.#common.lowerHighWatermark(offset)
      // The recovery point is lowered first: when other records are written above it, index entries of the old ones
      // must not be used.
      await this.#common.untilDone(() => this.#common.home.checkpoint())
      await this.#deletion.removeSegments(this.#common.segments.slice(slot + 1).reverse(), "in order")
      const cut = async (file: File): Promise<number> => {
        await file.truncate(end.position)
        await file.sync()
        segment.offsetIndex = kept.offsetIndex
        segment.timeIndex = kept.timeIndex
        segment.persistedOffsetEntries = kept.persistedOffsetEntries
        segment.persistedTimeEntries = kept.persistedTimeEntries
        // `loadProducers` truncates the index of aborted transactions.
        segment.rewind({ ...kept.mark(), abortedEntries: Number.POSITIVE_INFINITY })
        segment.writtenBytes = end.position
        segment.checks.truncatedTo(end.position)
        segment.checks.forgetUnreadable(end.position, Number.POSITIVE_INFINITY)
        this.#positions.clear()
        segment.timestampKnown = true
        segment.indexesDurable = false
        this.#common.home.indexCache.forget(segment)
        return end.position === 0 ? segment.baseOffset : end.nextOffset
      }
      const endOffset = await this.#common.untilDone(() => this.#common.withFile(segment, cut))
      this.#common.truncatedTo(endOffset)
      this.#memory.dropFrom(endOffset)
      this.#common.epochs.truncateFromEnd(endOffset)
      this.#common.checkEnd()
      await this.#common.untilDone(() => this.#seals.persistEpochs())
      await this.#reloadProducers(await this.#removeSnapshotsAbove(endOffset))
      // After a crash, the former start would hide the records that are written below it.
      if (endOffset < logStartOffset) await this.#common.untilDone(() => this.#common.home.checkpoint())
    })
    this.#common.advanced()
  }

  /**
   * Checks the batches from which a truncation at `offset` builds the producers' state. True: one waits for its repair,
   * which would not correct that state later. Rejects with DiskError.
   */
  async awaitsRepair(offset: number): Promise<boolean> {
    const { home, path } = this.#common
    const snapshot = snapshotOffsets(await home.env.disk.list(path)).findLast((each) => each <= offset) ?? 0
    const from = Math.min(snapshot, offset - 1)
    if (!this.#damage.awaitsRepair(from, offset)) await this.#damage.checkRange(from, offset)
    return this.#damage.awaitsRepair(from, offset)
  }

  /** What the segment is without the batches that reach `offset`. It reads from the last index entry before them. */
  async #partBelow(segment: Segment, file: File, offset: number): Promise<{ kept: Segment; end: Boundary }> {
    const indexes = await this.#indexes.load(segment, file)
    const { persistedOffsetEntries, persistedTimeEntries } = segment
    // The scan would take a damaged header for the end, and remove the intact records behind it.
    const near = await indexes.offsetIndex.positionFor(offset - 1)
    await this.#damage.findInQueue(segment, near, await indexes.offsetIndex.batchStartAfter(near), "records")
    const cutDamage = (): Damage | undefined => segment.checks.damages.find(({ endOffset }) => endOffset > offset)
    const kept = new Segment(segment.baseOffset, segment.createdMs, segment.jitterMs).startEmpty()
    const start = await resumeFromIndexes(kept, file, indexes, Math.min(offset, cutDamage()?.offset ?? offset))
    if (start.position < near) await this.#damage.findInQueue(segment, start.position, near, "headers")
    kept.persistedOffsetEntries = Math.min(kept.persistedOffsetEntries, persistedOffsetEntries)
    kept.persistedTimeEntries = Math.min(kept.persistedTimeEntries, persistedTimeEntries)
    const end = await segment.checks.scanAround(
      file,
      { from: start.position, end: cutDamage()?.position ?? segment.writtenBytes, fromOffset: start.nextOffset },
      (bytes, at, position, size) => {
        if (batchLastOffset(bytes, at) >= offset) return false
        kept.size = position
        kept.appendBatch(bytes, at, size, this.#common.config.indexIntervalBytes)
        return true
      },
    )
    kept.size = end.position
    return { kept, end }
  }

  /** Removes all records and continues at `offset`, because the leader no longer has the records before it. */
  async truncateFullyAndStartAt(offset: number, reason: Reason): Promise<void> {
    checkDeletion(reason, "all", this.#common, offset)
    await this.#writer.exclusively(() => this.#empty(offset))
    this.#common.advanced()
  }

  /** Removes all local records and continues after those that are in the object store. */
  async restartAfterRemote(
    { logStartOffset, offset, epochs: received, producers }: LocalStartState,
    reason: Reason,
  ): Promise<void> {
    checkDeletion(reason, "local", this.#common, offset)
    // The epochs come from a peer or from the object store, so they may be in any order.
    const epochs = new LeaderEpochCache(received.filter(({ startOffset }) => startOffset < offset)).entries
    const common = this.#common
    const { disk, clock } = common.home.env
    await this.#writer.exclusively(async () => {
      await this.#empty(logStartOffset)
      await this.#common.untilDone(() => writeSnapshot(disk, common.path, offset, producers))
      await this.#common.untilDone(() => disk.syncDirectory(common.path))
      await this.#common.untilDone(() => keepFirstSnapshot(disk, common.path, offset, producers))
      // After a crash from here on, the next start does the rest.
      await this.#common.untilDone(() => writeLocalStart(disk, common.path, { offset, epochs }))
      const going = common.segments
      common.segments = [common.newSegment(offset, clock.wallMs())]
      common.remoteBelow = offset
      common.restartedAt(offset, logStartOffset)
      common.epochs.restore(epochs)
      common.checkEnd()
      await this.#reloadProducers([offset])
      await this.#deletion.removeSegments(going, "in order")
      await this.#common.untilDone(() => this.#seals.persistEpochs())
      await this.#common.untilDone(() => this.#deletion.ensureActiveFile())
    })
    common.advanced()
  }

  async #empty(offset: number): Promise<void> {
    const common = this.#common
    const { disk, clock } = common.home.env
    const going = [...common.segments]
    // A recovery may remove everything from here on: the old records are of no use, and their files may disappear in
    // any order.
    common.distrustFrom(Math.min(common.segments[0]!.baseOffset, common.logStartOffset, offset))
    await this.#common.untilDone(() => common.home.checkpoint())
    this.#memory.dropFrom(-1)
    await this.#deletion.removeSegments(going.reverse(), "in order")
    if (common.remoteBelow > 0) {
      await this.#common.untilDone(() => disk.unlink(`${common.path}/${localStartFile}`))
      await this.#common.untilDone(() => disk.syncDirectory(common.path))
    }
    await this.#removeSnapshotsAbove(-1)
    common.segments = [common.newSegment(offset, clock.wallMs())]
    common.remoteBelow = 0
    common.restartedAt(offset)
    common.producers.clear()
    common.epochs.clear()
    common.checkEnd()
    await this.#common.untilDone(() => this.#seals.persistEpochs())
    await this.#common.untilDone(() => this.#deletion.ensureActiveFile())
    await this.#common.untilDone(() => common.home.checkpoint())
  }

  async #removeSnapshotsAbove(offset: number): Promise<number[]> {
    const { disk } = this.#common.home.env
    const { path } = this.#common
    let tries = 0
    return this.#common.untilDone(async () => {
      // An earlier try may have removed files without a sync.
      if (tries++ > 0) await disk.syncDirectory(path)
      return removeSnapshotsAbove(disk, path, await disk.list(path), offset)
    })
  }

  async #reloadProducers(snapshots: readonly number[]): Promise<void> {
    const loaded = await this.#common.untilDone(() =>
      loadProducers(
        this.#common.home.env,
        this.#common.path,
        snapshots,
        this.#common.logEndOffset,
        this.#common.segments,
        (segment, use) => this.#common.withFile(segment, use),
        (segment, from) => this.#damage.findInQueue(segment, from, Number.POSITIVE_INFINITY, "headers"),
      ),
    )
    this.#common.producers.replaceWith(loaded)
  }
}
