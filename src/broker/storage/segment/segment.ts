/**
 * One segment of a log: its sizes, indexes and largest timestamp, and the decision when to start the next one.
 *
 * `size` includes bytes that are not written yet, and `writtenBytes` does not.
 */
import { invariant } from "../../../core/base/assert.js"
import { batchBytes, batchLastOffset, batchMaxTimestamp } from "../../../core/protocol/batch-header.js"
import type { LogConfig } from "../../../core/config/log-config.js"
import { SegmentChecks } from "../damage/segment-checks.js"
import { OffsetIndex } from "./offset-index.js"
import { TimeIndex } from "./time-index.js"
import { type AbortedTransaction, TransactionIndex } from "../producers/transaction-index.js"

/** Offsets in the indexes are relative, in signed 32 bits. */
export const relativeOffsetMax = 0x7fffffff

export const segmentName = (offset: number): string => String(offset).padStart(20, "0")

export const segmentSuffixes = {
  log: ".log",
  offsetIndex: ".index",
  timeIndex: ".timeindex",
  transactionIndex: ".txnindex",
  /** An empty file of Ottla's own. With it, a missing index of aborted transactions is built again. */
  transactionMark: ".txnmark",
  snapshot: ".snapshot",
} as const
export const deletedSuffix = ".deleted"
/** Suffixes of a compacted segment that has not replaced the original ones yet. */
export const cleanedSuffix = ".cleaned"
export const swapSuffix = ".swap"

/** The state before an append, which is needed to undo it. */
export interface SegmentMark {
  readonly size: number
  readonly offsetIndexEntries: number
  readonly timeIndexEntries: number
  readonly bytesSinceIndexEntry: number
  readonly maxTimestamp: number
  readonly maxTimestampOffset: number
  readonly rollTimestamp: number
  readonly abortedEntries: number
}

export interface Indexes {
  readonly offsetIndex: OffsetIndex
  readonly timeIndex: TimeIndex
}

export class Segment {
  /** Appended bytes. -1: the file of a sealed segment has not been read yet. */
  size = 0
  /** Bytes of complete batches in the file. */
  writtenBytes = 0
  /** The name of the file is on the disk. */
  nameDurable = false
  /** See `SegmentSeals.synced`. */
  wasSynced = false
  /** No more appends: the next segment exists. */
  sealed = false
  /** The indexes, and the snapshot at the segment's end, are on the disk: it is not scanned after a crash. */
  indexesDurable = false
  /** Entries of the offset and time index that are in their files. */
  persistedOffsetEntries = 0
  persistedTimeEntries = 0
  /** Calls of `rewind`, and recoveries. After those that are not persisted, the files may have outdated entries. */
  rewinds = 0
  persistedRewinds = 0
  offsetIndex: OffsetIndex | undefined
  timeIndex: TimeIndex | undefined
  /** Aborted transactions that ended in this segment. Undefined: there are none. "in file": they are not in memory. */
  aborted: TransactionIndex | "in file" | undefined
  bytesSinceIndexEntry = 0
  /** Largest timestamp. -1: there is none, or it is unknown; see `timestampKnown`. */
  maxTimestamp = -1
  maxTimestampOffset = -1
  timestampKnown = false
  /** Largest timestamp of the first batch, from which the segment's age is counted. -1: there is no batch. */
  rollTimestamp = -1
  /** Monotonic time of this process's last write to the segment. -1: there was none. */
  writtenMs = -1
  /** The last round of the journal with an entry for this segment. -1: there was none. */
  lastRound = -1
  /** Suffix of its file names while it waits to be deleted, or to replace others. */
  nameSuffix = ""
  readonly checks = new SegmentChecks()

  constructor(
    readonly baseOffset: number,
    readonly createdMs: number,
    /** Random time by which the segment is rolled earlier. */
    readonly jitterMs: number,
  ) {}

  fileName(suffix: string): string {
    return `${segmentName(this.baseOffset)}${suffix}${this.nameSuffix}`
  }

  /** The files of the active segment's indexes lack entries, or have outdated ones. */
  get hasUnstoredEntries(): boolean {
    return this.offsetIndex!.entries.count > this.persistedOffsetEntries || this.rewinds > this.persistedRewinds
  }

  get hasUnstoredAborts(): boolean {
    return typeof this.aborted === "object" && !this.aborted.isPersisted
  }

  /** Makes it an empty segment that accepts appends. */
  startEmpty(): this {
    this.offsetIndex = new OffsetIndex(this.baseOffset)
    this.timeIndex = new TimeIndex(this.baseOffset)
    this.timestampKnown = true
    return this
  }

  /**
   * Whether the next append of `bytes` up to `lastOffset` belongs into a new segment, as in Kafka's
   * LogSegment.shouldRoll.
   */
  shouldRoll(config: LogConfig, bytes: number, lastOffset: number, maxTimestamp: number, nowMs: number): boolean {
    const { offsetIndex, timeIndex } = this
    invariant(offsetIndex && timeIndex, "an active segment must have its indexes in memory")
    if (lastOffset - this.baseOffset > relativeOffsetMax) return true
    if (this.size === 0) return false
    return (
      this.size > config.segmentBytes - bytes ||
      this.ageMs(maxTimestamp, nowMs) > segmentMsMax(config) - this.jitterMs ||
      offsetIndex.isFull(config.segmentIndexBytes) ||
      timeIndex.isFull(config.segmentIndexBytes)
    )
  }

  /** Age by the timestamps of the records, or by the wall clock if they have none. */
  ageMs(maxTimestamp: number, nowMs: number): number {
    return this.rollTimestamp >= 0 && maxTimestamp >= 0 ? maxTimestamp - this.rollTimestamp : nowMs - this.createdMs
  }

  /**
   * Adds the batches of `bytes`, which start at position `size`. Index entries are written as in Kafka's
   * LogSegment.append.
   */
  append(bytes: Buffer, indexIntervalBytes: number): void {
    for (let at = 0; at < bytes.length; at += batchBytes(bytes, at))
      this.appendBatch(bytes, at, batchBytes(bytes, at), indexIntervalBytes)
  }

  /** Adds one batch of `size` bytes whose header is at `at`. Also used to rebuild the indexes from a scan. */
  appendBatch(bytes: Buffer, at: number, size: number, indexIntervalBytes: number): void {
    const { offsetIndex, timeIndex } = this
    invariant(offsetIndex && timeIndex, "an active segment must have its indexes in memory")
    const lastOffset = batchLastOffset(bytes, at)
    const timestamp = batchMaxTimestamp(bytes, at)
    this.noteTimestamp(timestamp, lastOffset)
    if (this.rollTimestamp < 0) this.rollTimestamp = timestamp
    if (this.bytesSinceIndexEntry > indexIntervalBytes) {
      offsetIndex.append(lastOffset, this.size)
      timeIndex.maybeAppend(this.maxTimestamp, this.maxTimestampOffset)
      this.bytesSinceIndexEntry = 0
    }
    this.size += size
    this.bytesSinceIndexEntry += size
  }

  /** The segment has a batch with this largest timestamp. */
  noteTimestamp(timestamp: number, lastOffset: number): void {
    if (timestamp <= this.maxTimestamp) return
    this.maxTimestamp = timestamp
    this.maxTimestampOffset = lastOffset
  }

  /** The transaction was aborted by a marker in this segment. */
  addAborted(transaction: AbortedTransaction): void {
    invariant(this.aborted !== "in file", "an active segment must have its indexes in memory")
    this.aborted ??= TransactionIndex.empty()
    this.aborted.append(transaction)
  }

  /** The last entry of a sealed segment's time index has its largest timestamp. */
  seal(): void {
    this.sealed = true
    if (this.maxTimestamp > 0) this.timeIndex?.maybeAppend(this.maxTimestamp, this.maxTimestampOffset)
  }

  mark(): SegmentMark {
    return {
      size: this.size,
      offsetIndexEntries: this.offsetIndex!.entries.count,
      timeIndexEntries: this.timeIndex!.entries.count,
      bytesSinceIndexEntry: this.bytesSinceIndexEntry,
      maxTimestamp: this.maxTimestamp,
      maxTimestampOffset: this.maxTimestampOffset,
      rollTimestamp: this.rollTimestamp,
      abortedEntries: typeof this.aborted === "object" ? this.aborted.entries : 0,
    }
  }

  /** Restores an earlier `mark`. The segment is active again. */
  rewind(mark: SegmentMark): void {
    this.size = mark.size
    this.sealed = false
    this.rewinds++
    this.offsetIndex!.entries.truncateTo(mark.offsetIndexEntries)
    this.timeIndex!.entries.truncateTo(mark.timeIndexEntries)
    this.persistedOffsetEntries = Math.min(this.persistedOffsetEntries, mark.offsetIndexEntries)
    this.persistedTimeEntries = Math.min(this.persistedTimeEntries, mark.timeIndexEntries)
    this.bytesSinceIndexEntry = mark.bytesSinceIndexEntry
    this.maxTimestamp = mark.maxTimestamp
    this.maxTimestampOffset = mark.maxTimestampOffset
    this.rollTimestamp = mark.rollTimestamp
    if (typeof this.aborted === "object") this.aborted.truncateToEntries(mark.abortedEntries)
  }
}

/** Records of the active segment are not compacted, so a compacted topic starts a new one within its maximum lag. */
function segmentMsMax({ segmentMs, cleanupPolicy, maxCompactionLagMs }: LogConfig): number {
  return cleanupPolicy.compact ? Math.min(segmentMs, Math.max(0, maxCompactionLagMs)) : segmentMs
}

/** Index in `segments` (ordered by base offset) of the segment that contains `offset`. -1: all start above it. */
export function floorSegment(segments: readonly Segment[], offset: number): number {
  let low = 0
  let high = segments.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (segments[middle]!.baseOffset <= offset) low = middle + 1
    else high = middle
  }
  return low - 1
}
