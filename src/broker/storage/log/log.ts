/**
 * The log of one partition replica: appends, reads, truncation and deletion over its segments.
 *
 * An append is decided at once, in memory: offsets, segment, producer state and epochs. Other parts write it to the
 * disk later. Replication decides who may append, and sets the high watermark.
 *
 * A duplicate batch waits like the original: its response has the first offsets, and is sent only when these are safe.
 */
import { interruptedChange, invariant } from "../../../core/base/assert.js"
import type { Uuid } from "../../../core/base/ids.js"
import type { LogConfig } from "../../../core/config/log-config.js"
import {
  attributeBits,
  batchAttributes,
  batchBaseOffset,
  batchBytes,
  batchLastOffset,
  batchLeaderEpoch,
  batchMaxTimestamp,
  batchProducerId,
  isControlBatch,
  oldEntryBytesMin,
  setBatchBaseOffset,
  setBatchLeaderEpoch,
} from "../../../core/protocol/batch-header.js"
import { Errors } from "../../../core/protocol/errors.js"
import { AbortedTransactions } from "../producers/aborted-transactions.js"
import { headerProblem } from "../segment/batch-scan.js"
import { LogDamage } from "../damage/log-damage.js"
import type { Reason } from "../deletion/deletion-reasons.js"
import type { SharedSyncs } from "../directory/shared-syncs.js"
import { bufferOverheadBytes, HotBuffer } from "./hot-cache.js"
import { LogCompaction } from "../compaction/log-compaction.js"
import type { EpochEndOffset, EpochEntry, LeaderEpochCache } from "./leader-epoch-cache.js"
import { LogCommon } from "./log-common.js"
import {
  type AppendOptions,
  type AppendResult,
  type LogHome,
  type LogListener,
  type LogState,
  type ReadOptions,
  type ReadResult,
  refusedAppend,
} from "./log-contract.js"
import { LogMemory } from "./log-memory.js"
import { emptyRead, joinReads, LogReader, movedToRemote, storageError } from "./log-reader.js"
import { LogTruncation } from "./log-truncation.js"
import { LogWriter } from "./log-writer.js"
import { isProducerReset, type ProducerEntry, type ProducerState } from "../producers/producer-state.js"
import { ReadPositions } from "./read-positions.js"
import type { RetentionLimits } from "../deletion/retention.js"
import { SegmentDeletion } from "../deletion/segment-deletion.js"
import { SegmentIndexes } from "../segment/segment-indexes.js"
import { SegmentSeals } from "../segment/segment-seals.js"
import { relativeOffsetMax } from "../segment/segment.js"
import { rankOfAppend, rankOfTopic, ranks } from "../space/rules.js"
import { LocalSegments } from "../tiered/local-segments.js"
import type { LocalStartState } from "../tiered/local-start.js"
import { TimestampLookup } from "./timestamp-lookup.js"
import type { TimestampedOffset } from "../segment/timestamp-search.js"
import type { AbortedTransaction } from "../producers/transaction-index.js"

export * from "./log-contract.js"

/** Larger offsets cannot be counted exactly. Only damage leads to them. */
export const offsetMax = Number.MAX_SAFE_INTEGER

/** Replicated bytes may be damaged. All others were validated or built by this node. */
function invalidAppend(options: AppendOptions, problem: string): AppendResult {
  invariant(options.origin === "replication", `an append was not validated: ${problem}`)
  return refusedAppend(options, Errors.CORRUPT_MESSAGE, `a replicated batch is invalid: ${problem}`)
}

export class Log {
  /** Neither retention nor compaction begins while it is set. */
  isCleanupPaused = false
  readonly #common: LogCommon
  readonly #memory: LogMemory
  readonly #seals: SegmentSeals
  readonly #writer: LogWriter
  readonly #reader: LogReader
  readonly #timestamps: TimestampLookup
  readonly #aborted: AbortedTransactions
  readonly #deletion: SegmentDeletion
  readonly #truncation: LogTruncation
  readonly #indexes: SegmentIndexes
  readonly compaction: LogCompaction
  readonly damage: LogDamage
  /** See `neverInSyncFile`. If such a log is empty, its partition may still have records elsewhere. */
  neverInSync = false
  /** See `incompleteFile`. */
  isIncomplete = false
  /** The start has found signs that the replica lacks committed records. */
  isDoubted = false
  /** The start has removed invalid batches below the stored high watermark, and other replicas may have them. */
  isCutBelowCommit = false

  constructor(home: LogHome, state: LogState) {
    const common = new LogCommon(home, state)
    const indexes = new SegmentIndexes(common)
    const positions = new ReadPositions()
    this.#common = common
    this.#indexes = indexes
    const damage = (this.damage = new LogDamage(common, indexes, positions))
    this.#memory = new LogMemory(home.hotCache)
    this.#seals = new SegmentSeals(common, indexes, state)
    for (const segment of common.segments) indexes.release(segment)
    this.#writer = new LogWriter(common, this.#memory, this.#seals, state.unsynced)
    this.#reader = new LogReader(common, indexes, positions, damage)
    this.#timestamps = new TimestampLookup(common, indexes, this.#writer, damage)
    this.#aborted = new AbortedTransactions(common)
    this.#deletion = new SegmentDeletion(common, indexes, this.#seals, this.#writer, positions)
    this.#truncation = new LogTruncation(
      common,
      this.#memory,
      this.#writer,
      this.#seals,
      this.#deletion,
      positions,
      damage,
      indexes,
    )
    const [memory, deletion] = [this.#memory, this.#deletion]
    this.compaction = new LogCompaction({
      common,
      indexes,
      memory,
      deletion,
      flush: () => this.flush(),
      stableOffset: () => this.lastStableOffset,
      abortedTransactions: (from, to) => this.#aborted.in(from, to),
    })
  }

  get topic(): string {
    return this.#common.topic
  }

  get partition(): number {
    return this.#common.partition
  }

  get topicId(): Uuid {
    return this.#common.topicId
  }

  /** The topic id of the log has been found out and stored. */
  assignTopicId(topicId: Uuid): void {
    this.#common.topicId = topicId
  }

  get epochs(): LeaderEpochCache {
    return this.#common.epochs
  }

  get producers(): ProducerState {
    return this.#common.producers
  }

  get listener(): LogListener {
    return this.#common.listener
  }

  set listener(listener: LogListener) {
    this.#common.listener = listener
  }

  get name(): string {
    return this.#common.name
  }

  /** Folder of this partition. */
  get path(): string {
    return this.#common.path
  }

  get config(): LogConfig {
    return this.#common.config
  }

  set config(config: LogConfig) {
    this.#common.config = config
  }

  /** See `LogFacts`. */
  get hasPresentConfig(): boolean {
    return this.#common.hasPresentConfig
  }

  get retention(): RetentionLimits {
    return this.#common.retention
  }

  get mayCompact(): boolean {
    return this.#common.mayCompact
  }

  get logStartOffset(): number {
    return this.#common.logStartOffset
  }

  /** Records between the log start offset and this one are only in the object store. */
  get localStartOffset(): number {
    return this.#common.localStartOffset
  }

  /** For tiered storage. */
  get local(): LocalSegments {
    const [common, indexes, deletion, aborted] = [this.#common, this.#indexes, this.#deletion, this.#aborted]
    const seals = this.#seals
    return new LocalSegments({ common, indexes, deletion, aborted, seals, stableOffset: () => this.lastStableOffset })
  }

  /** Records below it stay deleted after a restart. */
  get durableStartOffset(): number {
    return this.#common.durableStartOffset
  }

  /** The directory's checkpoint has this start offset. */
  startIsDurable(offset: number): void {
    this.#common.startIsDurable(offset)
  }

  /** Offset of the next record. All earlier records are at least in memory. */
  get logEndOffset(): number {
    return this.#common.logEndOffset
  }

  /** Records below it cannot be undone by a full disk. A crash can still lose them. */
  get writtenOffset(): number {
    return this.#common.writtenOffset
  }

  /** Records below it are in the files of their segments, but may be only in the page cache. */
  get segmentOffset(): number {
    return this.#common.segmentOffset
  }

  /** Records below it survive a power cut. */
  get flushedOffset(): number {
    return this.#common.flushedOffset
  }

  get highWatermark(): number {
    return this.#common.highWatermark
  }

  /**
   * Copies the producer state of `other`, which this log replaces and which has the same records. This includes
   * producers whose records were deleted there and were never copied. Resolves when the state is on the disk. The
   * caller has stopped appends to both logs.
   */
  async takeOverProducers(other: Log): Promise<void> {
    this.#common.changed()
    this.#common.producers.replaceWith(other.producers)
    await this.#common.serially(() => this.#seals.writeProducers())
  }

  /** How long the current write has been running. */
  writeStalledMs(nowMs: number): number {
    return this.#writer.stalledMs(nowMs)
  }

  /** Replication sets the high watermark. It never exceeds the log's end. */
  updateHighWatermark(offset: number): void {
    this.#common.setHighWatermark(offset)
  }

  /** See `LogOffsets.firstDirtyOffset`. */
  get firstDirtyOffset(): number {
    return this.#common.firstDirtyOffset
  }

  /** The log has records of another one that was compacted. */
  mayBeCompacted(): void {
    this.#common.mayBeCompacted()
  }

  /**
   * Records below it belong to no transaction that may still be aborted. At least the log start offset, because the
   * first records of an open transaction can be deleted, and at most the high watermark.
   */
  get lastStableOffset(): number {
    const { logStartOffset, highWatermark, producers } = this.#common
    const firstUnstableOffset = producers.firstUnstableOffset(highWatermark)
    return firstUnstableOffset < 0
      ? highWatermark
      : Math.min(highWatermark, Math.max(logStartOffset, firstUnstableOffset))
  }

  /** Why the log serves no requests. Undefined: it does. */
  get offlineReason(): string | undefined {
    return this.#common.offlineReason
  }

  /** Whether this log would accept an append now. */
  get takesAppends(): boolean {
    const { offlineReason, closing, appendsHeld, home } = this.#common
    return offlineReason === undefined && !closing && appendsHeld === 0 && home.space.takes(rankOfTopic(this.topic))
  }

  get segmentCount(): number {
    return this.#common.segments.length
  }

  get activeBytes(): number {
    return this.#common.segments.at(-1)?.size ?? 0
  }

  get unwrittenBytes(): number {
    return this.#writer.unwrittenBytes
  }

  get baseOffsets(): number[] {
    return this.#common.segments.map((segment) => segment.baseOffset)
  }

  get latestEpoch(): number {
    return this.#common.epochs.latestEpoch
  }

  /** Where the scan after a crash may start. Records and indexes below it are on the disk. */
  get recoveryPoint(): number {
    return this.#common.recoveryPoint
  }

  /** The recovery point that may be stored now. */
  get checkpointRecoveryPoint(): number {
    return this.#seals.checkpointRecoveryPoint
  }

  /**
   * Appends validated batches. The result is returned at once. The bytes are written and synced later, which
   * `onAdvance` reports.
   *
   * Shape:  `bytes` has one or more complete v2 batches, exactly one if it comes from a client. Base offset and leader
   *         epoch are overwritten, except for replicated batches. The buffer belongs to the log until `release` is
   *         called.
   * Errors: OUT_OF_ORDER_SEQUENCE_NUMBER, INVALID_PRODUCER_EPOCH, RECORD_LIST_TOO_LARGE, KAFKA_STORAGE_ERROR (offline,
   * full, being truncated, or no place for the offsets), OFFSET_OUT_OF_RANGE (replicated batches that do not continue
   * the log), CORRUPT_MESSAGE (a replicated batch with an invalid header). In these cases nothing was appended.
   */
  append(bytes: Buffer, options: AppendOptions): AppendResult {
    const { origin, release } = options
    if (this.#common.offlineReason !== undefined)
      return refusedAppend(options, Errors.KAFKA_STORAGE_ERROR, this.#common.offlineReason)
    if (this.#common.closing || this.#common.appendsHeld > 0)
      return refusedAppend(options, Errors.KAFKA_STORAGE_ERROR, `${this.#common.name} does not accept appends now`)
    const { space } = this.#common.home
    const rank = rankOfAppend(this.topic, bytes, origin === "replication" && !options.canWait)
    if (!space.takes(rank)) return refusedAppend(options, Errors.KAFKA_STORAGE_ERROR, space.reason)
    const isOversized = bytes.length > this.#common.config.segmentBytes
    if (isOversized && origin !== "replication" && batchBytes(bytes) >= bytes.length)
      return refusedAppend(
        options,
        Errors.RECORD_LIST_TOO_LARGE,
        `${bytes.length} bytes do not fit into a segment of ${this.#common.config.segmentBytes}`,
      )

    let nextOffset = this.#common.logEndOffset
    let maxTimestamp = -1
    for (let at = 0; at < bytes.length && nextOffset <= offsetMax; at += batchBytes(bytes, at)) {
      if (bytes.length - at < oldEntryBytesMin) return invalidAppend(options, "its header is incomplete")
      if (origin !== "replication") {
        setBatchBaseOffset(bytes, at, nextOffset)
        setBatchLeaderEpoch(bytes, at, options.leaderEpoch)
      } else if (batchBaseOffset(bytes, at) < nextOffset)
        return refusedAppend(
          options,
          Errors.OFFSET_OUT_OF_RANGE,
          `${this.#common.name} ends at ${nextOffset}, a replicated batch starts at ${batchBaseOffset(bytes, at)}`,
        )
      const problem = headerProblem(bytes, at, bytes.length - at, nextOffset, false)
      if (problem !== undefined) return invalidAppend(options, problem)
      nextOffset = batchLastOffset(bytes, at) + 1
      const timestamp = batchMaxTimestamp(bytes, at)
      if (timestamp > maxTimestamp) maxTimestamp = timestamp
    }
    const baseOffset = batchBaseOffset(bytes)
    const lastOffset = nextOffset - 1
    // The active segment begins after the log's end if a full disk has undone a gap that no index can span.
    if (nextOffset > offsetMax || baseOffset < this.#common.active.baseOffset)
      return refusedAppend(options, Errors.KAFKA_STORAGE_ERROR, `${this.name} has no place for offset ${lastOffset}`)
    if ((isOversized || lastOffset - baseOffset > relativeOffsetMax) && batchBytes(bytes) < bytes.length)
      return this.#appendOneByOne(bytes, options)
    if (origin === "client" && !isControlBatch(bytes)) {
      invariant(
        batchBytes(bytes) === bytes.length,
        "an append of a client must have exactly one batch, so that it can be refused as a whole",
      )
      const check = this.#common.producers.check(bytes)
      if (check.kind !== "append") this.#common.producers.heard(batchProducerId(bytes), this.#monotonicMs())
      if (check.kind === "error") return refusedAppend(options, check.error, check.message)
      if (check.kind === "duplicate") {
        release?.()
        return {
          ok: true,
          baseOffset: check.baseOffset,
          lastOffset: check.lastOffset,
          logAppendTimeMs: batchAttributes(bytes) & attributeBits.logAppendTime ? check.timestamp : -1,
          duplicate: true,
        }
      }
    }

    try {
      if (this.#common.active.shouldRoll(this.#common.config, bytes.length, lastOffset, maxTimestamp, options.nowMs)) {
        // A gap belongs to the new segment. If the append is undone, the next one can have an offset in the gap.
        const { logEndOffset } = this.#common
        this.#seals.rollTo(lastOffset - logEndOffset > relativeOffsetMax ? baseOffset : logEndOffset, options.nowMs)
      }
      const segment = this.#common.active
      this.#common.assert(segment.baseOffset <= baseOffset, "a record must not be below the base of its segment")
      const mark = segment.mark()
      segment.append(bytes, this.#common.config.indexIntervalBytes)
      const epochsBefore = this.#takeInEpochs(bytes)
      const producersBefore = this.#takeInProducers(bytes)
      const buffer = new HotBuffer(
        this.#memory,
        bytes,
        baseOffset,
        nextOffset,
        (options.retainedBytes ?? bytes.length) + bufferOverheadBytes,
        release,
        options.isCold,
      )
      this.#common.appendedTo(nextOffset)
      this.#common.assert(batchLeaderEpoch(bytes) <= this.latestEpoch, "a log must know the epochs of its records")
      this.#common.checkEnd()
      this.#writer.add({ buffer, segment, mark, epochsBefore, producersBefore, usesReserve: rank > ranks.follower })
      space.accepted(bytes.length)
    } catch (error) {
      throw interruptedChange(this.#common.name, error)
    }
    return {
      ok: true,
      baseOffset,
      lastOffset,
      logAppendTimeMs: batchAttributes(bytes) & attributeBits.logAppendTime ? maxTimestamp : -1,
      duplicate: false,
    }
  }

  /** Distributes batches over several segments, because their bytes or their offsets do not fit into one. */
  #appendOneByOne(bytes: Buffer, options: AppendOptions): AppendResult {
    let parts = 1
    const release = () => {
      if (--parts === 0) options.release?.()
    }
    let first = -1
    let result: AppendResult | undefined
    for (let at = 0; at < bytes.length; at += batchBytes(bytes, at)) {
      parts++
      const part = bytes.subarray(at, at + batchBytes(bytes, at))
      result = this.append(part, { ...options, release })
      if (!result.ok) break
      if (first < 0) first = result.baseOffset
    }
    release()
    invariant(result !== undefined, "an append has no batch")
    // Batches that were appended before the refused one stay: they continue the log correctly, and replication fetches
    // again from the log's end.
    return result.ok ? { ...result, baseOffset: first } : result
  }

  #takeInEpochs(bytes: Buffer): readonly EpochEntry[] | undefined {
    let before: readonly EpochEntry[] | undefined
    for (let at = 0; at < bytes.length; at += batchBytes(bytes, at)) {
      const epoch = batchLeaderEpoch(bytes, at)
      if (epoch <= this.#common.epochs.latestEpoch) continue
      before ??= [...this.#common.epochs.entries]
      this.#common.epochs.assign(epoch, batchBaseOffset(bytes, at))
    }
    return before
  }

  #takeInProducers(bytes: Buffer): (readonly [number, ProducerEntry | undefined])[] | undefined {
    let before: (readonly [number, ProducerEntry | undefined])[] | undefined
    let nowMs = 0
    for (let at = 0; at < bytes.length; at += batchBytes(bytes, at)) {
      const producerId = batchProducerId(bytes, at)
      if (producerId < 0 && !isProducerReset(bytes, at)) continue
      if (before === undefined) {
        before = []
        nowMs = this.#monotonicMs()
      }
      if (producerId < 0) {
        for (const entry of this.#common.producers.reset()) before.push([entry.producerId, entry])
        continue
      }
      const previous = this.#common.producers.record(bytes, at, nowMs)
      before.push([producerId, previous])
      const aborted = this.#common.producers.abortedBy(bytes, at, previous)
      if (aborted !== undefined) this.#common.active.addAborted(aborted)
    }
    return before
  }

  #monotonicMs(): number {
    return this.#common.home.env.clock.monotonicMs()
  }

  /** See `LogWriter.written`. */
  written(): Promise<void> {
    return this.#writer.written()
  }

  /** Resolves with true when all earlier appends are in synced segments. False: full disk, or offline log. */
  flush(): Promise<boolean> {
    return this.#writer.flush()
  }

  /** See `SegmentSeals.prepareCheckpoint`. */
  async prepareCheckpoint(): Promise<void> {
    await this.#writer.syncJournaled()
    return this.#seals.prepareCheckpoint()
  }

  /**
   * Complete batches from the one that contains `offset` on: from memory at once, or from a file later.
   *
   * Shape:  only headers are decoded. The first batch may start below `offset`.
   * Units:  offsets; `maxOffset` and `nextOffset` are exclusive.
   * Errors: OFFSET_OUT_OF_RANGE, KAFKA_STORAGE_ERROR (offline, or the batch waits for its repair), CORRUPT_MESSAGE
   * (it cannot be found or repaired), OFFSET_MOVED_TO_TIERED_STORAGE.
   */
  read(offset: number, options: ReadOptions): ReadResult | Promise<ReadResult> {
    if (this.#common.offlineReason !== undefined) return storageError(this.#common.offlineReason)
    if (offset < this.#common.logStartOffset || offset > this.#common.logEndOffset)
      return {
        ok: false,
        error: Errors.OFFSET_OUT_OF_RANGE,
        message: `offset ${offset} is outside [${this.#common.logStartOffset}, ${this.#common.logEndOffset}] of ${this.#common.name}`,
      }
    if (offset < this.#common.remoteBelow) return movedToRemote(offset)
    const limit = Math.min(options.maxOffset ?? this.#common.logEndOffset, this.#common.logEndOffset)
    const minOne = options.minOneMessage ?? true
    if (offset >= limit || (options.maxBytes === 0 && !minOne)) return emptyRead(offset)
    const { segmentOffset } = this.#common
    // The offset may be in a gap between the files and the memory.
    const from = offset < segmentOffset ? offset : Math.max(offset, this.#memory.startOffset ?? 0)
    if (from >= limit) return emptyRead(offset)
    const inMemory = this.#memory.read(from, limit, options.maxBytes, minOne)
    if (inMemory !== undefined) return inMemory
    const inFile = this.#reader.read(
      offset,
      Math.min(limit, segmentOffset),
      options.maxBytes,
      minOne,
      options.checksAlways === true,
    )
    if (limit <= segmentOffset || !(inFile instanceof Promise)) return inFile
    return this.#withBacklog(inFile, limit, options.maxBytes)
  }

  /** The backlog follows in the same response, as if the file had it. */
  #withBacklog(inFile: Promise<ReadResult>, limit: number, maxBytes: number): Promise<ReadResult> {
    const { segmentOffset, truncations } = this.#common
    return inFile.then((first) =>
      first.ok && first.nextOffset === segmentOffset && this.#common.truncations === truncations
        ? joinReads(first, this.#memory.read(segmentOffset, limit, maxBytes - first.bytes, false))
        : first,
    )
  }

  /** No reader needs the records before `offset` soon. */
  uncacheBefore(offset: number): void {
    this.#memory.uncacheBefore(offset)
  }

  /** The aborted transactions with records in `[from, to)`: at once if their indexes are in memory. */
  abortedTransactions(
    from: number,
    to: number,
  ): readonly AbortedTransaction[] | Promise<readonly AbortedTransaction[]> {
    return this.#aborted.in(from, to)
  }

  /** The first record with at least this timestamp, exact to the record. Undefined: there is none. */
  offsetForTimestamp(timestamp: number): Promise<TimestampedOffset | undefined> {
    return this.#timestamps.offsetForTimestamp(timestamp)
  }

  /** The first record with the largest timestamp in the log. Undefined: the log is empty. */
  maxTimestampOffset(): Promise<TimestampedOffset | undefined> {
    return this.#timestamps.offsetForMaxTimestamp()
  }

  /** Where `epoch` ended in this log (KIP-101, KIP-279). (-1, -1): the log does not know it. */
  endOffsetForEpoch(epoch: number): EpochEndOffset {
    return this.#common.epochs.endOffsetFor(epoch, this.#common.logEndOffset)
  }

  /** This replica becomes the leader at the log's end. */
  assignEpochStartOffset(epoch: number, startOffset: number): void {
    this.#common.epochs.assign(epoch, startOffset)
  }

  /**
   * Increases the log start offset, for DeleteRecords and for followers whose leader deleted records. It never
   * decreases. The next retention run deletes whole segments below it. Returns false without a change if `offset` is
   * above the high watermark (OFFSET_OUT_OF_RANGE).
   */
  maybeIncrementLogStartOffset(offset: number, reason: Reason): boolean {
    if (offset > this.#common.highWatermark) return false
    if (offset > this.#common.logStartOffset) this.#deletion.deleteBefore(offset, reason)
    return true
  }

  /** Starts a new segment at the log's end, unless the active one is empty or the log is being truncated. */
  roll(nowMs: number): void {
    if (this.#common.appendsHeld > 0) return
    this.#seals.roll(nowMs)
    this.#writer.writeBacklog()
  }

  /**
   * Deletes segments that are older or larger than retention allows. Resolves with their number when their names are
   * gone.
   */
  deleteOldSegments(nowMs: number, trustedMs = nowMs): Promise<number> {
    const waits = this.isCleanupPaused || this.damage.hidesTimestamp
    return waits ? Promise.resolve(0) : this.#deletion.deleteOldSegments(nowMs, trustedMs)
  }

  /** Bytes of all segments. */
  sizeBytes(): Promise<number> {
    return this.#deletion.sizeBytes()
  }

  /**
   * Truncates the log so that it ends at `offset`, or at the start of the batch that contains it. Appends are refused
   * meanwhile. When it resolves, a crash cannot restore the removed records. Rejects only if the directory failed.
   */
  truncateTo(offset: number, reason: Reason): Promise<void> {
    return this.#truncation.truncateTo(offset, reason)
  }

  /** See `LogTruncation.awaitsRepair`. */
  truncationAwaitsRepair(offset: number): Promise<boolean> {
    return this.#truncation.awaitsRepair(offset)
  }

  /** Removes all records and continues at `offset`, because the leader no longer has the records before it. */
  truncateFullyAndStartAt(offset: number, reason: Reason): Promise<void> {
    return this.#truncation.truncateFullyAndStartAt(offset, reason)
  }

  /** Removes all local records and continues after those that are in the object store. */
  restartAfterRemote(state: LocalStartState, reason: Reason): Promise<void> {
    return this.#truncation.restartAfterRemote(state, reason)
  }

  /** The directory failed, or the log is damaged: all further requests get KAFKA_STORAGE_ERROR. */
  goOffline(reason: string): void {
    if (this.#common.offlineReason !== undefined) return
    this.#common.offlineReason = reason
    this.#writer.stop()
    this.listener.onOffline(reason)
  }

  /** Removes producers that were idle for `expirationMs`. */
  expireProducers(expirationMs: number, wallMs: number): number {
    const count = this.#common.producers.expire(this.#monotonicMs(), expirationMs, wallMs)
    if (count > 0) this.#common.changed()
    return count
  }

  /** The caller changes a file of its own in the folder, and leaves the sync to the next stop. */
  folderChanged(): void {
    this.#common.changed()
  }

  /** `close` has files to write. */
  get isChanged(): boolean {
    return !this.#isUntouched && !this.#common.isAsClosed
  }

  /** Stops appends and compaction, and writes the records to their segments, so that logs can share a sync. */
  async beginClose(): Promise<void> {
    this.#common.closing = true
    await this.compaction.stop()
    await this.#writer.writeAll()
  }

  /**
   * Follows `beginClose`, and syncs everything: records, indexes, epochs, and a producer snapshot at the end, so that
   * the next open scans nothing. Returns false if this failed.
   */
  async close(syncs: SharedSyncs): Promise<boolean> {
    const flushed = await this.flush()
    const closed = await this.#common.serially(async () => {
      if (this.#common.offlineReason !== undefined || !flushed) return false
      if (!this.isChanged) return true
      try {
        if (!this.#common.active.nameDurable) await this.#deletion.ensureActiveFile()
        await syncs.run((disk) => this.#seals.sealAll(disk))
        return true
      } catch (error) {
        this.#common.workFailed(error)
        return false
      }
    })
    await this.#writer.idle()
    this.releaseMemoryAndFiles()
    return closed
  }

  /** The log never had records: the next open sees this from the empty folder. */
  get #isUntouched(): boolean {
    const { active, segments, epochs } = this.#common
    return segments.length === 1 && active.baseOffset === 0 && active.size === 0 && !active.nameDurable && !epochs.dirty
  }

  /**
   * The folder is about to be removed: stops everything without writing. When it resolves, this log does not access the
   * disk any more.
   */
  async abandon(reason: string): Promise<void> {
    this.#common.closing = true
    await this.compaction.stop()
    await this.written()
    await this.#common.serially(async () => this.goOffline(reason))
    await this.#writer.idle()
    // The folder is about to be renamed. A sync under the old name would fail, and the whole directory with it.
    await this.#common.syncsNoMore()
    this.releaseMemoryAndFiles()
  }

  releaseMemoryAndFiles(): void {
    this.#writer.stop()
    for (const segment of this.#common.segments) {
      this.#common.home.indexCache.forget(segment)
      this.#common.home.files.retire(segment)
    }
  }

  /** Runs a task while no append is accepted or being written. */
  paused(task: () => Promise<void>): Promise<void> {
    return this.#writer.exclusively(task)
  }

  /** The caller has renamed the folder, inside `paused`. */
  moved(path: string): void {
    this.#common.setPath(path)
  }
}
