/**
 * Opens every log of a log directory when the broker starts.
 *
 * Decides from a folder's name and content what the folder is. If there are two copies of a log, the one with the later
 * leader epoch is served, or the longer one if the epochs are equal. The other copy is not deleted: its folder is
 * renamed, so that no start serves it. Only folders of logs that were deleted earlier are removed.
 */
import { type TopicPartition, topicPartitionName, type Uuid, zeroUuid } from "../../../core/base/ids.js"
import type { LogConfig } from "../../../core/config/log-config.js"
import { DiskError, type Env } from "../../../core/env/env.js"
import {
  decodePartitionMetadata,
  neverInSyncFile,
  partitionMetadataFile,
  readSmallFile,
} from "../files/checkpoint-files.js"
import { reasons } from "../deletion/deletion-reasons.js"
import { syncFileSystemFilesMin } from "../directory/flusher.js"
import type { Log } from "../log/log.js"
import { withLost } from "./life-record.js"
import { nameBeforeRetirement, namesAfterRetirement, parseFolderName } from "../directory/folder-names.js"
import type { LogDirectory } from "../directory/log-directory.js"
import type { LogTable } from "../log-table.js"
import { openLog } from "./open-log.js"
import { RecoveryProgress } from "./recovery-progress.js"
import { isShortage, unlessUnreadable } from "../files/resource-errors.js"

interface LogFolder {
  readonly name: string
  readonly partition: TopicPartition
  readonly kind: "log" | "future"
}

/** What a log directory has at the start. */
interface Listing {
  readonly directory: LogDirectory
  readonly names: readonly string[]
  readonly waiting: readonly LogFolder[]
  /** Folders of logs that were deleted earlier. */
  readonly deleted: readonly string[]
}

/** A topic in the newest metadata on this node, which may not be committed. */
export interface KnownTopic {
  readonly topicId: Uuid
  readonly isTiered: boolean
  readonly partitions?: readonly { readonly replicas: readonly number[] }[]
}

export interface LogLoadingOptions {
  readonly env: Env
  readonly table: LogTable
  readonly configOf: (topic: string) => LogConfig
  /** The name in the metadata. A file system that ignores case may list a folder in another spelling. */
  readonly topicNameOf: ((topicId: Uuid) => string | undefined) | undefined
  readonly topicOf: ((name: string) => KnownTopic | undefined) | undefined
  readonly foreignTopics: ReadonlySet<string> | undefined
  /** `num.recovery.threads.per.data.dir` */
  readonly recoveriesPerDirectory: number
  /** Removes a folder that was to be deleted. */
  readonly removeFolder: (directory: LogDirectory, name: string) => void
  /** Renames the log's folder so that no start serves it. */
  readonly setAside: (log: Log, directory: LogDirectory, reason: string) => Promise<void>
}

/** Logs whose files are kept open for one sync of all of them. */
const tailsFlushedAtOnceMax = 256

/** A replay frees each file of the journal before it needs space for the next one. */
const replaySpace = "8 MiB and 4 KiB for each partition"

export class LogLoading {
  /** Logs whose ends were written again and are not synced yet. */
  readonly #tails = new Map<LogDirectory, Log[]>()

  constructor(private readonly options: LogLoadingOptions) {}

  #tailsOf(directory: LogDirectory): Log[] {
    let tails = this.#tails.get(directory)
    if (tails === undefined) this.#tails.set(directory, (tails = []))
    return tails
  }

  /** If the disk refuses, the directory fails. */
  async #flushTails(directory: LogDirectory): Promise<void> {
    await Promise.all(
      this.#tailsOf(directory)
        .splice(0)
        .map((log) => log.flush()),
    )
  }

  /**
   * Rejects with `DiskError` if there are too few file handles or the disk is too full to open a log. Any other error
   * of the disk fails the directory. Rejects with `DirectoryError` if a journal cannot be replayed.
   */
  async load(directories: readonly LogDirectory[]): Promise<void> {
    const listings = await Promise.all(directories.map((directory) => this.#list(directory)))
    // No log is opened before all journals are replayed: its folder may belong in a directory that refuses the start.
    const replayed = this.#replayJournals(listings)
    await Promise.all(listings.map((listing) => this.#load(listing, replayed)))
  }

  async #list(directory: LogDirectory): Promise<Listing> {
    const { env, foreignTopics } = this.options
    // An earlier process may have been killed between creating a folder and syncing its name.
    await env.disk.syncDirectory(directory.path)
    const names = await env.disk.list(directory.path)
    const waiting: LogFolder[] = []
    const deleted: string[] = []
    for (const name of names) {
      const folder = parseFolderName(name)
      if (folder === undefined) continue
      if (foreignTopics?.has(folder.topic)) directory.holders.take(name)
      else if (folder.kind === "delete") deleted.push(name)
      else if (folder.kind !== "stray") waiting.push({ name, partition: folder, kind: folder.kind })
    }
    return { directory, names, waiting, deleted }
  }

  async #load({ directory, names, waiting, deleted }: Listing, replayed: Promise<void>): Promise<void> {
    const { env, removeFolder } = this.options
    const progress = new RecoveryProgress(env, directory.path, waiting.length)
    await progress.during(directory.cleanShutdownEpoch !== undefined, async () => {
      await replayed
      await this.#rememberLost(directory, names)
      await this.#loadLogs(directory, waiting, progress)
    })
    // The old checkpoints must not apply to new logs with the names of deleted ones.
    if (directory.failureReason === undefined) await directory.checkpointOrWait()
    if (directory.hasOldCheckpoints && deleted.length > 0) {
      for (const name of deleted) await this.#emptyFolder(`${directory.path}/${name}`)
      await directory.checkpointOrWait()
    }
    // Not earlier: a folder that is missing while a checkpoint names its log counts as lost.
    if (!directory.hasOldCheckpoints) for (const name of deleted) removeFolder(directory, name)
  }

  async #loadLogs(directory: LogDirectory, waiting: readonly LogFolder[], progress: RecoveryProgress): Promise<void> {
    // If there are many logs, one sync includes everything that an earlier process left in the page cache. Otherwise
    // each log syncs its own files.
    const isOnMedium = waiting.length >= syncFileSystemFilesMin && (await directory.fileSystem.syncAtStart())
    let taken = 0
    const lane = async () => {
      for (;;) {
        const next = waiting[taken++]
        if (next === undefined || directory.failureReason !== undefined) return
        try {
          await this.#loadLog(directory, next, isOnMedium, progress)
          progress.openedLogs++
          if (this.#tailsOf(directory).length >= tailsFlushedAtOnceMax) await this.#flushTails(directory)
        } catch (error) {
          // Without file handles or space to open a log, nothing is known about it. So the start fails and reports
          // this.
          if (isShortage(error)) throw error
          directory.fail(error)
        }
      }
    }
    await Promise.all(Array.from({ length: this.options.recoveriesPerDirectory }, lane))
    await this.#flushTails(directory)
  }

  /** Rejects only when all replays have ended, because the directories are unlocked then. */
  async #replayJournals(listings: readonly Listing[]): Promise<void> {
    const replays = listings.map(({ directory, deleted }) => this.#replayJournal(directory, deleted))
    for (const result of await Promise.allSettled(replays)) if (result.status === "rejected") throw result.reason
  }

  /** `deleted`: folders whose files can make room on a full disk. */
  async #replayJournal(directory: LogDirectory, deleted: readonly string[]): Promise<void> {
    try {
      await directory.replayJournal()
    } catch (error) {
      if (error instanceof DiskError && !isShortage(error)) return directory.fail(error)
      if (!isShortage(error)) throw error
      if (deleted.length === 0) {
        error.message += `. Acknowledged records of ${directory.path} are only in its files *.journal: keep these, and free ${replaySpace}`
        throw error
      }
      for (const name of deleted) await this.#emptyFolder(`${directory.path}/${name}`)
      await this.#replayJournal(directory, [])
    }
  }

  /**
   * Remembers partitions that the directory's checkpoint names but whose folders are missing: they were removed by hand
   * or by a repair of the file system. (Ottla itself renames a folder first and then writes the checkpoint.) This is
   * stored before the checkpoint changes, and kept until the controller knows it.
   */
  async #rememberLost(directory: LogDirectory, names: readonly string[]): Promise<void> {
    const { env, foreignTopics } = this.options
    const { holders } = directory
    const present = new Set(names.map((name) => holders.key(nameBeforeRetirement(name))))
    const lost = [...directory.recoveryPoints.values()].flatMap(({ topic, partition }) =>
      foreignTopics?.has(topic) ||
      present.has(holders.key(topicPartitionName(topic, partition))) ||
      namesAfterRetirement(topic, partition).some((name) => present.has(holders.key(name)))
        ? []
        : [{ topic, partition }],
    )
    if (lost.length === 0) return
    env.log.log(
      "error",
      "folders of partitions are missing from this log directory: the broker copies them from other replicas, if there are any",
      {
        path: directory.path,
        count: lost.length,
        first: topicPartitionName(lost[0]!.topic, lost[0]!.partition),
      },
    )
    await directory.changeLifeRecord((record) => withLost(record, lost))
  }

  /** Deletes the files to free space. The folder and its name stay. */
  async #emptyFolder(path: string): Promise<void> {
    const { disk } = this.options.env
    for (const name of (await this.#listFolder(path)) ?? []) await disk.unlink(`${path}/${name}`)
  }

  async #loadLog(
    directory: LogDirectory,
    folder: LogFolder,
    isOnMedium: boolean,
    progress: RecoveryProgress,
  ): Promise<void> {
    const { table, configOf } = this.options
    const {
      name,
      partition: tp,
      kind,
    } = directory.holders.ignoresCase ? await this.#spelled(directory, folder) : folder
    directory.holders.take(name)
    const path = `${directory.path}/${name}`
    const names = await this.#listFolder(path)
    if (names === undefined) return
    const key = topicPartitionName(tp.topic, tp.partition)
    // The creation of a log in the checkpoint was completed.
    const isMade = kind === "log" && directory.recoveryPoints.has(key)
    const topicId = await this.#topicIdIn(directory, path, names, isMade)
    const isFuture = kind === "future"
    const known = this.options.topicOf?.(tp.topic)
    const highWatermark = directory.highWatermarks.get(key)?.offset ?? 0
    const log = await openLog(directory, {
      topic: tp.topic,
      partition: tp.partition,
      topicId,
      path,
      config: configOf(tp.topic),
      journal: directory.journal,
      logStartOffset: isFuture ? 0 : (directory.logStartOffsets.get(key)?.offset ?? 0),
      recoveryPoint: isFuture ? 0 : (directory.recoveryPoints.get(key)?.offset ?? 0),
      highWatermark,
      isStartKnown: !isFuture && directory.logStartOffsets.has(key),
      isTieredTopic: known?.isTiered === true,
      hasOtherReplicas: !isFuture && (known?.partitions?.[tp.partition]?.replicas.length ?? 0) > 1,
      firstDirtyOffset: isFuture ? 0 : (directory.firstDirtyOffsets.get(key)?.offset ?? -1),
      names,
      isOnMedium,
      wasClosed: directory.cleanShutdownEpoch !== undefined,
      wasSynced: !isFuture && directory.hasClosed(key),
      progress,
    })
    log.neverInSync = names.includes(neverInSyncFile)
    const isShort = !isFuture && log.offlineReason === undefined && log.logEndOffset < highWatermark
    if (isShort) {
      const fields = { path, logEndOffset: log.logEndOffset, highWatermark }
      this.options.env.log.log(
        "warn",
        "a log ends before its last stored high watermark, so it may lack records",
        fields,
      )
    }
    log.isDoubted = isShort || (isMade && known !== undefined && ![zeroUuid, known.topicId].includes(topicId))
    if (log.flushedOffset < log.logEndOffset) this.#tailsOf(directory).push(log)
    const other = table.get(key, kind)
    if (other === undefined) return table.add(directory, log, kind)
    if (isFuture || other.topicId === topicId) return this.#keepLater(directory, log, other, kind)
    const namesake = table.namesakes().find((each) => each.name === key && each.topicId === topicId)
    if (namesake === undefined) return table.add(directory, log, "namesake")
    return this.#keepLater(directory, log, namesake, "namesake")
  }

  /** The folder under the name of the topic whose id it has, if that is another spelling of its listed name. */
  async #spelled({ path, holders }: LogDirectory, folder: LogFolder): Promise<LogFolder> {
    const { env, topicNameOf } = this.options
    const { name, partition, kind } = folder
    const file = `${path}/${name}/${partitionMetadataFile}`
    const metadata = (await env.disk.stat(file)) && (await unlessUnreadable(() => readSmallFile(env.disk, file)))
    const topic = metadata && topicNameOf?.(decodePartitionMetadata(metadata) ?? zeroUuid)
    if (topic === undefined || holders.key(topic) !== holders.key(partition.topic)) return folder
    return { name: topic + name.slice(topic.length), partition: { topic, partition: partition.partition }, kind }
  }

  /**
   * Decides which of two copies of a log is served. Either a move between directories was interrupted after the new
   * copy got its name, or a directory was missing and the replica started again in another one. As with votes in Raft,
   * the log with the later leader epoch has all committed records, and of the same epoch the longer one. Further
   * records of an earlier leader were never acknowledged. The other copy is set aside.
   */
  async #keepLater(directory: LogDirectory, log: Log, other: Log, kind: "log" | "future" | "namesake"): Promise<void> {
    const { table, setAside } = this.options
    const reason = `${log.name} is also in another log directory`
    if ((log.latestEpoch - other.latestEpoch || log.logEndOffset - other.logEndOffset) <= 0) {
      takeOverStart(other, log)
      return setAside(log, directory, reason)
    }
    takeOverStart(log, other)
    const home = table.directoryOf(other)
    table.remove(other)
    table.add(directory, log, kind)
    await setAside(other, home, reason)
  }

  async #topicIdIn(directory: LogDirectory, path: string, names: readonly string[], isMade: boolean): Promise<Uuid> {
    if (!names.includes(partitionMetadataFile)) return zeroUuid
    const { disk } = this.options.env
    const metadata = await unlessUnreadable(() => readSmallFile(disk, `${path}/${partitionMetadataFile}`))
    if (metadata === undefined) return zeroUuid
    // This must happen before the first append: without its topic id, the log would look like an interrupted creation.
    if (!isMade) await directory.settleFolder(path, metadata)
    return decodePartitionMetadata(metadata) ?? zeroUuid
  }

  /** Undefined: there is no such folder. */
  async #listFolder(path: string): Promise<string[] | undefined> {
    try {
      return await this.options.env.disk.list(path)
    } catch (error) {
      if (error instanceof DiskError && (error.code === "ENOTDIR" || error.code === "ENOENT")) return undefined
      throw error
    }
  }
}

/** The copy of a log that is served from now on starts no earlier than the other copy did. */
export function takeOverStart(log: Log, former: Log): void {
  log.updateHighWatermark(Math.max(log.highWatermark, former.highWatermark))
  log.maybeIncrementLogStartOffset(former.logStartOffset, reasons.otherCopy(former))
  if (former.firstDirtyOffset >= 0) log.mayBeCompacted()
}
