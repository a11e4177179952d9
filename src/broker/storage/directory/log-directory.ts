/**
 * One log directory: a folder on one disk, locked by this process, with its logs.
 *
 * It has what the logs of one disk share: journal, syncs, checkpoint files, free space, and its state. If an
 * operation fails in a way that leaves the content of the disk unknown, all logs go offline at once, and nothing is
 * tried again.
 */
import type { Uuid } from "../../../core/base/ids.js"
import { DiskError, type Env } from "../../../core/env/env.js"
import { UnreadableBlocks } from "../damage/segment-file.js"
import {
  cleanerOffsetFile,
  cleanShutdownFile,
  decodeCleanShutdown,
  decodeOffsetCheckpoint,
  encodeCleanShutdown,
  encodeOffsetCheckpoint,
  highWatermarkFile,
  logStartOffsetFile,
  type MetaProperties,
  metaPropertiesFile,
  type OffsetCheckpoint,
  readDurableFile,
  readSmallFile,
  recoveryPointFile,
  replaceFile,
} from "../files/checkpoint-files.js"
import { type DirectoryIdentity, lockDirectory, readIdentity } from "./directory-identity.js"
import type { FilePool } from "../files/file-pool.js"
import type { Latency } from "../../../core/observe/latency.js"
import { FileSystemSync } from "./file-system-sync.js"
import { ignoresCase } from "../../../core/env/letter-case.js"
import { type DiskBudgets, diskBudgets } from "./disk-budgets.js"
import { FolderHolders } from "./folder-holders.js"
import { Flusher } from "./flusher.js"
import { SharedSyncs } from "./shared-syncs.js"
import { WritePath } from "./write-path.js"
import type { HotCache } from "../log/hot-cache.js"
import type { IndexCache } from "../segment/index-cache.js"
import { type JournalHome, journalLimits, smallJournalLimits } from "../journal/contract.js"
import { Journal } from "../journal/journal.js"
import { replayJournal } from "../journal/replay.js"
import { folderOf } from "../log/log-common.js"
import type { Log, LogHome, SyncedLog } from "../log/log.js"
import {
  decodeLifeRecord,
  emptyLifeRecord,
  encodeLifeRecord,
  type LifeRecord,
  lifeRecordFile,
  withLost,
} from "../recovery/life-record.js"
import { LogFolders } from "./log-folders.js"
import { isFailedSync, isShortage, whenHandlesAllow } from "../files/resource-errors.js"
import { DiskSpace } from "../space/disk-space.js"
import { Removals, smallRemovalLimits } from "../space/removals.js"
import { ranks } from "../space/rules.js"

/** Logs that are closed together, and share their syncs. */
const logsClosedAtOnceMax = 1024

export interface SharedByDirectories {
  readonly files: FilePool
  readonly hotCache: HotCache
  readonly indexCache: IndexCache
  readonly holds?: LogHome["holds"]
  readonly gate?: LogHome["gate"]
  /** `ottla.log.dir.reserve.bytes` */
  readonly reserveBytes?: number | undefined
  /** The number of log directories in this process. */
  readonly directories?: number
  readonly backlogBytes?: number | undefined
  /** See `BudgetSizes`. */
  readonly brokersPerDisk?: number | undefined
}

export class LogDirectory implements LogHome, JournalHome {
  readonly unreadableBlocks = new UnreadableBlocks((error) => this.fail(error))
  readonly files: FilePool
  readonly hotCache: HotCache
  readonly indexCache: IndexCache
  readonly holds?: LogHome["holds"]
  readonly gate?: LogHome["gate"]
  /** It has no files before its first append. */
  readonly journal: Journal | undefined
  /** The directory is closed, and the next start must replay its journal. */
  hasLeftJournal = false
  readonly logs = new Set<Log>()
  onFailed: (directory: LogDirectory, reason: string) => void = () => {}
  /** Called about once a second while the disk is full. */
  whileFull: () => void = () => {}
  readonly removals: Removals
  readonly writePath: WritePath
  readonly budgets: DiskBudgets

  readonly #flusher: Flusher
  readonly #folders: LogFolders
  #failureReason: string | undefined
  #closed = false
  /** The next run of `checkpoint`, shared by all callers until it begins. */
  #nextCheckpoint: Promise<void> | undefined
  #lastCheckpoint: Promise<void> = Promise.resolve()
  #nextHighWatermarks: Promise<void> | undefined
  #lastHighWatermarks: Promise<void> = Promise.resolve()
  #lifeRecord: LifeRecord
  #writtenLifeRecord: LifeRecord
  #lifeRecordWritten: Promise<void> = Promise.resolve()
  /** Content of the last written files. Unchanged content is not written again. */
  readonly #writtenFiles = new Map<string, string>()

  private constructor(
    readonly env: Env,
    readonly path: string,
    readonly space: DiskSpace,
    shared: SharedByDirectories,
    readonly properties: MetaProperties,
    readonly lock: { release(): Promise<void> },
    readonly fileSystem: FileSystemSync,
    /** Broker epoch of the last process if it stopped cleanly. */
    readonly cleanShutdownEpoch: number | undefined,
    readonly recoveryPoints: ReadonlyMap<string, OffsetCheckpoint>,
    readonly logStartOffsets: ReadonlyMap<string, OffsetCheckpoint>,
    readonly highWatermarks: ReadonlyMap<string, OffsetCheckpoint>,
    readonly firstDirtyOffsets: ReadonlyMap<string, OffsetCheckpoint>,
    lifeRecord: LifeRecord,
    readonly holders: FolderHolders,
  ) {
    this.#lifeRecord = lifeRecord
    this.#writtenLifeRecord = lifeRecord
    this.files = shared.files
    this.hotCache = shared.hotCache
    this.indexCache = shared.indexCache
    this.holds = shared.holds
    this.gate = shared.gate
    const { backlogBytes = journalLimits.backlogBytes } = shared
    const { journal, removal, busyBytes } = (this.budgets = diskBudgets(shared.brokersPerDisk ?? 1))
    this.writePath = new WritePath(env.clock, busyBytes)
    this.#flusher = new Flusher(env, fileSystem, (error) => this.fail(error), this.writePath)
    const limits = env.buggify?.("small journal", 0.8) ? smallJournalLimits : { ...journal, backlogBytes }
    this.journal = env.disk.isInMemory ? undefined : new Journal(this, limits)
    this.#folders = new LogFolders(env, path, fileSystem, (error) => this.fail(error))
    this.removals = new Removals(this, env.buggify?.("small removal steps", 0.8) ? smallRemovalLimits : removal)
    space.watch({
      unwrittenBytes: () => [...this.logs].reduce((sum, log) => sum + log.unwrittenBytes, 0),
      whileFull: () => {
        this.journal?.diskIsFull()
        this.removals.hurry()
        this.whileFull()
      },
    })
  }

  /**
   * Locks the folder and reads its identity, which is written first if it is new.
   *
   * Errors: DirectoryError (it belongs to another cluster or node, or its properties are damaged), DiskError
   * (EWOULDBLOCK: another process has the lock).
   */
  static async open(
    plain: Env,
    path: string,
    shared: SharedByDirectories,
    identity: DirectoryIdentity,
  ): Promise<LogDirectory> {
    const lock = await lockDirectory(plain, path)
    let fileSystem: FileSystemSync | undefined
    try {
      const space = await DiskSpace.open(plain, path, shared.reserveBytes, shared.directories)
      const { env } = space
      fileSystem = await FileSystemSync.open(env, path)
      const properties = await readIdentity(env, path, identity)
      const holders = new FolderHolders(path, await ignoresCase(env.disk, path, metaPropertiesFile))
      const clean = await readSmallFile(env.disk, `${path}/${cleanShutdownFile}`)
      const checkpoints = [recoveryPointFile, logStartOffsetFile, highWatermarkFile, cleanerOffsetFile]
      const [recoveryPoints, logStartOffsets, highWatermarks, firstDirtyOffsets] = await Promise.all(
        checkpoints.map((name) => readCheckpoint(env, path, name)),
      )
      const lives = await readDurableFile(env.disk, path, lifeRecordFile)
      if (clean !== undefined) {
        // The folder is in use from now on: a crash must not look like a clean stop.
        await env.disk.unlink(`${path}/${cleanShutdownFile}`)
        await env.disk.syncDirectory(path)
      }
      return new LogDirectory(
        env,
        path,
        space,
        shared,
        properties,
        lock,
        fileSystem,
        clean && decodeCleanShutdown(clean),
        recoveryPoints!,
        logStartOffsets!,
        highWatermarks!,
        firstDirtyOffsets!,
        lives === undefined ? emptyLifeRecord : decodeLifeRecord(lives),
        holders,
      )
    } catch (error) {
      await fileSystem?.close()
      await lock.release()
      throw error
    }
  }

  get directoryId(): Uuid {
    return this.properties.directoryId
  }

  /** Records of users are refused now. */
  get full(): boolean {
    return !this.space.takes(ranks.producer)
  }

  /** Why no log of this directory is served. Undefined: they are. */
  get failureReason(): string | undefined {
    return this.#failureReason
  }

  /** How long the current write or sync has been running. */
  get stalledMs(): number {
    const nowMs = this.env.clock.monotonicMs()
    let stalledMs = Math.max(this.#flusher.stalledMs(nowMs), this.journal?.stalledMs(nowMs) ?? 0)
    for (const log of this.logs) stalledMs = Math.max(stalledMs, log.writeStalledMs(nowMs))
    return this.#failureReason === undefined ? stalledMs : 0
  }

  /** Median duration of recent syncs. */
  get syncPaceMs(): number {
    return this.#flusher.paceMs(this.env.clock.monotonicMs())
  }

  /** Duration of the syncs. */
  get syncLatency(): Latency {
    return this.#flusher.latency
  }

  /** Whether the last process has closed this log in a clean stop. That stop has passed over offline logs. */
  hasClosed(name: string): boolean {
    return this.cleanShutdownEpoch !== undefined && this.highWatermarks.has(name)
  }

  /** See `replayJournal`. Only while no log with a journal is open. */
  replayJournal(): Promise<void> {
    return replayJournal(this.env, this.path, (lost) =>
      this.changeLifeRecord((record) => (lost === undefined ? { ...record, lostMore: true } : withLost(record, lost))),
    )
  }

  /** See `LogFolders.make`. */
  async makeLogFolder(path: string, topicId: Uuid, neverInSync: boolean): Promise<readonly string[] | undefined> {
    await this.journal?.cancel(folderOf(path))
    return this.holders.takeFor(folderOf(path), () => this.#folders.make(path, topicId, neverInSync))
  }

  /** Renames the folder of a log that writes nothing. Resolves when the new name is on the disk. */
  async renameFolder(path: string, name: string): Promise<void> {
    const former = folderOf(path)
    await this.journal?.cancel(name)
    try {
      await this.env.disk.rename(path, `${this.path}/${name}`)
    } catch (error) {
      // The log will never sync its entries, so no checkpoint of the journal could end.
      await this.journal?.cancel(former)
      throw error
    }
    await this.watched(() => whenHandlesAllow(this.env, () => this.env.disk.syncDirectory(this.path)))
    this.journal?.forget(former)
    if (!isFuturePath(path)) await this.#cancelFormer(former)
    this.holders.release(former)
  }

  /** Without this cancellation, a start would take the folder for one that was moved by hand (J8). */
  async #cancelFormer(former: string): Promise<void> {
    try {
      await this.journal?.cancel(former)
    } catch (error) {
      // A full disk only delays the cancellation, and must not prevent a deletion. But where case is ignored, the name
      // could be used again in another spelling meanwhile, which would not cancel these entries.
      if (!isShortage(error) || this.holders.ignoresCase) throw error
    }
  }

  /** See `LogFolders.settle`. */
  settleFolder(path: string, metadata: Buffer): Promise<void> {
    return this.#folders.settle(path, metadata)
  }

  wantsSync(log: SyncedLog): void {
    this.#flusher.wantsSync(log)
  }

  synced(sinceMs: number): void {
    this.#flusher.took(sinceMs)
  }

  syncsNoMore(log: SyncedLog): Promise<void> {
    return this.#flusher.forget(log)
  }

  reportFull(error: DiskError, wantedBytes: number): void {
    if (this.#failureReason !== undefined) return
    this.space.refused(error, wantedBytes)
    this.journal?.diskIsFull()
  }

  /** Like `fail`, but if the disk is only full, the directory just refuses appends. */
  reportFailure(error: unknown): void {
    if (isShortage(error)) this.reportFull(error, 0)
    else this.fail(error)
  }

  /** Runs an operation whose errors the caller handles. Only a failed sync also fails the directory. */
  async watched<T>(run: () => Promise<T>): Promise<T> {
    try {
      return await run()
    } catch (error) {
      if (isFailedSync(error)) this.fail(error)
      throw error
    }
  }

  fail(error: unknown): void {
    if (this.#failureReason !== undefined || this.#closed) return
    this.#failureReason = `log directory ${this.path} failed: ${error instanceof Error ? error.message : String(error)}`
    this.env.log.log("error", this.#failureReason)
    this.#flusher.stop()
    this.journal?.stop()
    void this.space.close()
    for (const log of this.logs) log.goOffline(this.#failureReason)
    this.onFailed(this, this.#failureReason)
    // Any other error is a bug of this program.
    if (!(error instanceof DiskError)) throw error
  }

  checkpoint(): Promise<void> {
    this.#nextCheckpoint ??= this.#lastCheckpoint
      .catch(() => {})
      .then(() => {
        this.#nextCheckpoint = undefined
        this.#lastCheckpoint = this.#writeCheckpoints()
        return this.#lastCheckpoint
      })
    return this.#nextCheckpoint
  }

  /**
   * The checkpoint files still name deleted logs, because the disk was too full to write them. No new log may get one
   * of these names before they are written.
   */
  hasOldCheckpoints = false

  /** Like `checkpoint`, but on a full disk the checkpoint is only scheduled. */
  async checkpointOrWait(): Promise<void> {
    try {
      await this.checkpoint()
    } catch (error) {
      if (!isShortage(error)) throw error
      this.hasOldCheckpoints = true
      this.reportFull(error, 0)
    }
  }

  /** A new log is not in any checkpoint yet. Until then, a missing folder of this log would not be noticed. */
  hasUnnamedLogs = false

  async #writeCheckpoints(): Promise<void> {
    const hadUnnamedLogs = this.hasUnnamedLogs
    this.hasUnnamedLogs = false
    try {
      // Written first: a start must know which logs may have gaps before it trusts their recovery points.
      await this.#writeCheckpoint(cleanerOffsetFile, ({ firstDirtyOffset, logStartOffset }) =>
        firstDirtyOffset < 0 ? undefined : Math.max(firstDirtyOffset, logStartOffset),
      )
      await this.#writeCheckpoint(recoveryPointFile, (log) => log.checkpointRecoveryPoint)
    } catch (error) {
      this.hasUnnamedLogs ||= hadUnnamedLogs
      throw error
    }
    const starts = [...this.logs].map((log) => ({ log, offset: log.logStartOffset }))
    await this.#writeCheckpoint(logStartOffsetFile, (log) => log.logStartOffset)
    for (const { log, offset } of starts) if (!isFuturePath(log.path)) log.startIsDurable(offset)
    this.hasOldCheckpoints = false
  }

  /** What the directory remembers of the broker's processes. */
  get lifeRecord(): LifeRecord {
    return this.#lifeRecord
  }

  /** The part of it that is on the disk. */
  get writtenLifeRecord(): LifeRecord {
    return this.#writtenLifeRecord
  }

  /**
   * Resolves with true when the changed record is on the disk. False: the disk was full, or the directory has failed.
   */
  changeLifeRecord(change: (record: LifeRecord) => LifeRecord): Promise<boolean> {
    this.#lifeRecord = change(this.#lifeRecord)
    const written = this.#lifeRecordWritten.then(() => this.#writeLifeRecord())
    this.#lifeRecordWritten = written.then(() => {})
    return written
  }

  async #writeLifeRecord(): Promise<boolean> {
    const record = this.#lifeRecord
    if (this.#failureReason !== undefined) return false
    if (record === this.#writtenLifeRecord) return true
    try {
      await replaceFile(this.env.disk, this.path, lifeRecordFile, encodeLifeRecord(record))
    } catch (error) {
      this.reportFailure(error)
      return false
    }
    this.#writtenLifeRecord = record
    return true
  }

  /**
   * High watermarks are hints for the next start, and are written more often than the other checkpoints. One run at a
   * time, because all write the same files.
   */
  checkpointHighWatermarks(): Promise<void> {
    this.#nextHighWatermarks ??= this.#lastHighWatermarks
      .catch(() => {})
      .then(() => {
        this.#nextHighWatermarks = undefined
        this.#lastHighWatermarks = this.#writeCheckpoint(highWatermarkFile, (log) => log.highWatermark)
        return this.#lastHighWatermarks
      })
    return this.#nextHighWatermarks
  }

  /** `offset` undefined: the log has no entry in this file. */
  async #writeCheckpoint(name: string, offset: (log: Log) => number | undefined): Promise<void> {
    if (this.#failureReason !== undefined) return
    // An offline log keeps the entries that were written before. It has no high watermark: see `hasClosed`.
    const before = {
      [recoveryPointFile]: this.recoveryPoints,
      [logStartOffsetFile]: this.logStartOffsets,
      [cleanerOffsetFile]: this.firstDirtyOffsets,
    }[name]
    const entries = [...this.logs].flatMap((log) => {
      const known = log.offlineReason === undefined ? offset(log) : before?.get(log.name)?.offset
      return known === undefined || isFuturePath(log.path)
        ? []
        : [{ topic: log.topic, partition: log.partition, offset: known }]
    })
    const content = encodeOffsetCheckpoint(entries)
    const text = content.toString("latin1")
    if (this.#writtenFiles.get(name) === text) return
    await replaceFile(this.env.disk, this.path, name, content)
    this.#writtenFiles.set(name, text)
  }

  /** Stores how far each log is synced, so that little must be scanned after a crash. */
  async checkpointLogs(): Promise<void> {
    for (const log of this.logs) await log.prepareCheckpoint()
    await this.checkpoint()
  }

  /** False: closing at least one log failed, or the journal is not empty. */
  async #closeLogs(): Promise<boolean> {
    let allClosed = true
    const logs = [...this.logs]
    while (logs.length > 0) {
      const group = logs.splice(0, logsClosedAtOnceMax)
      await Promise.all(group.map((log) => log.beginClose()))
      const syncs = new SharedSyncs(this.env, this.fileSystem, group.filter((log) => log.isChanged).length)
      const results = await Promise.all(
        group.map(async (log) => (await log.close(syncs)) || log.offlineReason !== undefined),
      )
      if (results.includes(false)) allClosed = false
    }
    try {
      if ((await this.journal?.close()) !== false) return allClosed
    } catch (error) {
      this.reportFailure(error)
    }
    this.hasLeftJournal = true
    const problem = "the stop is not clean: some records are only in the files *.journal, which the next start needs"
    this.env.log.log("error", problem, { path: this.path })
    return false
  }

  /** Unlocks the folder without changes: the checkpoints of logs that were never opened stay. */
  async release(): Promise<void> {
    await this.#closeLogs()
    await this.#unlock()
  }

  async #unlock(): Promise<void> {
    this.#closed = true
    this.#flusher.stop()
    await this.removals.close()
    await this.space.close()
    await this.fileSystem.close()
    await this.lock.release()
  }

  /** Closes all logs and, if everything is on the disk, marks the folder as cleanly closed. */
  async close(brokerEpoch: number): Promise<void> {
    const wasOnline = this.#failureReason === undefined
    const allClosed = await this.#closeLogs()
    if (wasOnline && allClosed && this.#failureReason === undefined) {
      try {
        // A start on a full disk may have left an empty journal.
        await this.replayJournal()
        await this.checkpoint()
        await this.checkpointHighWatermarks()
        await replaceFile(this.env.disk, this.path, cleanShutdownFile, encodeCleanShutdown(brokerEpoch))
      } catch (error) {
        this.env.log.log("error", "the log directory could not be closed cleanly", {
          path: this.path,
          error: String(error),
        })
      }
    }
    await this.#unlock()
  }
}

export const isFuturePath = (path: string): boolean => path.endsWith("-future")

async function readCheckpoint(env: Env, path: string, name: string): Promise<Map<string, OffsetCheckpoint>> {
  const bytes = await readSmallFile(env.disk, `${path}/${name}`)
  if (bytes === undefined) return new Map()
  const entries = decodeOffsetCheckpoint(bytes)
  // Without recovery points, the logs are scanned from the start, and no record is lost. The same holds for the other
  // checkpoints.
  if (entries === undefined) env.log.log("warn", "a checkpoint file is damaged and ignored", { path, name })
  return entries ?? new Map()
}
