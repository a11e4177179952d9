/**
 * Writes the appends of one log: small ones to the journal and later to their segment, all others directly.
 *
 * There is one write to a segment at a time. Each append is remembered with the state before it until the journal or
 * the file has its bytes, so that it can be undone if the disk is full. The writer also tells which files a sync must
 * include.
 */
import { invariant } from "../../../core/base/assert.js"
import { DiskError } from "../../../core/env/env.js"
import type { PooledFile } from "../files/file-pool.js"
import type { JournaledLog } from "../journal/contract.js"
import { entryOverheadBytes } from "../journal/format.js"
import type { EpochEntry } from "./leader-epoch-cache.js"
import { LogBacklog, type Unwritten } from "./log-backlog.js"
import type { LogCommon } from "./log-common.js"
import type { FlushJob, UnsyncedSegment } from "./log-contract.js"
import type { LogMemory } from "./log-memory.js"
import type { ProducerEntry } from "../producers/producer-state.js"
import type { Segment, SegmentMark } from "../segment/segment.js"
import type { SegmentSeals } from "../segment/segment-seals.js"
import { isShortage } from "../files/resource-errors.js"
import { plainFile } from "../space/repeating-disk.js"

/** Buffers of one gathered write: Linux accepts 1,024 in one call. */
export const writeBuffersMax = 1024
/** Bytes of one gathered write, so that one busy log does not delay syncs for long. */
export const writeBytesMax = 16 * 1024 * 1024
/** The kernel is asked at once to write a backlog of this size. */
const writeBackBytesMin = 128 * 1024

/** An append that neither the journal nor its segment has, with the state that is needed to undo it. */
export interface PendingAppend extends Unwritten {
  readonly usesReserve: boolean
  readonly mark: SegmentMark
  readonly epochsBefore: readonly EpochEntry[] | undefined
  readonly producersBefore: readonly (readonly [producerId: number, entry: ProducerEntry | undefined])[] | undefined
}

export class LogWriter implements JournaledLog {
  readonly #common: LogCommon
  readonly #memory: LogMemory
  readonly #seals: SegmentSeals
  readonly #backlog: LogBacklog
  /** In order, after the backlog. */
  #pending: PendingAppend[] = []
  #pendingBytes = 0
  /** The records below it go to their segments now. Pending ones do not use the journal. */
  #dueOffset = 0
  #journaledOffset = 0
  #isOffered = false
  #isStopped = false
  #writing = false
  #writingSinceMs = 0
  /** Why the last write to a segment was not possible. */
  #shortage: DiskError | undefined
  #writeWaiters: (() => void)[] = []
  #unsyncedBytes = 0
  #directBytes = 0
  /** Segments with bytes that are only in the page cache. */
  #unsynced: UnsyncedSegment[]
  #flushWaiters: { upTo: number; settle: (flushed: boolean) => void }[] = []
  #unflushedSinceMs = -1
  /**
   * The running task of `exclusively`. All records were on the disk before it. The task itself sets the new end of the
   * log.
   */
  #alone: Promise<void> | undefined

  constructor(common: LogCommon, memory: LogMemory, seals: SegmentSeals, unsynced: readonly UnsyncedSegment[] = []) {
    this.#common = common
    this.#unsynced = [...unsynced]
    this.#memory = memory
    this.#backlog = new LogBacklog(memory)
    this.#seals = seals
    common.isSyncedBy(this)
  }

  add(append: PendingAppend): void {
    const { journal, config, home } = this.#common
    this.#common.changed()
    this.#pending.push(append)
    this.#pendingBytes += append.buffer.bytes.length
    this.#memory.add(append.buffer)
    // With a weaker policy no request waits for the disk.
    if (journal === undefined || config.flushPolicy !== "flush" || home.writePath.isDirect(this.#pendingBytes))
      this.#dueOffset = append.buffer.nextOffset
    this.#proceed()
  }

  /** Bytes written since the last sync began. */
  get unsyncedBytes(): number {
    return this.#unsyncedBytes
  }

  get directBytes(): number {
    return this.#directBytes
  }

  /** Accepted bytes that no segment has yet. */
  get unwrittenBytes(): number {
    return this.#backlog.blocks.reduce((sum, { buffer }) => sum + buffer.bytes.length, this.#pendingBytes)
  }

  /** How long the current write has been running. */
  stalledMs(nowMs: number): number {
    return this.#writing ? nowMs - this.#writingSinceMs : 0
  }

  /** Starts what can start: a write to a segment, and an offer to the journal. */
  #proceed(): void {
    const common = this.#common
    if (common.offlineReason !== undefined) return
    const next = this.#backlog.blocks[0] ?? this.#pending[0]
    if (!this.#writing && next !== undefined && next.buffer.baseOffset < this.#dueOffset) {
      this.#writing = true
      this.#writingSinceMs = common.home.env.clock.monotonicMs()
      // The appends of this turn of the event loop share the write. Otherwise all but the first would wait a turn.
      common.home.env.timers.soon(() => this.#write())
    }
    if (this.#isOffered || !this.#waitsForJournal) return
    if (!this.#followsDurable) {
      if (this.#unsynced.length > 0) common.wantsSync()
      return
    }
    this.#isOffered = true
    common.journal!.offer(this)
  }

  get #waitsForJournal(): boolean {
    return this.#pending.length > 0 && this.#pending[0]!.buffer.baseOffset >= this.#dueOffset
  }

  /** Invariant J1. */
  get #followsDurable(): boolean {
    return Math.max(this.#common.flushedOffset, this.#journaledOffset) >= this.#common.writtenOffset
  }

  #writeUpTo(offset: number): void {
    this.#dueOffset = Math.max(this.#dueOffset, offset)
    this.#proceed()
  }

  get folder(): string {
    return this.#common.folder
  }

  get journaledOffset(): number {
    return this.#journaledOffset
  }

  get offeredBytes(): number {
    if (this.#common.offlineReason !== undefined || !this.#waitsForJournal || !this.#followsDurable) return 0
    return this.#pendingBytes + this.#pending.length * entryOverheadBytes(this.folder)
  }

  admitted(isAdmitted: boolean): void {
    this.#isOffered = false
    if (isAdmitted) this.#addToJournal()
    else if (this.#pending.length > 0) this.#writeUpTo(this.#common.logEndOffset)
  }

  #addToJournal(): void {
    const common = this.#common
    const journal = common.journal!
    invariant(this.#followsDurable, "an entry of the journal must follow durable records (J1)")
    const appends = this.#pending
    this.#pending = []
    this.#pendingBytes = 0
    for (const { segment, mark, buffer } of appends) journal.add(this, segment, mark.size, buffer.bytes)
    this.#journaledOffset = common.logEndOffset
    common.wroteTo(common.logEndOffset)
    const addedBytes = this.#backlog.add(appends)
    if (addedBytes > 0) {
      const { blocks, bytes } = this.#backlog
      const last = blocks[blocks.length - 1]!.buffer
      journal.backlogs.grew(this, addedBytes)
      if (this.#seals.isWaiting) this.writeBacklog()
      else if (bytes - last.retainedBytes >= journal.limits.backlogBytesPerLog)
        this.#writeUpTo(blocks[blocks.length - 2]!.buffer.nextOffset)
    }
    this.#wakeWriteWaiters()
    common.advanced()
  }

  journaledTo(offset: number): void {
    if (this.#common.offlineReason !== undefined) return
    this.#common.flushedTo(offset)
    this.#common.advanced()
  }

  writeBacklog(): void {
    this.#writeUpTo(this.#journaledOffset)
  }

  async syncJournaled(offset = this.#journaledOffset): Promise<boolean> {
    const upTo = Math.min(offset, this.#journaledOffset)
    return this.#common.syncedOffset >= upTo || this.syncUpTo(upTo)
  }

  #write(): void {
    if (this.#common.offlineReason !== undefined) {
      this.#writing = false
      this.#dropMemory()
      return
    }
    const isBacklog = this.#backlog.blocks.length > 0
    const queue = isBacklog ? this.#backlog.blocks : this.#pending
    const { segment } = queue[0]!
    const { gapless, config, flushedOffset, segmentOffset } = this.#common
    // If a power cut took the end of the previous segment, a start would take this for a gap of compaction. Any topic
    // can become compacted before that start, but with a weaker policy the wait could be that for a whole segment.
    if (segment.writtenBytes === 0 && (!gapless || config.flushPolicy === "flush") && flushedOffset < segmentOffset) {
      this.#flushWaiters.push({ upTo: segmentOffset, settle: () => this.#write() })
      this.#common.wantsSync()
      return
    }
    if (!isBacklog) segment.writtenMs = this.#writingSinceMs
    this.#memory.showBlock()
    const buffers: Buffer[] = []
    let bytes = 0
    for (const { buffer, segment: own } of queue) {
      if (own !== segment || buffers.length === writeBuffersMax || buffer.baseOffset >= this.#dueOffset) break
      if (bytes > 0 && bytes + buffer.bytes.length > writeBytesMax) break
      buffers.push(buffer.bytes)
      bytes += buffer.bytes.length
    }
    if (isBacklog) this.#backlog.writing(buffers.length)
    // A backlog is acknowledged and cannot be refused any more.
    const usesReserve = isBacklog || this.#pending.every((append) => append.usesReserve)
    const write = (pooled: PooledFile): void => {
      const file = usesReserve ? pooled.file : plainFile(pooled.file)
      file.write(buffers, segment.writtenBytes).then(
        () => this.#written(segment, pooled, buffers.length, bytes, isBacklog),
        (error: unknown) => this.#writeFailed(error, segment, pooled, bytes),
      )
    }
    const open = this.#common.home.files.acquireOpen(segment)
    if (open !== undefined) write(open)
    else
      this.#common.home.files
        .acquireInTurn(segment, () => this.#common.open(segment, true))
        .then(write, (error: unknown) => this.#writeFailed(error, segment, undefined, bytes))
  }

  #written(segment: Segment, pooled: PooledFile, count: number, bytes: number, isBacklog: boolean): void {
    this.#writing = false
    this.#shortage = undefined
    // This is done after the write: a sync that began during the write may not include it, so the file must be in
    // the next sync.
    if (this.#common.offlineReason !== undefined || this.#isUnsynced(segment)) pooled.release()
    else this.#unsynced.push({ segment, pooled })
    if (this.#common.offlineReason !== undefined) {
      this.#dropMemory()
      return
    }
    segment.checks.trust(segment.writtenBytes, segment.writtenBytes + bytes, this.#writingSinceMs)
    segment.writtenBytes += bytes
    this.#unsyncedBytes += bytes
    if (isBacklog && bytes >= writeBackBytesMin) plainFile(pooled.file).beginWriteBack?.()
    if (isBacklog) this.#backlogWritten(count)
    else {
      const done = this.#pending.splice(0, count)
      this.#pendingBytes -= bytes
      this.#directBytes += bytes
      this.#common.wroteSegmentTo(done[count - 1]!.buffer.nextOffset)
      this.#memory.written(done[0]!.buffer.baseOffset, count)
      this.#scheduleSync()
    }
    // A file stays open until it is synced.
    if (pooled.pool.openFiles > pooled.pool.openFilesMax) this.#common.wantsSync()
    this.#seals.startIfWritten()
    this.#proceed()
    this.#wakeWriteWaiters()
    if (!isBacklog) this.#common.advanced()
  }

  #backlogWritten(count: number): void {
    const common = this.#common
    const { backlogs, limits } = common.journal!
    common.wroteSegmentTo(this.#backlog.blocks[count - 1]!.buffer.nextOffset)
    backlogs.shrank(this.#backlog.written(count))
    if (this.#unsyncedBytes >= limits.unsyncedBytesPerLog) common.wantsSync()
  }

  #isUnsynced(segment: Segment): boolean {
    return this.#unsynced.some((each) => each.segment === segment)
  }

  #scheduleSync(): void {
    const { flushPolicy, flushMessages, flushMs } = this.#common.config
    if (flushPolicy === "flush" || this.#common.writtenOffset - this.#common.flushedOffset >= flushMessages) {
      this.#common.wantsSync()
      return
    }
    if (this.#unflushedSinceMs >= 0 || flushMs > 2 ** 31) return
    const { clock, timers } = this.#common.home.env
    this.#unflushedSinceMs = clock.monotonicMs()
    timers.after(flushMs, () => {
      this.#unflushedSinceMs = -1
      if (this.#common.writtenOffset > this.#common.flushedOffset) this.#common.wantsSync()
    })
  }

  #writeFailed(error: unknown, segment: Segment, pooled: PooledFile | undefined, bytes: number): void {
    if (this.#common.offlineReason === undefined && isShortage(error)) {
      this.#shortage = error
      this.#dueOffset = 0
      if (this.#backlog.blocks.length > 0) this.#common.journal!.backlogs.grew(this, 0)
      if (this.#pending.length > 0) this.#undoUnwritten()
      this.#common.home.reportFull(error, bytes)
      // The file may contain a part of the failed write. It must be removed before the next write, and durably: a
      // replay would leave it behind the journal's entries.
      const truncated = pooled?.file.truncate(segment.writtenBytes).then(() => pooled.file.sync()) ?? Promise.resolve()
      truncated.then(
        () => {
          pooled?.release()
          this.#writing = false
          if (this.#common.offlineReason !== undefined) this.#dropMemory()
          this.#proceed()
          this.#wakeWriteWaiters()
        },
        (failure: unknown) => this.#giveUp(failure, pooled),
      )
      return
    }
    this.#giveUp(error, pooled)
  }

  #giveUp(error: unknown, pooled: PooledFile | undefined): void {
    pooled?.release()
    this.#writing = false
    if (this.#common.offlineReason === undefined) this.#common.home.fail(error)
    else this.#dropMemory()
  }

  /** The log is offline, and no write needs the buffers any more. */
  #dropMemory(): void {
    this.#pending = []
    this.#common.journal?.backlogs.shrank(this.#backlog.clear())
    this.#memory.dropFrom(-1)
    this.#wakeWriteWaiters()
  }

  /** Undoes all pending appends, newest first, and informs those who wait for them. */
  #undoUnwritten(): void {
    const first = this.#pending[0]!.segment
    for (const append of this.#pending.reverse()) {
      for (const [producerId, entry] of [...(append.producersBefore ?? [])].reverse())
        this.#common.producers.restore(producerId, entry)
      if (append.epochsBefore) this.#common.epochs.restore(append.epochsBefore)
      append.segment.rewind(append.mark)
      this.#memory.takeBack(append.buffer)
    }
    const undone = this.#pending
    this.#pending = []
    this.#pendingBytes = 0
    this.#common.segments = this.#common.segments.slice(0, this.#common.segments.indexOf(first) + 1)
    this.#seals.dropReopened()
    this.#common.undoUnwritten()
    // A deletion of unwritten records has moved the start of their epoch beyond the new end.
    this.#common.epochs.truncateFromEnd(this.#common.logEndOffset + 1)
    this.#common.checkEnd()
    for (const { buffer } of undone) buffer.letGo()
    this.#common.listener.onAppendsLost(this.#common.logEndOffset)
  }

  #wakeWriteWaiters(): void {
    const waiters = this.#writeWaiters
    if (waiters.length === 0) return
    this.#writeWaiters = []
    for (const wake of waiters) wake()
  }

  #nextChange(): Promise<void> {
    return new Promise((resolve) => this.#writeWaiters.push(resolve))
  }

  /** Resolves when `writtenOffset` has passed all earlier appends, they were undone, or the log is offline. */
  async written(): Promise<void> {
    const common = this.#common
    const upTo = common.logEndOffset
    while (this.#pending.length > 0 && common.writtenOffset < upTo && common.offlineReason === undefined)
      await this.#nextChange()
  }

  /** Resolves when no write is in progress. */
  async idle(): Promise<void> {
    while (this.#writing) await this.#nextChange()
  }

  /** Resolves when the records below `upTo` are in their segments, or this is not possible now. */
  async #inSegments(upTo: number): Promise<void> {
    const common = this.#common
    this.#writeUpTo(upTo)
    while (this.#writing && common.segmentOffset < upTo && common.offlineReason === undefined) await this.#nextChange()
  }

  /** Writes all earlier appends to their segments. Resolves with the error if a full disk leaves a backlog. */
  async writeAll(): Promise<DiskError | undefined> {
    await this.#inSegments(this.#common.logEndOffset)
    return this.#backlog.blocks.length > 0 ? this.#shortage : undefined
  }

  /** See `Log.flush`. */
  async flush(): Promise<boolean> {
    while (this.#alone !== undefined) await this.#alone
    return this.syncUpTo(this.#common.logEndOffset)
  }

  /** Like `flush`, for the records below `upTo`. Not during a task of `exclusively`. */
  async syncUpTo(upTo: number): Promise<boolean> {
    await this.#inSegments(upTo)
    const target = Math.min(upTo, this.#common.segmentOffset)
    if (this.#isStopped) return false
    if (this.#common.syncedOffset < target) {
      const flushed = await new Promise<boolean>((settle) => {
        this.#flushWaiters.push({ upTo: target, settle })
        this.#common.wantsSync()
      })
      if (!flushed) return false
    }
    return target === upTo
  }

  /** Returns what must be synced before records below `upTo` count as flushed. */
  beginFlush(): FlushJob {
    const segments = this.#unsynced.map(({ segment }) => segment)
    const files = this.#unsynced.map(({ pooled }) => pooled)
    this.#unsynced = []
    this.#unsyncedBytes = 0
    this.#directBytes = 0
    // The next write opens (shares) the file again. The sync has uses of its own.
    const directory = segments.some((segment) => !segment.nameDurable) ? this.#common.path : undefined
    return { log: this, upTo: this.#common.segmentOffset, files, directory, segments }
  }

  /** The sync has ended: everything in the job is on the disk. */
  completeFlush(job: FlushJob): void {
    for (const pooled of job.files) pooled.release()
    for (const segment of job.segments) this.#seals.synced(segment)
    // `stop` has released files that no sync includes.
    if (this.#isStopped || this.#alone !== undefined) return
    this.#common.syncedTo(job.upTo)
    const waiting = this.#flushWaiters
    this.#flushWaiters = []
    for (const waiter of waiting)
      if (waiter.upTo <= this.#common.syncedOffset) waiter.settle(true)
      else this.#flushWaiters.push(waiter)
    this.#proceed()
    this.#common.advanced()
  }

  /**
   * Runs the task alone: all earlier appends are in synced segments, the journal has no entries of the log, and new
   * appends are refused.
   */
  async exclusively(task: () => Promise<void>): Promise<void> {
    this.#common.changed()
    this.#common.appendsHeld++
    try {
      await this.flush()
      await this.#leaveJournal()
      await this.#common.serially(() => this.#runAlone(task))
    } catch (error) {
      this.#common.workFailed(error)
      throw error
    } finally {
      this.#common.appendsHeld--
    }
  }

  /** Invariant J3. */
  async #leaveJournal(): Promise<void> {
    const { journal, syncedOffset, path } = this.#common
    if (this.#journaledOffset === 0) return
    if (syncedOffset < this.#journaledOffset) throw this.#shortage ?? new DiskError("EIO", "sync", path)
    // The name of an offline log may belong to another one by now.
    if (this.#common.offlineReason !== undefined) throw new DiskError("EIO", "change the offline log", path)
    await journal!.cancel(this.folder)
    this.#journaledOffset = 0
  }

  async #runAlone(task: () => Promise<void>): Promise<void> {
    this.#dueOffset = 0
    let isOver = () => {}
    this.#alone = new Promise((resolve) => (isOver = resolve))
    try {
      await task()
    } finally {
      this.#alone = undefined
      isOver()
    }
  }

  /** The log is offline or closed: releases all who wait, and the memory as soon as no write needs it. */
  stop(): void {
    this.#isStopped = true
    for (const waiter of this.#flushWaiters.splice(0)) waiter.settle(false)
    if (!this.#writing) this.#dropMemory()
    this.#wakeWriteWaiters()
    for (const { pooled } of this.#unsynced.splice(0)) pooled.release()
  }

  /** The segment is being removed: it is not synced any more. */
  forget(segment: Segment): void {
    const at = this.#unsynced.findIndex((each) => each.segment === segment)
    if (at >= 0) this.#unsynced.splice(at, 1)[0]!.pooled.release()
  }
}
