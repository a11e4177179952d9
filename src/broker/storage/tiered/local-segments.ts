/** Does what tiered storage and queues need from one log: finds what can be copied or has expired, and removes it. */
import { invariant } from "../../../core/base/assert.js"
import type { Offset } from "../../../core/base/ids.js"
import type { File } from "../../../core/env/env.js"
import { batchLastOffset } from "../../../core/protocol/batch-header.js"
import type { AbortedTransactions } from "../producers/aborted-transactions.js"
import { scanBatches } from "../segment/batch-scan.js"
import { checkDeletion, reasons } from "../deletion/deletion-reasons.js"
import { UnreadableBlock } from "../files/resource-errors.js"
import type { EpochEntry } from "../log/leader-epoch-cache.js"
import type { LogCommon } from "../log/log-common.js"
import { producerSnapshotAt } from "../producers/producer-snapshots.js"
import type { RetentionLimits } from "../deletion/retention.js"
import { floorSegment, type Segment, segmentName, segmentSuffixes } from "../segment/segment.js"
import type { SegmentDeletion } from "../deletion/segment-deletion.js"
import { writeSnapshot } from "../segment/segment-files.js"
import type { SegmentIndexes } from "../segment/segment-indexes.js"
import type { SegmentSeals } from "../segment/segment-seals.js"
import { keepFirstSnapshot, type LocalStartState, writeLocalStart } from "./local-start.js"

/**
 * A full segment, or the rest of one.
 *
 * A new leader uploads only the rest: replicas roll at different offsets, and overlapping objects would have no exact
 * total size.
 */
export interface SegmentToCopy {
  readonly startOffset: Offset
  /** Exclusive. */
  readonly endOffset: Offset
  /** Where the batch with `startOffset` is in the file. */
  readonly position: number
  readonly bytes: number
  readonly maxTimestamp: number
  readonly epochs: readonly EpochEntry[]
  readonly isGapless: boolean
  /** In the format of a `.txnindex` file. */
  readonly aborted: Buffer
  /** The producer snapshot at `endOffset`. */
  readonly producers: Buffer
  /** The file stays readable until `use` ends, even if retention deletes it. */
  withFile<T>(use: (file: File) => Promise<T>): Promise<T>
}

export interface LocalSegmentsParts {
  readonly common: LogCommon
  readonly indexes: SegmentIndexes
  readonly deletion: SegmentDeletion
  readonly seals: SegmentSeals
  readonly aborted: AbortedTransactions
  readonly stableOffset: () => Offset
}

/** All asynchronous methods reject with a DiskError if a file cannot be used. */
export class LocalSegments {
  readonly #common: LogCommon

  constructor(private readonly parts: LocalSegmentsParts) {
    this.#common = parts.common
  }

  /** Changes whenever records of the log are replaced by others. */
  get truncations(): number {
    return this.#common.truncations
  }

  /** The first offset of the segment that has `offset`. */
  baseOffsetOf(offset: Offset): Offset {
    const { segments, localStartOffset } = this.#common
    return segments[Math.max(0, floorSegment(segments, offset))]?.baseOffset ?? localStartOffset
  }

  /** Whether the segment with this offset is full, and all its records are committed and in no open transaction. */
  canCopy(offset: Offset): boolean {
    const { segments, segmentOffset, localStartOffset } = this.#common
    const next = offset < localStartOffset ? undefined : segments[floorSegment(segments, offset) + 1]
    return next !== undefined && next.baseOffset <= Math.min(segmentOffset, this.parts.stableOffset())
  }

  /** Undefined: the segment with this offset cannot be copied now. */
  toCopy(offset: Offset): Promise<SegmentToCopy | undefined> {
    const common = this.#common
    return this.#serially(async () => {
      if (!this.canCopy(offset)) return undefined
      const slot = floorSegment(common.segments, offset)
      const segment = common.segments[slot]!
      const endOffset = common.segments[slot + 1]!.baseOffset
      invariant(offset < endOffset, "a remote segment must not be empty")
      invariant(endOffset <= this.parts.stableOffset(), "only stable records may be copied to the object store")
      const later = common.epochs.entries.filter(({ startOffset }) => startOffset > offset && startOffset < endOffset)
      const epoch = common.epochs.epochAt(offset)
      const position = await this.#positionOf(segment, offset)
      await this.parts.indexes.loadTimestamp(segment)
      return {
        startOffset: offset,
        endOffset,
        position,
        bytes: segment.size - position,
        // Retention needs a time also for records without one.
        maxTimestamp: segment.maxTimestamp >= 0 ? segment.maxTimestamp : common.home.env.clock.wallMs(),
        epochs: epoch < 0 ? later : [{ epoch, startOffset: offset }, ...later],
        isGapless: common.gapless,
        aborted: await this.parts.aborted.encodedIn(segment, offset),
        producers: await this.#producersAt(endOffset),
        withFile: (use) => common.withFile(segment, use),
      }
    })
  }

  /** Size of the batches from the one with `offset` on, and of the part of them that is in full segments. */
  async sizeFrom(offset: Offset): Promise<{ bytes: number; fullSegments: number; fullBytes: number } | undefined> {
    await this.parts.deletion.sizeBytes()
    return this.#serially(async () => {
      const segments = this.#common.segments.slice(Math.max(0, floorSegment(this.#common.segments, offset)))
      const skipped = offset <= segments[0]!.baseOffset ? 0 : await this.#positionOf(segments[0]!, offset)
      const bytes = segments.reduce((total, { size }) => total + size, -skipped)
      const fullSegments = segments.length - 1
      return { bytes, fullSegments, fullBytes: fullSegments === 0 ? 0 : bytes - segments.at(-1)!.size }
    })
  }

  /**
   * The end of the segments that exceed the local retention. If the active one does, a new one is started, so that it
   * can be copied.
   */
  async expiredEnd(nowMs: number, trustedMs: number): Promise<Offset> {
    return (await this.#serially(() => this.parts.deletion.locallyExpiredEnd(nowMs, trustedMs))) ?? 0
  }

  /** The end of the segments that these limits would delete, if no queue kept them. */
  async endBy(limits: RetentionLimits, nowMs: number, trustedMs: number): Promise<Offset> {
    return (await this.#serially(() => this.parts.deletion.endBy(limits, nowMs, trustedMs))) ?? 0
  }

  /** See `LogHolds`. */
  get keptFrom(): Offset {
    return this.#common.keptFrom
  }

  release(queues: readonly string[], below: Offset): void {
    this.#common.home.holds?.release(this.#common, queues, below)
  }

  get needsSpace(): boolean {
    const { space } = this.#common.home
    return space.lacksSpace || space.isAlmostFull
  }

  /** Whether the oldest segment exceeds `retention.ms`. */
  async isOldestExpired(nowMs: number, trustedMs: number): Promise<boolean> {
    return (await this.#serially(() => this.parts.deletion.isOldestExpired(nowMs, trustedMs))) ?? false
  }

  /** Removes the full segments below `copiedEnd()`. It is called when no truncation can run. */
  async remove(copiedEnd: () => Offset): Promise<void> {
    const common = this.#common
    const { disk } = common.home.env
    await this.#serially(async () => {
      // After a crash the log must not end below its local start.
      const count = floorSegment(common.segments, Math.min(copiedEnd(), common.highWatermark, common.syncedOffset))
      const offset = common.segments[count]?.baseOffset ?? 0
      if (count <= 0 || offset <= common.localStartOffset) return
      checkDeletion(reasons.inStore(copiedEnd()), "local", common, offset)
      const going = common.segments.slice(0, count)
      try {
        const producers = await this.#producersAt(offset)
        // A segment that was recovered after a crash may lack the snapshot at its end.
        if ((await disk.stat(`${common.path}/${segmentName(offset)}${segmentSuffixes.snapshot}`)) === undefined)
          await writeSnapshot(disk, common.path, offset, producers)
        await disk.syncDirectory(common.path)
        await keepFirstSnapshot(disk, common.path, offset, producers)
        if (!common.segments[count]!.nameDurable) await this.parts.deletion.ensureActiveFile()
        await this.parts.seals.persistEpochs()
        await writeLocalStart(disk, common.path, { offset, epochs: this.#epochsBelow(offset) })
        invariant(offset > common.remoteBelow, "the local start must not move back")
        invariant(offset <= common.syncedOffset, "a log must not end below its local start after a crash")
        common.remoteBelow = offset
        await this.parts.deletion.removeSegments(going)
      } catch (error) {
        // An unreadable block is reported as damage, and the segments stay until its repair.
        if (!(error instanceof UnreadableBlock)) common.workFailed(error)
      }
    })
  }

  /**
   * The state with which another log can continue at the start of the segment that has `atLeast`, or at the local
   * start. Undefined: this log has no records before that.
   */
  startState(atLeast = 0): Promise<LocalStartState | undefined> {
    const common = this.#common
    return this.#serially(async () => {
      const offset = this.baseOffsetOf(Math.max(atLeast, common.localStartOffset))
      const producers = await this.#producersAt(offset)
      const { logStartOffset } = common
      return offset > logStartOffset
        ? { logStartOffset, offset, epochs: this.#epochsBelow(offset), producers }
        : undefined
    })
  }

  #serially<T>(task: () => Promise<T | undefined>): Promise<T | undefined> {
    const common = this.#common
    return common.serially(async () => (common.offlineReason !== undefined || common.closing ? undefined : task()))
  }

  #epochsBelow(offset: Offset): EpochEntry[] {
    return this.#common.epochs.entries.filter(({ startOffset }) => startOffset < offset)
  }

  #producersAt(offset: Offset): Promise<Buffer> {
    const common = this.#common
    return producerSnapshotAt(common.home.env, common.path, offset, common.segments, (segment, use) =>
      common.withFile(segment, use),
    )
  }

  /** Also loads the size and the largest timestamp of the segment. */
  #positionOf(segment: Segment, offset: Offset): Promise<number> {
    return this.#common.withFile(segment, async (file) => {
      const { offsetIndex } = await this.parts.indexes.load(segment, file)
      const from = await offsetIndex.positionFor(offset)
      const range = { from, end: segment.writtenBytes, fromOffset: segment.baseOffset }
      return (await scanBatches(file, range, (bytes, at) => batchLastOffset(bytes, at) < offset)).position
    })
  }
}
