/**
 * Compacts one log: reads the keys of its dirty part, and then writes its segments again without the records that have
 * a newer one with the same key.
 *
 * Appends and reads continue meanwhile. Only the replacement of finished segments waits for other background work of
 * the log. After an interruption each segment is either as it was or compacted, and the next run begins at the same
 * first dirty offset.
 */
import { BufferLease } from "../../../core/base/buffer-pool.js"
import type { LogConfig } from "../../../core/config/log-config.js"
import type { Env } from "../../../core/env/env.js"
import {
  batchBaseOffset,
  batchLastOffset,
  batchProducerId,
  isControlBatch,
  isTransactionalBatch,
} from "../../../core/protocol/batch-header.js"
import { type LogCommon, nothing } from "../log/log-common.js"
import type { LogMemory } from "../log/log-memory.js"
import type { Segment } from "../segment/segment.js"
import type { SegmentDeletion } from "../deletion/segment-deletion.js"
import type { SegmentIndexes } from "../segment/segment-indexes.js"
import type { AbortedTransaction } from "../producers/transaction-index.js"
import { BatchCleaner, type LastBatch, markerType } from "./batch-cleaner.js"
import { BatchReader } from "./batch-reader.js"
import { type CleaningPlan, firstDirtyOffsetOf, fitsBehind, planCleaning } from "./cleanable.js"
import { ByteThrottle } from "./byte-throttle.js"
import { CommitSeries } from "./commit-series.js"
import { KeyMap } from "./key-map.js"
import { keysOf } from "./keys-of-batch.js"
import { MalformedAsSent } from "./payload-records.js"
import { CleanedSegment, CleaningStopped, removeCleanedFiles, replaceSegments } from "./segment-replacement.js"
import { TransactionWalk } from "./transaction-walk.js"

/**
 * A file is synced after this number of bytes. One sync of a whole segment would delay the syncs of other logs by
 * seconds.
 */
export const syncedBytesMax = 512 * 1024

export interface CleaningSettings {
  /** `log.cleaner.dedupe.buffer.size` */
  readonly keyBytesMax: number
  /** `log.cleaner.io.buffer.load.factor` */
  readonly keyLoadFactor: number
  /** `log.cleaner.io.buffer.size` */
  readonly chunkBytes: number
  /** `log.cleaner.io.max.bytes.per.second` */
  readonly bytesPerSecond: number
}

export interface CleaningResult {
  readonly firstDirtyOffset: number
  /** Everything below is compacted now. */
  readonly endOffset: number
  readonly bytesRead: number
  /** Size of the compacted segments before and after the run. */
  readonly bytesBefore: number
  readonly bytesAfter: number
  readonly keys: number
  /** Tombstones or markers were kept because a replica may lack them. */
  readonly isHeldBack: boolean
  readonly tookMs: number
}

export interface CompactedParts {
  readonly common: LogCommon
  readonly indexes: SegmentIndexes
  readonly memory: LogMemory
  readonly deletion: SegmentDeletion
  /** Resolves when all earlier appends are on the disk, or cannot be. */
  readonly flush: () => Promise<boolean>
  /** Records from here on may still be removed or aborted. */
  readonly stableOffset: () => number
  /** The aborted transactions with records in `[from, to)`. */
  readonly abortedTransactions: (from: number, to: number) => Aborted | Promise<Aborted>
}

type Aborted = readonly AbortedTransaction[]

export class LogCompaction {
  /** No plan goes beyond it, because a backup reads the log. */
  endOffsetMax = Number.POSITIVE_INFINITY
  /** The last run kept tombstones or markers because a replica may lack them. */
  isHeldBack = false
  #areGapsStored = false
  #isStopped = false
  /** Number of truncations before the last plan. After another one, the plan is useless. */
  #truncations = 0
  /** The settings of the last plan. */
  #config: LogConfig
  #running: Promise<unknown> = Promise.resolve()

  constructor(private readonly parts: CompactedParts) {
    this.#config = parts.common.config
  }

  /** The log is being closed or deleted. */
  get isStopped(): boolean {
    return this.#isStopped
  }

  /** Returns what the next run would do. Rejects with DiskError if a segment cannot be read. */
  plan(nowMs: number): Promise<CleaningPlan> {
    return this.#tracked(this.#plan(nowMs))
  }

  async #plan(nowMs: number): Promise<CleaningPlan> {
    const { common, deletion } = this.parts
    this.#truncations = common.truncations
    // A start may open the log before it knows the topic's policy, and would take a gap for an incomplete write.
    if (!this.#areGapsStored && common.firstDirtyOffset === 0 && common.segments.length > 1) {
      await common.home.checkpoint()
      this.#areGapsStored = true
    }
    await deletion.sizeBytes()
    const { config, logStartOffset, logEndOffset } = common
    this.#config = config
    const firstDirtyOffset = firstDirtyOffsetOf(common.firstDirtyOffset, logStartOffset, logEndOffset)
    const segments = [...common.segments]
    for (const segment of segments.slice(0, -1)) await this.#knowTimestamps(segment)
    // The indexes and the producer snapshot of a full segment are written soon after it.
    const unfinished = segments.find((segment) => !segment.indexesDurable) ?? segments.at(-1)!
    return planCleaning(
      {
        segments: segments.map(({ baseOffset, size, maxTimestamp, rollTimestamp }) => ({
          baseOffset,
          size: Math.max(0, size),
          maxTimestamp,
          firstTimestamp: rollTimestamp,
        })),
        firstDirtyOffset,
        stableOffset: Math.min(this.parts.stableOffset(), unfinished.baseOffset, common.keptFrom, this.endOffsetMax),
        config,
      },
      nowMs,
    )
  }

  /** Reads the timestamps that the limits of the topic need. */
  async #knowTimestamps(segment: Segment): Promise<void> {
    const { common, indexes } = this.parts
    const { minCompactionLagMs, maxCompactionLagMs } = common.config
    if (segment.size === 0) return
    if (minCompactionLagMs > 0) await indexes.loadTimestamp(segment)
    if (maxCompactionLagMs < Number.MAX_SAFE_INTEGER && segment.rollTimestamp < 0)
      await common.withFile(segment, (file) => indexes.readRollTimestamp(segment, file))
  }

  /**
   * Carries out the last plan, as far as the keys fit into memory.
   *
   * Errors: `CleaningStopped` if the log was closed or truncated, if its settings keep more or may be outdated, or if
   * a replica or a queue needs what the run would remove; `UnreadableBatch` and `MalformedError` if records are
   * damaged; `OversizedBatch`; `DiskError`.
   */
  async run(plan: CleaningPlan, settings: CleaningSettings): Promise<CleaningResult> {
    const check = () => this.#check()
    const result = await this.#tracked(new CleaningRun(this.parts, plan, settings, check).run())
    this.isHeldBack = result.isHeldBack
    return result
  }

  /** Errors: CleaningStopped if the run must not continue. */
  #check(): void {
    const { common } = this.parts
    if (this.#isStopped || common.offlineReason !== undefined) throw new CleaningStopped("the log is being closed")
    if (common.truncations !== this.#truncations) throw new CleaningStopped("the log was truncated")
    if (keepsMore(common.config, this.#config)) throw new CleaningStopped("the settings have changed")
  }

  #tracked<T>(work: Promise<T>): Promise<T> {
    this.#running = work.then(nothing, nothing)
    return work
  }

  /** Resolves when no run of this log accesses the disk. None will start. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await this.#running
  }
}

const keepsMore = (now: LogConfig, before: LogConfig): boolean =>
  !now.cleanupPolicy.compact ||
  now.minCompactionLagMs > before.minCompactionLagMs ||
  now.deleteRetentionMs > before.deleteRetentionMs

class CleaningRun {
  readonly #env: Env
  readonly #throttle: ByteThrottle
  readonly #commits: CommitSeries | undefined
  #bytesRead = 0
  #isHeldBack = false
  #hasMalformed = false

  constructor(
    readonly parts: CompactedParts,
    readonly plan: CleaningPlan,
    readonly settings: CleaningSettings,
    /** Throws `CleaningStopped` if the run must not continue. */
    readonly check: () => void,
  ) {
    this.#env = parts.common.home.env
    this.#throttle = new ByteThrottle(this.#env, () => settings.bytesPerSecond)
    // The search for series also reads the clean segments, so a log without transactions is spared it.
    const hasMarkers = [...parts.common.producers.entries()].some(({ coordinatorEpoch }) => coordinatorEpoch >= 0)
    if (hasMarkers) this.#commits = new CommitSeries()
  }

  async run(): Promise<CleaningResult> {
    const { common, flush } = this.parts
    const { firstDirtyOffset, endOffset } = this.plan
    const beganMs = this.#env.clock.monotonicMs()
    this.check()
    await removeCleanedFiles(common)
    if (common.syncedOffset < endOffset) await flush()
    this.check()
    const keys = new KeyMap(
      firstDirtyOffset,
      {
        bytesMax: this.settings.keyBytesMax,
        loadFactor: this.settings.keyLoadFactor,
        keysMost: endOffset - firstDirtyOffset,
      },
      this.#env.random,
    )
    const mappedEnd = await this.#mapKeys(keys)
    const sources = common.segments.filter(({ baseOffset }) => baseOffset < mappedEnd)
    const bytesBefore = sources.reduce((total, { size }) => total + size, 0)
    const bytesAfter = await this.#clean(sources, keys, mappedEnd)
    this.check()
    common.cleanedTo(mappedEnd)
    return {
      firstDirtyOffset,
      endOffset: mappedEnd,
      bytesRead: this.#bytesRead,
      bytesBefore,
      bytesAfter,
      keys: keys.size,
      isHeldBack: this.#isHeldBack,
      tookMs: this.#env.clock.monotonicMs() - beganMs,
    }
  }

  /** Reads the keys of the dirty part, and all markers of the log. Returns the offset up to which the keys fit. */
  async #mapKeys(keys: KeyMap): Promise<number> {
    const { common } = this.parts
    const { firstDirtyOffset, endOffset } = this.plan
    const transactions = new TransactionWalk(await this.parts.abortedTransactions(firstDirtyOffset, endOffset))
    const { segments } = common
    for (const [index, segment] of segments.entries()) {
      if (segment.baseOffset >= endOffset) break
      if (segments[index + 1]!.baseOffset <= firstDirtyOffset && this.#commits === undefined) continue
      let mappedEnd = -1
      await this.#readBatches(segment, (chunk, at, end) => {
        const lastOffset = batchLastOffset(chunk, at)
        if (isControlBatch(chunk, at)) {
          const marker = chunk.subarray(at, end)
          const type = markerType(marker)
          transactions.passMarker(batchProducerId(marker), type, lastOffset)
          this.#commits?.noteMarker(marker, type)
          return true
        }
        if (transactions.passRecords(batchProducerId(chunk, at), isTransactionalBatch(chunk, at), lastOffset))
          return true
        if (lastOffset < firstDirtyOffset) return true
        mappedEnd = this.#addKeys(chunk.subarray(at, end), keys)
        return mappedEnd < 0
      })
      if (mappedEnd >= 0) return mappedEnd
    }
    return endOffset
  }

  /** Like `keysOf`. A batch that was sent malformed has no keys, and the first one of a run is reported. */
  #addKeys(batch: Buffer, keys: KeyMap): number {
    try {
      return keysOf(batch, 0, batch.length, this.plan.firstDirtyOffset, keys)
    } catch (error) {
      if (!(error instanceof MalformedAsSent)) throw error
      if (this.#hasMalformed) return -1
      this.#hasMalformed = true
      this.#env.log.log("warn", "compaction keeps a batch whose producer has sent invalid records", {
        log: this.parts.common.folder,
        firstOffset: batchBaseOffset(batch),
        lastOffset: batchLastOffset(batch),
        reason: error.message,
      })
      return -1
    }
  }

  /** Calls `visit` with each batch of the segment, until it returns false. */
  async #readBatches(
    segment: Segment,
    visit: (chunk: Buffer, at: number, end: number, isLast: boolean) => boolean,
    chunkRead: () => Promise<void> = async () => {},
  ): Promise<void> {
    const { common } = this.parts
    const memory = new BufferLease(this.#env.buffers)
    await common.withFile(segment, async (file) => {
      const endOffset = common.segments.find(({ baseOffset }) => baseOffset > segment.baseOffset)?.baseOffset
      const range = { from: 0, end: segment.writtenBytes, fromOffset: segment.baseOffset, endOffset }
      const reader = new BatchReader(file, range, this.settings.chunkBytes, memory)
      for (;;) {
        this.check()
        const chunk = await reader.chunk()
        if (chunk === undefined) return
        // A truncation may have shortened the file.
        this.check()
        const from = reader.position
        for (let at = 0; at < chunk.length;) {
          if (this.#env.longWork.mustPause()) await this.#env.longWork.pause()
          const end = reader.next(chunk, at)
          if (end < 0) break
          if (!visit(chunk, at, end, reader.position === reader.end)) return
          at = end
        }
        this.#bytesRead += reader.position - from
        await chunkRead()
        await this.#throttle.spend(reader.position - from, this.check)
      }
    })
    memory.release()
  }

  /** Writes the segments again, and returns their new size. Small neighbours become one segment. */
  async #clean(sources: readonly Segment[], keys: KeyMap, mappedEnd: number): Promise<number> {
    const { common } = this.parts
    const { config } = common
    // The log start offset may not be on the disk yet, so aborted records below it may be readable after a crash.
    const transactions = new TransactionWalk(
      await this.parts.abortedTransactions(common.segments[0]?.baseOffset ?? 0, this.plan.endOffset),
    )
    let bytesAfter = 0
    for (let next = 0; next < sources.length;) {
      const batches = new BatchCleaner(
        {
          keys,
          mappedEnd,
          transactions,
          commits: this.#commits,
          lastBatches: this.#lastBatches(),
          nowMs: this.#env.clock.wallMs(),
          deleteRetentionMs: config.deleteRetentionMs,
          replicatedOffset: this.#replicatedOffset,
          epochAt: (offset) => common.epochs.epochAt(offset),
        },
        this.#env.buffers,
      )
      const cleaned = await CleanedSegment.create(common, sources[next]!)
      const group: Segment[] = []
      let isReplaced = false
      try {
        for (let joins = true; joins; next++) {
          const source = sources[next]!
          joins = await this.#cleanSegment(source, sources[next + 1], batches, cleaned)
          group.push(source)
        }
        for (const transaction of transactions.takeKept()) cleaned.segment.addAborted(transaction)
        await cleaned.finish()
        await common.serially(async () => {
          this.check()
          if (!common.mayCompact) throw new CleaningStopped("the settings may be outdated")
          if (common.keptFrom < mappedEnd) throw new CleaningStopped("a queue may need the records")
          if (!group.every((segment) => common.segments.includes(segment)))
            throw new CleaningStopped("retention deleted a segment")
          if (batches.expiredEnd > this.#replicatedOffset)
            throw new CleaningStopped("a replica may need a removed tombstone or marker")
          common.changed()
          await replaceSegments(this.parts, group, cleaned)
          isReplaced = true
          this.parts.indexes.release(cleaned.segment)
        })
      } finally {
        if (!isReplaced && common.offlineReason === undefined) await cleaned.discard()
        else if (!isReplaced) cleaned.close()
      }
      bytesAfter += cleaned.segment.size
      this.#isHeldBack ||= batches.isHeldBack
    }
    return bytesAfter
  }

  get #replicatedOffset(): number {
    return this.parts.common.listener.replicatedOffset ?? 0
  }

  /** Returns whether the next segment is written to the same file. */
  async #cleanSegment(
    source: Segment,
    next: Segment | undefined,
    batches: BatchCleaner,
    cleaned: CleanedSegment,
  ): Promise<boolean> {
    const { common } = this.parts
    const { config } = common
    const { segment } = cleaned
    const joins = (moreBytes: number): boolean => {
      if (next === undefined) return false
      const following = common.segments[common.segments.indexOf(next) + 1]
      const indexBytes = Math.max(segment.offsetIndex!.entries.bytes, segment.timeIndex!.entries.bytes)
      return fitsBehind(
        { baseOffset: segment.baseOffset, size: segment.size + moreBytes, indexBytes },
        { size: next.size, endOffset: following?.baseOffset ?? common.logEndOffset },
        config,
      )
    }
    let result: boolean | undefined
    let pieces: Buffer[] = []
    let unsyncedBytes = 0
    await this.#readBatches(
      source,
      (chunk, at, end, isLast) => {
        if (isLast) result = joins(end - at)
        // The last batch of a file stays, without records if necessary. So the file tells which offsets it replaces.
        const batch = batches.clean(chunk, at, end, result === false)
        if (batch === undefined) return true
        segment.appendBatch(batch, 0, batch.length, config.indexIntervalBytes)
        addPiece(pieces, batch)
        return true
      },
      async () => {
        if (pieces.length === 0) return
        const written = pieces
        pieces = []
        await cleaned.write(written)
        batches.results.release()
        const bytes = written.reduce((total, { length }) => total + length, 0)
        unsyncedBytes += bytes
        if (unsyncedBytes >= syncedBytesMax) {
          await cleaned.file.sync()
          unsyncedBytes = 0
        }
        await this.#throttle.spend(bytes, this.check)
      },
    )
    return result ?? joins(0)
  }

  #lastBatches(): Map<number, LastBatch> {
    const last = new Map<number, LastBatch>()
    for (const { producerId, producerEpoch, batches } of this.parts.common.producers.entries())
      last.set(producerId, { producerEpoch, lastOffset: batches.at(-1)?.lastOffset ?? -1 })
    return last
  }
}

/** Adds a batch to a gathered write. Neighbours in the same memory become one piece. */
function addPiece(pieces: Buffer[], batch: Buffer): void {
  const last = pieces[pieces.length - 1]
  if (last !== undefined && last.buffer === batch.buffer && last.byteOffset + last.length === batch.byteOffset)
    pieces[pieces.length - 1] = Buffer.from(last.buffer, last.byteOffset, last.length + batch.length)
  else pieces.push(batch)
}
