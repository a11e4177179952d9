/**
 * All logs of a broker, in all its log directories.
 *
 * Creates, moves and deletes logs, and runs recurring work: retention, checkpoints, expiry of producers. A log is
 * deleted only on request, never because of the state of its folder.
 */
import { invariant } from "../../core/base/assert.js"
import { topicPartitionName, type Uuid, zeroUuid } from "../../core/base/ids.js"
import type { LogConfig } from "../../core/config/log-config.js"
import { DiskError, type Env } from "../../core/env/env.js"
import { HeldFileError } from "../../core/env/windows/held-files.js"
import { type CleanerSettings, defaultCleanerSettings, LogCleaner } from "./compaction/log-cleaner.js"
import {
  encodePartitionMetadata,
  neverInSyncFile,
  partitionMetadataFile,
  replaceFile,
} from "./files/checkpoint-files.js"
import { CleanupGate, fixedSettings, type MetadataKnowledge } from "./deletion/cleanup-gate.js"
import { checkDeletion, type Reason, reasons } from "./deletion/deletion-reasons.js"
import { clusterOfDirectories, copiedDirectory } from "./directory/directory-identity.js"
import { FilePool } from "./files/file-pool.js"
import { HotCache } from "./log/hot-cache.js"
import { IndexCache, indexPageEntries } from "./segment/index-cache.js"
import { replayFolder } from "./journal/replay.js"
import { folderOf } from "./log/log-common.js"
import { LogHolds } from "./log/log-holds.js"
import type { Log } from "./log/log.js"
import { folderName } from "./directory/folder-names.js"
import { LogDirectory } from "./directory/log-directory.js"
import { type KnownTopic, LogLoading, takeOverStart } from "./recovery/log-loading.js"
import { LogTable } from "./log-table.js"
import { incompleteFile } from "./recovery/missing-files.js"
import { openLog } from "./recovery/open-log.js"
import { RecurringWork } from "./recurring-work.js"
import { EarlyCleanup } from "./space/early-cleanup.js"
import { roomiest } from "./space/roomiest.js"
import { clockWindowMs, openTrustedClock, saveTrustedClock, TrustedClock } from "./deletion/trusted-clock.js"

/** A file is closed when nothing has used it for this time, or at most twice as long. */
const unusedFileMs = 60_000

export interface LogManagerOptions {
  /** Paths of the log directories, at least one. */
  readonly directories: readonly string[]
  /**
   * The directory of the metadata log. If it is not in `directories`, it has no other log. Default: the first of
   * `directories`.
   */
  readonly metadataDirectory?: string
  readonly nodeId: number
  /** The cluster id for directories that belong to no cluster yet. Undefined: a new one. */
  readonly newClusterId?: Uuid
  readonly configOf: (topic: string) => LogConfig
  /** Default: `fixedSettings`. */
  readonly knowledge?: MetadataKnowledge
  readonly queuesOf?: (topic: string) => readonly string[] | undefined
  /** See `LogLoadingOptions`. */
  readonly topicNameOf?: (topicId: Uuid) => string | undefined
  readonly topicOf?: (name: string) => KnownTopic | undefined
  /** Topics whose logs another module opens, such as the metadata log. */
  readonly foreignTopics?: ReadonlySet<string>
  /** `ottla.log.dir.reserve.bytes` */
  readonly reserveBytes?: number
  readonly hotCacheBytes?: number
  readonly indexCacheBytes?: number
  readonly backlogBytes?: number
  /** See `BudgetSizes`. Default: 1. */
  readonly brokersPerDisk?: number
  /** Default: a pool of `openFilesMax`. */
  readonly files?: FilePool
  readonly openFilesMax?: number
  /** `num.recovery.threads.per.data.dir` */
  readonly recoveriesPerDirectory?: () => number
  /** `log.retention.check.interval.ms` */
  readonly retentionCheckIntervalMs?: number
  /** `log.flush.offset.checkpoint.interval.ms`. Infinity: no regular checkpoints. */
  readonly checkpointIntervalMs?: number
  /** `replica.high.watermark.checkpoint.interval.ms`. 0 or less: no regular checkpoints. */
  readonly highWatermarkCheckpointIntervalMs?: number
  /** `producer.id.expiration.ms` and `producer.id.expiration.check.interval.ms` */
  readonly producerIdExpirationMs?: () => number
  readonly producerIdExpirationCheckIntervalMs?: number
  /** The settings `log.cleaner.*`, which can change. */
  readonly cleanerSettings?: () => CleanerSettings
  /** The paths of `directories` that get no new logs (`cordoned.log.dirs`). */
  readonly cordoned?: () => readonly string[]
  /** A directory failed. Its logs are offline already. */
  readonly onDirectoryFailed?: (directory: LogDirectory, reason: string) => void
}

export const logManagerDefaults = {
  hotCacheBytes: 128 * 1024 * 1024,
  indexCacheBytes: 32 * 1024 * 1024,
  openFilesMax: 4096,
  retentionCheckIntervalMs: 300_000,
  checkpointIntervalMs: 60_000,
  highWatermarkCheckpointIntervalMs: 5_000,
  producerIdExpirationMs: (): number => 86_400_000,
  producerIdExpirationCheckIntervalMs: 600_000,
  cleanerSettings: () => defaultCleanerSettings,
} as const

/** `log.cleaner.backoff.ms` may be 0. */
const cleanerPauseMsMin = 100
/** Files for Kafka have small numbers, because there each recovery needs a thread. */
const recoveriesPerDirectoryMin = 8
/** Logs that do not exist yet and have a preferred directory. The oldest wish is forgotten first. */
const preferencesMax = 100_000

export interface CreateLogOptions {
  readonly topicId: Uuid
  readonly config: LogConfig
  /** The directory for the log. Default: the preferred one, or the open directory with the fewest logs. */
  readonly directoryId?: Uuid
  /** A move will fill the log, so the default is among the directories with the most room. */
  readonly needsRoom?: boolean
  /** See `neverInSyncFile`. */
  readonly neverInSync?: boolean
}

export class LogManager {
  readonly #table = new LogTable()
  readonly #work: RecurringWork
  /** Number of logs that are being created in each directory. */
  readonly #making = new Map<LogDirectory, number>()
  readonly #preferred = new Map<string, LogDirectory>()
  #loaded = false
  #trustedClock: TrustedClock
  readonly cleaner: LogCleaner

  private constructor(
    readonly env: Env,
    readonly directories: readonly LogDirectory[],
    /** The directory of the metadata log, which may be outside of `directories`. */
    readonly metadataDirectory: LogDirectory,
    readonly options: LogManagerOptions & typeof logManagerDefaults,
    readonly gate: CleanupGate,
  ) {
    this.#work = new RecurringWork(env)
    this.#trustedClock = new TrustedClock(env.clock)
    this.cleaner = new LogCleaner(env, {
      logs: () => this.logs(),
      settings: options.cleanerSettings,
      isClosed: () => this.#work.isClosed,
      checkpoint: async (log) => {
        const directory = this.#table.homeOf(log)
        if (directory !== undefined) await this.#guard(directory, () => directory.checkpoint())
      },
      fail: (log, error) => this.#table.homeOf(log)?.fail(error),
    })
  }

  /** Opens the directories and every log in them. Rejects if no directory can be used. */
  static async open(env: Env, given: LogManagerOptions): Promise<LogManager> {
    const manager = await LogManager.openDirectories(env, given)
    await manager.loadLogs()
    return manager
  }

  /**
   * Opens the directories only. `loadLogs` follows when `configOf` knows the topics, which are in the metadata log.
   * Rejects like `LogDirectory.open`, and if one directory is a copy of another.
   */
  static async openDirectories(env: Env, given: LogManagerOptions): Promise<LogManager> {
    invariant(given.directories.length > 0, "a broker needs at least one log directory")
    const options = { ...logManagerDefaults, ...given } as LogManagerOptions & typeof logManagerDefaults
    const shared = {
      reserveBytes: options.reserveBytes,
      directories: options.directories.length * (options.brokersPerDisk ?? 1),
      brokersPerDisk: options.brokersPerDisk,
      files: options.files ?? new FilePool(options.openFilesMax),
      backlogBytes: options.backlogBytes,
      hotCache: new HotCache(options.hotCacheBytes, env.buffers),
      indexCache: new IndexCache(
        options.indexCacheBytes,
        env.buggify?.("tiny index pages", 0.7) ? 2 : indexPageEntries,
      ),
      holds: new LogHolds(options.queuesOf),
      gate: new CleanupGate(env, options.knowledge ?? fixedSettings),
    }
    const { nodeId, newClusterId, metadataDirectory: home = options.directories[0]! } = options
    const paths = options.directories.includes(home) ? options.directories : [...options.directories, home]
    const opened = new Map<string, LogDirectory>()
    try {
      const clusterId = (await clusterOfDirectories(env, paths)) ?? newClusterId ?? env.random.uuid()
      for (const path of paths) {
        const directory = await LogDirectory.open(env, path, shared, { nodeId, clusterId })
        directory.onFailed = (failed, reason) => options.onDirectoryFailed?.(failed, reason)
        const twin = [...opened.values()].find(({ directoryId }) => directoryId === directory.directoryId)
        opened.set(path, directory)
        if (twin !== undefined) throw copiedDirectory(twin.path, path)
      }
    } catch (error) {
      for (const directory of opened.values()) await directory.release()
      throw error
    }
    const directories = options.directories.map((path) => opened.get(path)!)
    return new LogManager(env, directories, opened.get(home)!, options, shared.gate)
  }

  /** Opens every log of the directories, several at a time, and starts the recurring work. */
  async loadLogs(): Promise<void> {
    const { options } = this
    this.#trustedClock = await openTrustedClock(
      this.env,
      this.directories.map(({ path }) => path),
    )
    const loading = new LogLoading({
      env: this.env,
      table: this.#table,
      configOf: options.configOf,
      topicOf: options.topicOf,
      topicNameOf: options.topicNameOf,
      foreignTopics: options.foreignTopics,
      recoveriesPerDirectory: Math.max(recoveriesPerDirectoryMin, options.recoveriesPerDirectory?.() ?? 0),
      removeFolder: (directory, name) => directory.removals.removeFolder(`${directory.path}/${name}`, 0),
      setAside: (log, directory, reason) => this.#setAside(log, directory, reason),
    })
    // The next process must not derive the time from files that this process writes while the wall clock is wrong.
    await Promise.all([this.#saveClock(), loading.load(this.directories)])
    this.#loaded = true
    for (const directory of this.directories) {
      const cleanup = new EarlyCleanup(this.env.clock, this.#work, directory.logs, () => this.deleteOldSegments())
      directory.whileFull = () => cleanup.start()
    }
    this.#work.every(unusedFileMs, async () => this.metadataDirectory.files.closeUnused())
    this.#cleanUpEvery(options.retentionCheckIntervalMs, () => this.deleteOldSegments())
    this.#cleanUpEvery(
      () => Math.max(cleanerPauseMsMin, options.cleanerSettings().backoffMs),
      () => this.cleaner.run(),
    )
    this.#work.every(clockWindowMs, () => this.#saveClock())
    if (Number.isFinite(options.checkpointIntervalMs))
      this.#work.every(options.checkpointIntervalMs, () => this.checkpoint())
    const savesHighWatermarks = options.highWatermarkCheckpointIntervalMs > 0
    this.#work.every(
      (savesHighWatermarks ? options : logManagerDefaults).highWatermarkCheckpointIntervalMs,
      async () => {
        await this.#nameNewLogs()
        if (savesHighWatermarks) await this.checkpointHighWatermarks()
      },
    )
    this.#cleanUpEvery(options.producerIdExpirationCheckIntervalMs, async () => this.expireProducers())
  }

  #cleanUpEvery(intervalMs: number | (() => number), task: () => Promise<unknown>): void {
    this.#work.every(intervalMs, this.gate.guard(this.#work, task))
  }

  get clusterId(): Uuid {
    return this.metadataDirectory.properties.clusterId
  }

  /** Includes the directory of the metadata log. */
  get allDirectories(): ReadonlySet<LogDirectory> {
    return new Set([...this.directories, this.metadataDirectory])
  }

  /** The broker epoch of the last stop if it was clean in all directories, else -1 (KIP-966). */
  get previousBrokerEpoch(): number {
    const epochs = new Set(this.directories.map(({ cleanShutdownEpoch }) => cleanShutdownEpoch ?? -1))
    return epochs.size === 1 ? [...epochs][0]! : -1
  }

  /** After `close`: a directory has records that only its journal has. */
  get hasLeftJournal(): boolean {
    return this.directories.some(({ hasLeftJournal }) => hasLeftJournal)
  }

  cordonedDirectories(): LogDirectory[] {
    const paths = this.options.cordoned?.() ?? []
    return this.directories.filter(({ path }) => paths.includes(path))
  }

  failedDirectoryIds(): Uuid[] {
    return this.directories
      .filter(({ failureReason }) => failureReason !== undefined)
      .map(({ directoryId }) => directoryId)
  }

  /**
   * How long the current write or sync has been running, and the median duration of a sync, in the slowest directory.
   */
  diskPace(): { readonly stalledMs: number; readonly syncMs: number } {
    return {
      stalledMs: Math.max(...this.directories.map(({ stalledMs }) => stalledMs)),
      syncMs: Math.max(...this.directories.map(({ syncPaceMs }) => syncPaceMs)),
    }
  }

  get(topic: string, partition: number): Log | undefined {
    return this.#table.get(topicPartitionName(topic, partition), "log")
  }

  getFuture(topic: string, partition: number): Log | undefined {
    return this.#table.get(topicPartitionName(topic, partition), "future")
  }

  logs(): IterableIterator<Log> {
    return this.#table.logs()
  }

  futureLogs(): IterableIterator<Log> {
    return this.#table.futures()
  }

  /** Logs that have the same name as the log of another topic; see `claim`. */
  namesakes(): Log[] {
    return this.#table.namesakes()
  }

  /** All logs with this name, of any topic: the log, a future log, and namesakes. */
  copies(topic: string, partition: number): Log[] {
    return this.#table.copies(topic, partition)
  }

  /**
   * The log of this topic, which is served from now on. If there is none, a log without a topic id is used. Undefined:
   * there is neither. Other logs with this name are set aside, unless their directory has failed, because their records
   * must never appear in this topic. Rejects with `DiskError`.
   */
  async claim(topic: string, partition: number, topicId: Uuid): Promise<Log | undefined> {
    const future = this.getFuture(topic, partition)
    const copies = this.copies(topic, partition).filter((log) => log !== future)
    const wanted = copies.find((log) => log.topicId === topicId) ?? copies.find((log) => log.topicId === zeroUuid)
    for (const log of copies) {
      if (log === wanted) continue
      if (this.directoryOf(log).failureReason === undefined) await this.setAside(log)
      else this.#table.become(log, "namesake")
    }
    if (wanted !== undefined && this.#table.isNamesake(wanted)) this.#table.become(wanted, "log")
    return wanted
  }

  directoryOf(log: Log): LogDirectory {
    return this.#table.directoryOf(log)
  }

  directory(directoryId: Uuid): LogDirectory | undefined {
    return this.directories.find((directory) => directory.directoryId === directoryId)
  }

  async #setAside(log: Log, directory: LogDirectory, reason: string): Promise<void> {
    await log.abandon(reason)
    const name = folderName(log.topic, log.partition, "stray", this.env.random.bytes(16))
    this.env.log.log(
      "warn",
      "a log is no longer used, and its folder is renamed: delete it when you do not need its records",
      { path: log.path, name },
    )
    // Cancelled first: a stray folder may be old, so a start cannot tell from it why the folder of a log is missing.
    await directory.journal?.cancel(folderOf(log.path))
    await directory.renameFolder(log.path, name)
  }

  /** Chooses the directory of a log that is created later, so that a reassignment copies it only once. */
  preferDirectory(topic: string, partition: number, directory: LogDirectory): void {
    this.#preferred.set(topicPartitionName(topic, partition), directory)
    if (this.#preferred.size > preferencesMax) this.#preferred.delete(this.#preferred.keys().next().value!)
  }

  /**
   * Creates an empty log. Resolves when its folder and topic id are on the disk; the first append creates its first
   * file. The caller has checked that there is no such log. Rejects with `DiskError` (disk full), and if no directory
   * is online.
   */
  async create(
    topic: string,
    partition: number,
    options: CreateLogOptions,
    kind: "log" | "future" = "log",
  ): Promise<Log> {
    const online = this.directories.filter((directory) => directory.failureReason === undefined)
    const cordoned = this.cordonedDirectories()
    const open = online.filter((directory) => !cordoned.includes(directory))
    // A replica that is assigned to this broker needs a log, also if all directories are cordoned.
    const candidates = open.length > 0 ? open : online
    const roomy = options.needsRoom && candidates.length > 1 ? await roomiest(this.env, candidates) : candidates
    // A directory has failed during the measurement.
    if (
      online.some(({ failureReason }) => failureReason !== undefined) &&
      this.failedDirectoryIds().length < this.directories.length
    )
      return this.create(topic, partition, options, kind)
    // Includes the logs that are being created, which may be thousands.
    const size = (directory: LogDirectory) => directory.logs.size + (this.#making.get(directory) ?? 0)
    const preferred = this.#preferred.get(topicPartitionName(topic, partition))
    this.#preferred.delete(topicPartitionName(topic, partition))
    const directory =
      online.find((candidate) => candidate.directoryId === options.directoryId) ??
      candidates.find((candidate) => candidate === preferred) ??
      roomy.reduce<LogDirectory | undefined>(
        (best, candidate) => (best === undefined || size(candidate) < size(best) ? candidate : best),
        undefined,
      )
    if (directory === undefined) throw new Error("no log directory is online")
    const count = (change: number) => this.#making.set(directory, (this.#making.get(directory) ?? 0) + change)
    count(1)
    try {
      return await this.#createIn(directory, topic, partition, options, kind)
    } finally {
      count(-1)
    }
  }

  async #createIn(
    directory: LogDirectory,
    topic: string,
    partition: number,
    options: CreateLogOptions,
    kind: "log" | "future",
  ): Promise<Log> {
    const name =
      kind === "log"
        ? topicPartitionName(topic, partition)
        : folderName(topic, partition, "future", this.env.random.bytes(16))
    const path = `${directory.path}/${name}`
    if (directory.hasOldCheckpoints) await directory.checkpoint()
    const { neverInSync = false } = options
    const names = await directory.makeLogFolder(path, options.topicId, neverInSync)
    const log = await openLog(directory, {
      topic,
      partition,
      topicId: options.topicId,
      path,
      config: options.config,
      journal: directory.journal,
      logStartOffset: 0,
      recoveryPoint: 0,
      highWatermark: 0,
      isOnMedium: true,
      ...(names !== undefined && { names }),
    })
    log.neverInSync = neverInSync
    this.#table.add(directory, log, kind)
    directory.hasUnnamedLogs = true
    await log.flush()
    return log
  }

  /** Stops serving a log without deleting its data: its folder is renamed so that no start serves it. */
  async setAside(log: Log): Promise<void> {
    const directory = this.directoryOf(log)
    // The folder must have the records that only the journal has.
    if (!(await log.flush()))
      await directory.watched(() => replayFolder(directory.env, directory.path, folderOf(log.path)))
    this.#table.remove(log)
    await this.#setAside(log, directory, `${log.name} is set aside`)
    await directory.watched(() => directory.checkpoint())
  }

  /**
   * Stores the topic id of a log whose folder does not have one, because its creation was interrupted or it is older
   * than topic ids. Otherwise it would be used for any later topic with the same name.
   */
  async assignTopicId(log: Log, topicId: Uuid): Promise<void> {
    await this.directoryOf(log).watched(() =>
      replaceFile(this.directoryOf(log).env.disk, log.path, partitionMetadataFile, encodePartitionMetadata(topicId)),
    )
    log.assignTopicId(topicId)
  }

  /** The replica has all committed records now. After a power cut, the log may again count as never in sync. */
  async cameIntoSync(log: Log): Promise<void> {
    const marks = [...(log.neverInSync ? [neverInSyncFile] : []), ...(log.isIncomplete ? [incompleteFile] : [])]
    log.neverInSync = log.isIncomplete = false
    if (marks.length > 0) log.folderChanged()
    try {
      for (const name of marks) await this.env.disk.unlink(`${log.path}/${name}`)
    } catch (error) {
      // The log was deleted or moved meanwhile. A failing disk is noticed by writes that must succeed.
      if (!(error instanceof DiskError)) throw error
    }
  }

  /**
   * Deletes a log because its topic was deleted or its replica moved. Resolves when the log's name is gone, even after
   * a crash. Its files are deleted `fileDeleteDelayMs` later.
   */
  async delete(log: Log, reason: Reason): Promise<void> {
    checkDeletion(reason, "folder", log)
    const directory = this.directoryOf(log)
    this.#table.leaveName(log)
    await log.abandon(`${log.name} was deleted`)
    this.#table.remove(log)
    if (directory.failureReason !== undefined) return
    const name = folderName(log.topic, log.partition, "delete", this.env.random.bytes(16))
    await directory.watched(async () => {
      await directory.renameFolder(log.path, name)
      // A new log with this name must not get the old log's offsets.
      await directory.checkpoint()
      await directory.checkpointHighWatermarks()
    })
    directory.removals.removeFolder(`${directory.path}/${name}`, log.config.fileDeleteDelayMs)
  }

  /**
   * Replaces the current log by a future log that has caught up (AlterReplicaLogDirs). The caller has stopped appends
   * to both. Calls `swapped` with the new log while the old one is still served, and then deletes the old one.
   */
  async replaceWithFuture(topic: string, partition: number, swapped: (log: Log) => void = () => {}): Promise<Log> {
    const key = topicPartitionName(topic, partition)
    const future = this.getFuture(topic, partition)
    invariant(future, "a swap needs a future log")
    const current = this.get(topic, partition)
    const directory = this.directoryOf(future)
    await future.flush()
    if (current !== undefined) await future.takeOverProducers(current)
    if (future.neverInSync && current?.neverInSync === false) await this.cameIntoSync(future)
    // The new log gets the name before the old one loses it. So a crash in between leaves two complete copies, not
    // none.
    directory.holders.take(key)
    await future.paused(async () => {
      await directory.renameFolder(future.path, key)
      future.moved(`${directory.path}/${key}`)
    })
    if (current !== undefined) this.#table.leaveName(current)
    this.#table.become(future, "log")
    // The old log is served until the swap. Records that are deleted from it meanwhile must not reappear.
    do {
      if (current !== undefined) takeOverStart(future, current)
      await directory.watched(() => directory.checkpoint())
    } while (current !== undefined && current.logStartOffset > future.logStartOffset)
    swapped(future)
    if (current !== undefined) await this.delete(current, reasons.otherCopy(future))
    return future
  }

  async deleteOldSegments(): Promise<number> {
    let deleted = 0
    for (const log of [...this.logs(), ...this.futureLogs()]) {
      if (this.#work.isClosed) break
      deleted += await log.deleteOldSegments(this.env.clock.wallMs(), this.#trustedClock.wallMs())
    }
    return deleted
  }

  /** The largest producer id in all logs. -1: there is none. */
  get largestProducerId(): number {
    let largest = -1
    for (const { producers } of this.logs()) if (producers.largestId > largest) largest = producers.largestId
    return largest
  }

  /** The clock that decides whether records are old enough to be deleted. */
  get trustedClock(): TrustedClock {
    return this.#trustedClock
  }

  async #saveClock(): Promise<void> {
    const [directory] = this.#online()
    if (directory !== undefined)
      await this.#guard(directory, () => saveTrustedClock(directory.env, directory.path, this.#trustedClock))
  }

  async checkpoint(): Promise<void> {
    await Promise.all(this.#online().map((directory) => this.#guard(directory, () => directory.checkpointLogs())))
  }

  /**
   * Runs long before the next regular checkpoint, because a missing folder is only noticed if a checkpoint names it.
   */
  async #nameNewLogs(): Promise<void> {
    const unnamed = this.#online().filter(({ hasUnnamedLogs }) => hasUnnamedLogs)
    await Promise.all(unnamed.map((directory) => this.#guard(directory, () => directory.checkpoint())))
  }

  /** Resolves with true when the checkpoints of the log's directory are on the disk. */
  async checkpointOf(log: Log): Promise<boolean> {
    const directory = this.directoryOf(log)
    return (await this.#guard(directory, () => directory.checkpoint())) && directory.failureReason === undefined
  }

  async checkpointHighWatermarks(): Promise<void> {
    const roomy = this.#online().filter(({ space }) => !space.isUsingReserve)
    await Promise.all(roomy.map((directory) => this.#guard(directory, () => directory.checkpointHighWatermarks())))
  }

  expireProducers(): void {
    const expirationMs = this.options.producerIdExpirationMs()
    for (const log of this.logs()) log.expireProducers(expirationMs, this.#trustedClock.wallMs())
  }

  #online(): LogDirectory[] {
    return [...this.allDirectories].filter((directory) => directory.failureReason === undefined)
  }

  async #guard(directory: LogDirectory, task: () => Promise<void>): Promise<boolean> {
    try {
      await task()
      return true
    } catch (error) {
      // The former checkpoint is intact, and the next one tries again.
      if (!(error instanceof HeldFileError)) directory.reportFailure(error)
      return false
    }
  }

  /** Stops recurring work, syncs and closes all logs, and unlocks the directories. The next start scans nothing. */
  async close(brokerEpoch = -1): Promise<void> {
    if (this.#work.isClosed) return
    const workEnded = this.#work.close()
    this.gate.forgetWaiting()
    await this.cleaner.stop()
    await workEnded
    if (this.#loaded) await this.#saveClock()
    // Checkpoints that are written without the logs would not name them, and their start offsets would be lost.
    await Promise.all(
      [...this.allDirectories].map((directory) => (this.#loaded ? directory.close(brokerEpoch) : directory.release())),
    )
  }
}
