/**
 * Opens the log in a partition's folder and recovers it after a crash.
 *
 * All records below the recovery point were synced. Damage there is never removed: unless another replica can repair
 * it, the log stays offline and reports the reason.
 * Above the recovery point, a crash may leave an incomplete batch, where the log is truncated. A block that the disk
 * cannot read is no such batch: if the start needs it, the log stays offline.
 * After a clean stop the recovery point is the log's end, so almost nothing is scanned, and nothing is synced.
 */
import { isMissing } from "../log/log-common.js"
import type { Uuid } from "../../../core/base/ids.js"
import type { LogConfig } from "../../../core/config/log-config.js"
import type { File } from "../../../core/env/env.js"
import { batchBaseOffset, batchLastOffset, batchLeaderEpoch } from "../../../core/protocol/batch-header.js"
import { type ScanResult, scanBatches } from "../segment/batch-scan.js"
import {
  decodeLeaderEpochs,
  encodeLeaderEpochs,
  leaderEpochFile,
  readSmallFile,
  replaceFile,
} from "../files/checkpoint-files.js"
import { finishReplacement } from "../compaction/interrupted-replacement.js"
import { SegmentFile } from "../damage/segment-file.js"
import { ComparedReads } from "./compared-reads.js"
import { damagedHeaders } from "./damaged-headers.js"
import type { Journal } from "../journal/journal.js"
import { hasKeptEntries, replayKeptEntries } from "../journal/kept-entries.js"
import { LeaderEpochCache } from "../log/leader-epoch-cache.js"
import { Log, type LogHome, type UnsyncedSegment } from "../log/log.js"
import {
  addTransactionMarks,
  type FolderFacts,
  markIncomplete,
  missingSegment,
  segmentBases,
  settleStart,
  storedLocalStart,
  withFirstSnapshot,
} from "./missing-files.js"
import type { Boundary } from "../segment/batch-run.js"
import { mayHaveLongIndex, readIndex, readIndexEnd } from "../segment/index-file.js"
import { resumeFromIndexes } from "../segment/index-resume.js"
import { OffsetIndex } from "../segment/offset-index.js"
import { loadProducers, removeSnapshotsAbove, snapshotOffsets } from "../producers/producer-snapshots.js"
import { type RepairableBelow, scanPastRepairable } from "./repairable-batches.js"
import { ProducerState } from "../producers/producer-state.js"
import {
  cleanedSuffix,
  deletedSuffix,
  floorSegment,
  Segment,
  segmentName,
  segmentSuffixes,
} from "../segment/segment.js"
import { isFailedRead, isShortage, unlessUnreadable } from "../files/resource-errors.js"
import { persistAborted, persistIndexes } from "../segment/segment-files.js"
import { copyToNewFile, endsInZeroBlock, syncEarlierWrites, writeAgain } from "./tail.js"
import type { LocalStart } from "../tiered/local-start.js"
import { TimeIndex } from "../segment/time-index.js"

export interface OpenLogOptions extends FolderFacts {
  readonly topic: string
  readonly partition: number
  readonly topicId: Uuid
  readonly config: LogConfig
  /** The newest metadata on this node gives the partition other replicas, which can repair this one. */
  readonly hasOtherReplicas?: boolean
  /** See `LogState.journal`. */
  readonly journal?: Journal | undefined
  /** From the directory's checkpoints. 0: they do not name the log. */
  readonly logStartOffset: number
  readonly recoveryPoint: number
  readonly highWatermark: number
  /** See `LogOffsets.firstDirtyOffset`. */
  readonly firstDirtyOffset?: number
  /** Names of the files in the folder, if the caller has read them. */
  readonly names?: readonly string[]
  /**
   * The file system was synced after the last change of the folder: the names are on the disk, and all data that the
   * disk did not refuse. Default: this is unknown.
   */
  readonly isOnMedium?: boolean
  /** The log was closed by a clean stop, so it ends at its recovery point. */
  readonly wasClosed?: boolean
  /** That stop has synced the files and names of this log. See `LogDirectory.hasClosed`. */
  readonly wasSynced?: boolean
  readonly progress?: { checkedBytes: number }
}

/** The first batch above the recovery point in a segment. */
interface TailStart {
  readonly position: number
  readonly offset: number
}

/** The log continues in another file: the folder must be read again. */
class TailMoved extends Error {}

/** The log cannot be served in this state. An operator or another replica must help. */
class Unrecoverable extends Error {}

/**
 * Returns the log: online, or offline with a reason if the folder has damage that must not be removed. Rejects if a
 * write fails. If it is unknown which records above the recovery point are on the disk, they are written again but not
 * synced: the caller calls `flush` when its directory knows the log.
 */
export async function openLog(home: LogHome, options: OpenLogOptions): Promise<Log> {
  return open(home, options, new Set())
}

async function open(home: LogHome, options: OpenLogOptions, moved: Set<number>): Promise<Log> {
  const opening = new LogOpening(home, options, moved)
  try {
    return await opening.open()
  } catch (error) {
    opening.letGo()
    if (error instanceof TailMoved) {
      const { names: _, ...others } = options
      return open(home, others, moved)
    }
    if (!(error instanceof Unrecoverable || isFailedRead(error))) throw error
    const reason = `${options.topic}-${options.partition}: ${error.message}`
    home.env.log.log("error", "a log cannot be opened without losing records", {
      path: options.path,
      reason: error.message,
    })
    const log = new Log(home, {
      ...options,
      segments: [new Segment(options.logStartOffset, home.env.clock.wallMs(), 0).startEmpty()],
      logEndOffset: options.logStartOffset,
      epochs: new LeaderEpochCache(),
      producers: new ProducerState(),
    })
    log.goOffline(reason)
    return log
  }
}

class LogOpening {
  readonly #segments: Segment[] = []
  #epochs = new LeaderEpochCache()
  #logEndOffset = 0
  /** Segments were removed, and their snapshots with them. */
  #hasRemoved = false
  /** The part of the log that was written again, and where it begins. */
  #tail: UnsyncedSegment[] = []
  #tailOffset = Number.POSITIVE_INFINITY
  #repairable: RepairableBelow = { offset: 0, producersOffset: 0 }
  #passedOffset: number | undefined
  #hasDamagedProducers = false
  #isCutBelowCommit = false
  /** The scan has found the log as a clean stop has synced it. */
  #isAsSynced: boolean
  /** The last timestamp in the time index of the last scanned segment. Undefined: an index file is missing. */
  #storedTimestamp: number | undefined

  constructor(
    readonly home: LogHome,
    readonly options: OpenLogOptions,
    /** Base offsets of segments that this start created from the ends of others. */
    readonly moved: Set<number>,
  ) {
    this.#isAsSynced = options.wasSynced === true && moved.size === 0
  }

  async open(): Promise<Log> {
    const { path } = this.options
    const { disk } = this.home.env
    const listed = await this.#replayKept(this.options.names ?? (await disk.list(path)))
    const found = await finishReplacement(disk, path, listed, (problem) => new Unrecoverable(problem))
    const stored = await storedLocalStart(this.home.env, this.options, found)
    const missing = missingSegment(this.options, found, Math.max(this.options.logStartOffset, stored?.offset ?? 0))
    if (missing !== undefined) throw new Unrecoverable(missing)
    const names = await this.#tidy(await withFirstSnapshot(this.home.env, this.options, found, stored?.offset ?? 0))
    await addTransactionMarks(this.home.env, path, names)
    const { localStart, isIncomplete } = await settleStart(this.home.env, this.options, names, stored)
    const isTiered = localStart.offset > this.options.logStartOffset
    // Files are needed from here on.
    const logStartOffset = Math.max(this.options.logStartOffset, localStart.offset)
    const bases = segmentBases(names)
    if (isTiered) await this.#removeBelow(localStart.offset, bases)
    const epochsKnown = names.includes(leaderEpochFile) && (await this.#readEpochs())
    const jitter = () => this.#jitterMs()
    if (bases.length === 0) {
      if (this.options.recoveryPoint > logStartOffset)
        throw new Unrecoverable(`all segments are missing, but the log had records up to ${this.options.recoveryPoint}`)
      await this.#startEmptyAt(logStartOffset)
    } else {
      const present = new Set(names)
      for (const base of bases) {
        const segment = new Segment(base, this.home.env.clock.wallMs(), jitter())
        segment.size = -1
        segment.sealed = true
        segment.nameDurable = true
        segment.indexesDurable = true
        // Without its other indexes, a segment may also have lost this one. Then it is built again.
        const hasIndexes = present.has(segment.fileName(segmentSuffixes.offsetIndex))
        const signs = [segmentSuffixes.transactionIndex, segmentSuffixes.transactionMark]
        if (!hasIndexes || signs.some((suffix) => present.has(segment.fileName(suffix)))) segment.aborted = "in file"
        this.#segments.push(segment)
      }
      const { recoveryPoint, hasOtherReplicas } = this.options
      const snapshots = snapshotOffsets(names).filter((offset) => offset <= recoveryPoint)
      if (hasOtherReplicas === true)
        this.#repairable = { offset: recoveryPoint, producersOffset: Math.max(0, ...snapshots) }
      await this.#scan(epochsKnown, logStartOffset)
    }
    if (this.#logEndOffset < this.options.recoveryPoint)
      throw new Unrecoverable(
        `the log ends at ${this.#logEndOffset}, but records up to ${this.options.recoveryPoint} were on the disk`,
      )
    if (this.#logEndOffset < logStartOffset) await this.#restartAt(logStartOffset)
    const start = Math.max(logStartOffset, this.#segments[0]!.baseOffset)
    const left = this.#hasRemoved ? await disk.list(path) : names
    const snapshots = await removeSnapshotsAbove(disk, path, left, this.#logEndOffset)
    const producers = await loadProducers(
      this.home.env,
      path,
      snapshots,
      this.#logEndOffset,
      this.#segments,
      (segment, use) => this.#withFile(segment, use),
      (segment, position, offset) => this.#checkReplayed(segment, position, offset),
    )
    // The open log must find the damage itself, to report it and to seek a repair.
    for (const { checks } of this.#segments) checks.truncatedTo(0)
    for (const segment of this.#segments.slice(0, -1)) await this.#persistAborted(segment)
    const epochBefore = this.#epochs.latestEpoch
    if (isTiered) this.#takeInRemoteEpochs(localStart)
    const firstOffset = isTiered ? this.options.logStartOffset : start
    this.#epochs.truncateFromEnd(this.#logEndOffset)
    this.#epochs.truncateFromStart(firstOffset)
    const isAsClosed = (epochsKnown || this.#epochs.latestEpoch < 0) && (await this.#hasFilesOfStop())
    if (this.#epochs.dirty) await this.#writeEpochs(this.#epochs.latestEpoch === epochBefore)
    const log = new Log(this.home, {
      ...this.options,
      segments: this.#segments,
      logStartOffset: firstOffset,
      remoteBelow: isTiered ? start : localStart.offset,
      logEndOffset: this.#logEndOffset,
      recoveryPoint: Math.max(this.options.recoveryPoint, Math.min(start, this.#logEndOffset)),
      flushedOffset: Math.max(start, Math.min(this.#tailOffset, this.#logEndOffset)),
      unsynced: this.#tail,
      epochs: this.#epochs,
      producers,
      snapshots,
      isAsClosed,
    })
    log.isIncomplete = isIncomplete || this.#hasDamagedProducers
    log.isCutBelowCommit = this.#isCutBelowCommit
    log.damage.passedOffset = this.#passedOffset
    return log
  }

  /** Whether the indexes and the producer snapshot are those that a clean stop would write now. */
  async #hasFilesOfStop(): Promise<boolean> {
    const active = this.#segments.at(-1)!
    // A snapshot that could not be used is deleted by now.
    const snapshot = `${this.options.path}/${segmentName(this.#logEndOffset)}${segmentSuffixes.snapshot}`
    return (
      this.#isAsSynced &&
      !this.#hasRemoved &&
      this.#logEndOffset === this.options.recoveryPoint &&
      this.#segments.every((segment) => !segment.hasUnstoredAborts && (segment === active || segment.indexesDurable)) &&
      !active.hasUnstoredEntries &&
      (active.size === 0 || this.#storedTimestamp === Math.max(0, active.maxTimestamp)) &&
      (await this.home.env.disk.stat(snapshot)) !== undefined
    )
  }

  get #isOnMedium(): boolean {
    return this.options.isOnMedium === true || this.#isAsSynced
  }

  /** Completes the replay of the journal for this log. Returns the names in the folder. */
  async #replayKept(names: readonly string[]): Promise<readonly string[]> {
    if (!hasKeptEntries(names)) return names
    const problem = await replayKeptEntries(this.home.env, this.options.path, names)
    if (problem !== undefined) throw new Unrecoverable(problem)
    return this.home.env.disk.list(this.options.path)
  }

  /** Checks the batches that the producers' state is built from. A repair of their bytes would not correct it. */
  async #checkReplayed(segment: Segment, from: number, producersOffset: number): Promise<void> {
    const { path, recoveryPoint, hasOtherReplicas } = this.options
    if (producersOffset >= recoveryPoint) return
    const { env } = this.home
    const { baseOffset, writtenBytes: end, offsetIndex: index = new OffsetIndex(baseOffset) } = segment
    const endOffset = this.#segments[floorSegment(this.#segments, baseOffset) + 1]?.baseOffset ?? this.#logEndOffset
    const problem = await this.#withFile(segment, async (file) => {
      const view = { env, file, index, baseOffset, end, endOffset, isGapless: this.#isGapless }
      segment.checks.damages = await damagedHeaders(view, from)
      const [first] = segment.checks.damages
      if (first !== undefined) return `offset ${first.offset}: ${first.problem}`
      if (hasOtherReplicas !== true) return undefined
      const range = { from, end, fromOffset: baseOffset, checkCrc: true }
      const isUnchecked = (header: Buffer, at: number): boolean => batchLastOffset(header, at) < recoveryPoint
      const scan = await scanPastRepairable(file, range, { offset: recoveryPoint, producersOffset }, isUnchecked)
      return scan.problem && `offset ${scan.nextOffset}: ${scan.problem}`
    })
    if (problem === undefined || this.#hasDamagedProducers) return
    if (hasOtherReplicas !== true)
      return env.log.log("error", "the state of the producers lacks a damaged batch", { path, problem })
    this.#hasDamagedProducers = true
    await markIncomplete(env, path, "a damaged batch of a producer", problem)
  }

  /** A crash has interrupted the removal of segments that are in the object store. */
  async #removeBelow(offset: number, bases: number[]): Promise<void> {
    const going = bases.splice(0, bases.filter((base) => base < offset).length)
    if (going.length > 0) await this.#remove(going.map((base) => new Segment(base, 0, 0)))
  }

  /** The epoch file may be missing or older, and a scan finds only the epochs of local records. */
  #takeInRemoteEpochs({ offset, epochs }: LocalStart): void {
    const { entries } = this.#epochs
    const last = epochs.at(-1)?.epoch ?? -1
    const local = entries.filter(({ epoch, startOffset }) => startOffset >= offset && epoch > last)
    const all = new LeaderEpochCache([...epochs, ...local])
    all.truncateFromStart(this.options.logStartOffset)
    if (!encodeLeaderEpochs(all.entries).equals(encodeLeaderEpochs(entries))) this.#epochs.restore(all.entries)
  }

  /** Releases the files: the log will not be served in the state in which it was read. */
  letGo(): void {
    this.#releaseTail()
    for (const segment of this.#segments) this.home.files.retire(segment)
  }

  #releaseTail(): void {
    for (const { pooled } of this.#tail.splice(0)) pooled.release()
    this.#tailOffset = Number.POSITIVE_INFINITY
  }

  /** `mayWait`: the file on the disk has too few entries or obsolete ones, but no wrong ones. */
  async #writeEpochs(mayWait: boolean): Promise<void> {
    try {
      await replaceFile(
        this.home.env.disk,
        this.options.path,
        leaderEpochFile,
        encodeLeaderEpochs(this.#epochs.entries),
      )
      this.#epochs.dirty = false
    } catch (error) {
      if (!mayWait || !isShortage(error)) throw error
      this.home.reportFull(error, 0)
    }
  }

  /**
   * Returns false if the disk is full. Then the files are deleted, because they may describe an earlier end of the log.
   */
  async #persistIndexes(segment: Segment): Promise<boolean> {
    const { disk } = this.home.env
    try {
      await persistIndexes(disk, this.options.path, segment)
      return true
    } catch (error) {
      if (!isShortage(error)) throw error
      this.home.reportFull(error, 0)
      for (const suffix of [segmentSuffixes.offsetIndex, segmentSuffixes.timeIndex]) {
        const path = `${this.options.path}/${segment.fileName(suffix)}`
        if ((await disk.stat(path)) !== undefined) await disk.unlink(path)
      }
      return false
    }
  }

  /** If the disk is full, the aborted transactions stay in memory. */
  async #persistAborted(segment: Segment): Promise<void> {
    if (typeof segment.aborted !== "object" || segment.aborted.isPersisted) return
    try {
      await persistAborted(this.home.env.disk, this.options.path, segment, segment.aborted)
    } catch (error) {
      if (!isShortage(error)) throw error
      this.home.reportFull(error, 0)
    }
  }

  #jitterMs(): number {
    const { segmentJitterMs } = this.options.config
    return segmentJitterMs > 0 ? this.home.env.random.int(segmentJitterMs + 1) : 0
  }

  /** Offsets have no gaps in a log that was never compacted. */
  get #isGapless(): boolean {
    const { config, firstDirtyOffset = -1 } = this.options
    return !config.cleanupPolicy.compact && firstDirtyOffset < 0
  }

  /** Removes files that are useless by their names alone, and returns the other names. */
  async #tidy(names: readonly string[]): Promise<string[]> {
    const { disk } = this.home.env
    const { path } = this.options
    const bases = new Set(segmentBases(names))
    const isStray = (name: string): boolean =>
      /^\d{20}\.(time)?index$/.test(name) && !bases.has(Number.parseInt(name, 10))
    const isLeftOver = (name: string): boolean =>
      [deletedSuffix, ".tmp", cleanedSuffix].some((end) => name.endsWith(end))
    // An interrupted removal can leave indexes. Without the file `.deleted`, they would look like a lost segment.
    for (const name of names.filter(isStray)) await disk.unlink(`${path}/${name}`)
    if (names.some(isStray)) await disk.syncDirectory(path)
    for (const name of names.filter(isLeftOver))
      await disk.unlink(`${path}/${name}`).catch((error: unknown) => {
        // A temporary file is gone if this start has written its target again since it listed the folder.
        if (!isMissing(error)) throw error
      })
    return names.filter((name) => !isStray(name) && !isLeftOver(name))
  }

  async #readEpochs(): Promise<boolean> {
    const path = `${this.options.path}/${leaderEpochFile}`
    const bytes = await unlessUnreadable(() => readSmallFile(this.home.env.disk, path))
    const entries = bytes && decodeLeaderEpochs(bytes)
    this.#epochs = new LeaderEpochCache(entries)
    return entries !== undefined
  }

  async #startEmptyAt(offset: number): Promise<void> {
    const segment = new Segment(offset, this.home.env.clock.wallMs(), this.#jitterMs()).startEmpty()
    this.#segments.push(segment)
    this.#logEndOffset = offset
    // The first write creates the file. If the log starts later than at 0, this must not depend on a checkpoint alone.
    if (offset === 0) return
    await this.#withFile(segment, async () => {}, true)
    await this.home.env.disk.syncDirectory(this.options.path)
    segment.nameDurable = true
  }

  /**
   * The end of the log was lost (its flush policy did not sync it), and all remaining records are below the log start
   * offset, so they are deleted.
   */
  async #restartAt(offset: number): Promise<void> {
    this.#releaseTail()
    await this.#remove(this.#segments.splice(0))
    this.#epochs.clear()
    await this.#startEmptyAt(offset)
  }

  async #scan(epochsKnown: boolean, logStartOffset: number): Promise<void> {
    const { recoveryPoint } = this.options
    const segments = this.#segments
    const gapless = this.#isGapless
    // Includes the segment that ends at the recovery point. It may have been active when the recovery point was stored,
    // and then its indexes are incomplete. Below the log start, a power cut may have restored only some deleted files.
    const first = Math.max(0, floorSegment(segments, Math.max(recoveryPoint - 1, logStartOffset)))
    // After a kill, the names of segments may not be on the disk. Their indexes must not get there first.
    if (first < segments.length - 1) await this.home.env.disk.syncDirectory(this.options.path)
    if (!epochsKnown) for (const segment of segments.slice(0, first)) await this.#epochsOf(segment)
    let expected = segments[first]!.baseOffset
    for (let slot = first; slot < segments.length; slot++) {
      const segment = segments[slot]!
      if (slot > first && (gapless ? segment.baseOffset !== expected : segment.baseOffset < expected)) {
        this.#mayCutAt(expected, `segment ${segment.baseOffset} follows ${expected}`)
        await this.#remove(segments.splice(slot))
        break
      }
      const isLast = slot === segments.length - 1
      const end = await this.#scanSegment(segment, epochsKnown)
      expected = end.nextOffset
      if (end.isTruncated) {
        await this.#remove(segments.splice(slot + 1))
        break
      }
      if (!isLast) {
        segment.seal()
        segment.indexesDurable = await this.#persistIndexes(segment)
      }
    }
    const active = segments.at(-1)!
    const hasTail = expected > recoveryPoint
    if (hasTail && (await this.#withFile(active, (file) => endsInZeroBlock(file, active.writtenBytes)))) {
      // The zeros are safe, but further records in their block might be lost. So these get a new file.
      await this.#startEmptyAt(expected)
      throw new TailMoved()
    }
    active.sealed = false
    active.indexesDurable = false
    this.#logEndOffset = expected
    // Names of index files, which avoid another scan of a sealed segment.
    const hasNewNames = first < segments.length - 1
    if (hasNewNames || !this.#isOnMedium) await this.home.env.disk.syncDirectory(this.options.path)
  }

  /**
   * Checks whether the log may be truncated at `offset` because of damage: only where no record was reported to be on
   * the disk.
   */
  #mayCutAt(offset: number, problem: string): void {
    const { path, recoveryPoint } = this.options
    if (offset < recoveryPoint)
      throw new Unrecoverable(`damaged at offset ${offset}, below the recovery point ${recoveryPoint}: ${problem}`)
    this.#isCutBelowCommit ||= this.options.hasOtherReplicas === true && offset < this.options.highWatermark
    this.home.env.log.log("warn", "removing an incomplete batch at the end of a log", { path, offset, problem })
  }

  async #scanSegment(segment: Segment, epochsKnown: boolean): Promise<{ nextOffset: number; isTruncated: boolean }> {
    const { recoveryPoint, config, progress } = this.options
    return this.#withFile(segment, async (file) => {
      const bytes = await file.size()
      segment.startEmpty()
      segment.size = 0
      segment.sealed = false
      segment.indexesDurable = false
      this.#storedTimestamp = undefined
      let from = { position: 0, nextOffset: segment.baseOffset }
      if (epochsKnown && recoveryPoint > segment.baseOffset) from = await this.#resumeFromIndex(segment, file, bytes)
      // The file has the epochs below the recovery point. Another one there is damage, which no checksum shows.
      const hasEarlierEpochs = epochsKnown && this.#epochs.latestEpoch >= 0
      let tail: TailStart | undefined
      let { nextOffset } = from
      const reads = new ComparedReads(this.home.env, file, () => tail !== undefined)
      const scan = await scanPastRepairable(
        reads,
        {
          from: from.position,
          end: bytes,
          fromOffset: from.nextOffset,
          gapless: this.#isGapless,
          checkCrc: true,
        },
        this.#repairable,
        (header, at, position, size) => {
          if (this.options.wasClosed === true && position + size === bytes) this.#checkLastBatch(header, at, nextOffset)
          nextOffset = batchLastOffset(header, at) + 1
          if (tail === undefined && batchLastOffset(header, at) >= recoveryPoint)
            tail = { position, offset: batchBaseOffset(header, at) }
          if (tail !== undefined || !hasEarlierEpochs) this.#takeInEpoch(header, at)
          segment.appendBatch(header, at, size, config.indexIntervalBytes)
          if (progress !== undefined) progress.checkedBytes += size
          return true
        },
        (offset) => (this.#passedOffset ??= offset),
      )
      segment.writtenBytes = scan.position
      if (scan.problem !== undefined) {
        this.#mayCutAt(scan.nextOffset, scan.problem)
        await file.truncate(scan.position)
      }
      await this.#settle(segment, reads, tail, scan)
      return { nextOffset: scan.nextOffset, isTruncated: scan.problem !== undefined }
    })
  }

  /** No checksum covers a base offset, and in a compacted log a larger one looks like a gap. */
  #checkLastBatch(header: Buffer, at: number, expected: number): void {
    const shift = batchBaseOffset(header, at) - expected
    if (shift > 0 && batchLastOffset(header, at) + 1 - shift === this.options.recoveryPoint)
      this.#mayCutAt(expected, `base offset ${expected + shift} where ${expected} was expected`)
  }

  /**
   * Records above the recovery point may be only in the page cache, and so may a truncation that was interrupted at its
   * end. They count as flushed from now on, or from the next sync on. For a file without changes this sync costs almost
   * nothing.
   */
  async #settle(segment: Segment, reads: ComparedReads, tail: TailStart | undefined, scan: ScanResult): Promise<void> {
    const { recoveryPoint } = this.options
    const { env, files } = this.home
    const { file } = reads
    const wasCut = scan.problem !== undefined
    if (tail !== undefined || wasCut) this.#isAsSynced = false
    else if (this.#isOnMedium || scan.nextOffset < recoveryPoint) return
    if (!(await syncEarlierWrites(env, file))) await file.sync()
    if (tail === undefined) return
    const durable = await reads.durableUpTo(tail.position, scan.position)
    if (durable === scan.position) return
    if (durable !== undefined && !this.moved.has(segment.baseOffset))
      await this.#moveTail(segment, file, tail, durable, scan)
    // Either it is unknown what the disk has, or the new file lacks data too, and then its report is useless.
    await writeAgain(file, tail.position, scan.position)
    this.#tail.push({ segment, pooled: files.acquireOpen(segment)! })
    this.#tailOffset = Math.min(this.#tailOffset, tail.offset)
  }

  /**
   * Moves the batches that are not completely on the disk to a new segment in a new file. None of them was acknowledged
   * as flushed. If the process crashes before the old file is truncated, both files have them, and the next start
   * repeats this.
   */
  async #moveTail(segment: Segment, file: File, tail: TailStart, durable: number, end: ScanResult): Promise<never> {
    const { env } = this.home
    const { path } = this.options
    const whole = await scanBatches(
      file,
      { from: tail.position, end: end.position, fromOffset: tail.offset },
      (_bytes, _at, position, size) => position + size <= durable,
    )
    env.log.log("warn", "the page cache has records that the disk does not have: they are written to a new file", {
      path,
      offset: whole.nextOffset,
    })
    const base = whole.position === 0 ? segment.baseOffset : whole.nextOffset
    this.moved.add(base)
    const name = `${path}/${segmentName(base)}${segmentSuffixes.log}`
    await copyToNewFile(env.disk, file, whole.position, end.position, name)
    if (whole.position > 0) {
      await file.truncate(whole.position)
      await file.sync()
    }
    throw new TailMoved()
  }

  /** Uses the index file below the recovery point, where it was synced. Returns where the scan may begin. */
  async #resumeFromIndex(segment: Segment, file: File, bytes: number): Promise<Boundary> {
    const { home } = this
    const { path, recoveryPoint, config } = this.options
    const { baseOffset } = segment
    const isLong = segment === this.#segments.at(-1) && mayHaveLongIndex(home, bytes, config.indexIntervalBytes)
    const read: typeof readIndexEnd = isLong ? readIndexEnd : readIndex
    const pathOf = (suffix: string): string => `${path}/${segment.fileName(suffix)}`
    const parseOffsets = (entries: Buffer) => OffsetIndex.parsePrefix(baseOffset, entries, bytes)
    const parseTimes = (entries: Buffer) => TimeIndex.parsePrefix(baseOffset, entries, Number.POSITIVE_INFINITY)
    const offsetIndex = await read(home, pathOf(segmentSuffixes.offsetIndex), parseOffsets, recoveryPoint)
    const timeIndex = await read(home, pathOf(segmentSuffixes.timeIndex), parseTimes, recoveryPoint)
    if (offsetIndex === undefined || timeIndex === undefined) return { position: 0, nextOffset: baseOffset }
    this.#storedTimestamp = timeIndex.last?.timestamp ?? 0
    const from = await resumeFromIndexes(segment, file, { offsetIndex, timeIndex }, recoveryPoint)
    // A crash can leave further entries, which may not fit the log or each other. The files must be written again
    // before the recovery point passes them. Of a long index, their number is not known.
    const hasMore = isLong
      ? this.options.wasClosed !== true
      : offsetIndex.entries.count > segment.persistedOffsetEntries
    if (hasMore) segment.rewinds++
    return from
  }

  #takeInEpoch(header: Buffer, at: number): void {
    if (batchLeaderEpoch(header, at) > this.#epochs.latestEpoch)
      this.#epochs.assign(batchLeaderEpoch(header, at), batchBaseOffset(header, at))
  }

  async #epochsOf(segment: Segment): Promise<void> {
    await this.#withFile(segment, async (file) => {
      await scanBatches(file, { from: 0, end: await file.size(), fromOffset: segment.baseOffset }, (bytes, at) => {
        this.#takeInEpoch(bytes, at)
        return true
      })
    })
  }

  /** Removes files of segments above a truncation. Their records were never reported to be on the disk. */
  async #remove(segments: readonly Segment[]): Promise<void> {
    if (segments.length > 0) this.#hasRemoved = true
    const { disk } = this.home.env
    for (const segment of segments) this.home.files.retire(segment)
    // An index without its segment would look like a loss.
    for (const suffixes of [[segmentSuffixes.offsetIndex, segmentSuffixes.timeIndex], Object.values(segmentSuffixes)]) {
      for (const name of segments.flatMap((segment) => suffixes.map((suffix) => segment.fileName(suffix)))) {
        const path = `${this.options.path}/${name}`
        if ((await disk.stat(path)) !== undefined) await disk.unlink(path)
      }
      await disk.syncDirectory(this.options.path)
    }
  }

  async #withFile<T>(segment: Segment, use: (file: File) => Promise<T>, create = false): Promise<T> {
    const pooled = await this.home.files.acquire(segment, () =>
      this.home.env.disk.open(`${this.options.path}/${segment.fileName(segmentSuffixes.log)}`, { create }),
    )
    try {
      const file = new SegmentFile(pooled.file, segment.checks, (error, isNew) => {
        if (isNew) this.home.unreadableBlocks.add(error)
      })
      return await use(file)
    } finally {
      pooled.release()
    }
  }
}
