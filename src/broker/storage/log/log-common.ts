/** The state that the parts of one log share: its offsets and segments, and the queue of its background work. */
import { invariant } from "../../../core/base/assert.js"
import { topicPartitionName, type Uuid } from "../../../core/base/ids.js"
import type { LogConfig } from "../../../core/config/log-config.js"
import { DiskError, type File } from "../../../core/env/env.js"
import { pause } from "../../../core/env/waiting.js"
import { SegmentFile } from "../damage/segment-file.js"
import { compactionSettings } from "../deletion/cleanup-gate.js"
import type { RetentionLimits } from "../deletion/retention.js"
import type { Journal } from "../journal/journal.js"
import type { LeaderEpochCache } from "./leader-epoch-cache.js"
import { type LogHome, type LogListener, type LogState, silentListener, type SyncedLog } from "./log-contract.js"
import { LogOffsets } from "./log-offsets.js"
import type { ProducerState } from "../producers/producer-state.js"
import { Segment, segmentSuffixes } from "../segment/segment.js"
import { handleRetryMs, isShortage } from "../files/resource-errors.js"

export class LogCommon extends LogOffsets {
  readonly topic: string
  readonly partition: number
  /** The zero UUID: the folder does not have it. */
  topicId: Uuid
  readonly epochs: LeaderEpochCache
  readonly producers: ProducerState
  listener: LogListener = silentListener
  /** Set by `LogDamage`. */
  foundUnreadable: (segment: Segment, position: number) => void = nothing

  readonly journal: Journal | undefined
  path!: string
  /** The last part of `path`. */
  folder!: string
  #config!: LogConfig
  /**
   * Ordered by base offset. The last one is active. Empty only while a full truncation removes the files, which appends
   * and tasks of `serially` never see.
   */
  segments: Segment[]
  offlineReason: string | undefined
  closing = false
  /** Monotonic time. */
  readonly openedMs: number
  /** Above zero while appends must wait or be refused. */
  appendsHeld = 0
  #isAsClosed: boolean
  /** The last piece of background work. Only one runs at a time. */
  #work: Promise<void> = Promise.resolve()

  /** The part of this log that the syncs of its directory use. */
  #synced: SyncedLog | undefined

  constructor(
    readonly home: LogHome,
    state: LogState,
  ) {
    super(state)
    this.openedMs = home.env.clock.monotonicMs()
    this.topic = state.topic
    this.partition = state.partition
    this.topicId = state.topicId
    this.epochs = state.epochs
    this.producers = state.producers
    this.journal = state.journal
    this.#isAsClosed = state.isAsClosed === true
    this.setPath(state.path)
    this.config = state.config
    this.segments = state.segments
    invariant(state.segments.length > 0, "a log always has an active segment")
    this.checkEnd()
  }

  /** Checks that the last segment and the last epoch fit the offsets. To be called after the log's end has moved. */
  checkEnd(): void {
    const { active, epochs, logEndOffset } = this
    this.assert(active.size === 0 || active.baseOffset <= logEndOffset, "a segment with records must begin in the log")
    this.assert(epochs.latestStartOffset <= logEndOffset, "a leader epoch must not outlive its records")
  }

  protected override describe(): string {
    // The constructor of the offsets checks them before the other fields exist.
    return this.topic === undefined ? super.describe() : `${this.name}: ${super.describe()}`
  }

  get name(): string {
    return topicPartitionName(this.topic, this.partition)
  }

  setPath(path: string): void {
    this.path = path
    this.folder = folderOf(path)
  }

  get active(): Segment {
    return this.segments[this.segments.length - 1]!
  }

  get config(): LogConfig {
    return this.#config
  }

  set config(config: LogConfig) {
    this.#config = config
    if (config.cleanupPolicy.compact) this.mayBeCompacted()
  }

  /** See `LogFacts`. */
  get hasPresentConfig(): boolean {
    return this.home.gate?.isOpenFor(this) ?? true
  }

  /** See `LogFacts`. */
  get retention(): RetentionLimits {
    const { config, home } = this
    const confirmed = (name: string, limit: number): number =>
      limit < 0 || home.gate?.confirms(this, name) === false ? -1 : limit
    return {
      retentionMs: confirmed("retention.ms", config.retentionMs),
      retentionBytes: confirmed("retention.bytes", config.retentionBytes),
    }
  }

  /** Whether the settings that decide about compaction are the present ones. */
  get mayCompact(): boolean {
    return this.hasPresentConfig && this.home.gate?.confirms(this, ...compactionSettings) !== false
  }

  /** Retention and compaction leave the records from here on. */
  get keptFrom(): number {
    return this.home.holds?.keptFrom(this) ?? Number.POSITIVE_INFINITY
  }

  get gapless(): boolean {
    return this.firstDirtyOffset < 0
  }

  /** Where the scan after a crash may start. Records and indexes below it are on the disk. */
  get recoveryPoint(): number {
    const unfinished = this.segments.find((segment) => segment.sealed && !segment.indexesDurable)
    return unfinished ? Math.min(this.syncedOffset, unfinished.baseOffset) : this.syncedOffset
  }

  /** The folder has on the disk all that a clean stop writes, so the next one has nothing to do. */
  get isAsClosed(): boolean {
    return this.#isAsClosed && !this.epochs.dirty
  }

  /** To be called before a change of the records, the files, the indexes or the producers. */
  changed(): void {
    this.#isAsClosed = false
  }

  advanced(): void {
    this.listener.onAdvance()
  }

  isSyncedBy(synced: SyncedLog): void {
    this.#synced = synced
  }

  wantsSync(): void {
    this.home.wantsSync(this.#synced!)
  }

  /** Resolves when no sync of this log is in progress. None will follow. */
  syncsNoMore(): Promise<void> {
    return this.home.syncsNoMore(this.#synced!)
  }

  newSegment(baseOffset: number, nowMs: number): Segment {
    const jitterMs = this.config.segmentJitterMs > 0 ? this.home.env.random.int(this.config.segmentJitterMs + 1) : 0
    return new Segment(baseOffset, nowMs, jitterMs).startEmpty()
  }

  open(segment: Segment, create = false): Promise<File> {
    return this.home.env.disk.open(`${this.path}/${segment.fileName(segmentSuffixes.log)}`, { create })
  }

  /** The open file of a segment, for reads. Each block that the disk cannot read becomes known as damage. */
  fileOf(segment: Segment, file: File): SegmentFile {
    return new SegmentFile(file, segment.checks, (error, isNew) => {
      if (isNew) this.home.unreadableBlocks.add(error)
      this.listener.onUnreadable?.(error)
      this.foundUnreadable(segment, error.position)
    })
  }

  async withFile<T>(segment: Segment, use: (file: SegmentFile) => Promise<T>): Promise<T> {
    const mayBeMissing = segment === this.active || segment.writtenBytes < segment.size
    const pooled = await this.home.files.acquire(segment, () => this.open(segment, mayBeMissing))
    try {
      return await use(this.fileOf(segment, pooled.file))
    } finally {
      pooled.release()
    }
  }

  /** Runs background work after all earlier work. */
  serially<T>(task: () => Promise<T>): Promise<T> {
    const run = this.#work.then(task)
    this.#work = run.then(nothing, nothing)
    return run
  }

  /**
   * Like `serially`, for work that no caller waits for. A full disk is reported, and any other error fails the
   * directory.
   */
  background(task: () => Promise<void>): void {
    this.serially(async () => {
      if (this.offlineReason !== undefined) return
      await task()
    }).catch((error: unknown) => this.workFailed(error))
  }

  workFailed(error: unknown): void {
    if (this.offlineReason !== undefined) return
    if (isShortage(error)) this.home.reportFull(error, 0)
    else this.home.fail(error)
  }

  /**
   * Repeats a step until there are space and descriptors for it. For work that cannot be left half done. If the log is
   * closed meanwhile, the directory fails, so that the next start recovers it.
   */
  async untilDone<T>(step: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await step()
      } catch (error) {
        if (!isShortage(error)) throw error
        if (this.closing) this.home.fail(error)
        if (this.closing || this.offlineReason !== undefined) throw error
        this.home.reportFull(error, 0)
        await pause(this.home.env.timers, handleRetryMs)
      }
    }
  }
}

export const folderOf = (path: string): string => path.slice(path.lastIndexOf("/") + 1)

export const nothing = () => {}

export const isMissing = (error: unknown): boolean => error instanceof DiskError && error.code === "ENOENT"
