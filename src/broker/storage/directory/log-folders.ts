/**
 * Creates the folders of new logs, and syncs many of them together.
 *
 * A round takes all folders that were created since the previous round began. If the file system can be synced as a
 * whole, ten thousand logs need no more syncs than a few.
 */
import type { Uuid } from "../../../core/base/ids.js"
import { Slots } from "../../../core/base/slots.js"
import { DiskError, type Env, type File } from "../../../core/env/env.js"
import {
  decodePartitionMetadata,
  encodePartitionMetadata,
  neverInSyncFile,
  partitionMetadataFile,
  readSmallFile,
  replaceFile,
} from "../files/checkpoint-files.js"
import type { FileSystemSync } from "./file-system-sync.js"
import { syncFileSystemFilesMin } from "./flusher.js"
import { folderName, parseFolderName } from "./folder-names.js"
import { folderOf } from "../log/log-common.js"
import { isShortage } from "../files/resource-errors.js"
import { durableUpTo, syncEarlierWrites, writeAgain } from "../recovery/tail.js"

/** Folders that are written at the same time. Each occupies a thread and a core that the journal needs too. */
const writtenFoldersMax = 4

interface MadeFolder {
  readonly path: string
  /** The topic id in the folder is on the disk. */
  readonly isSynced: boolean
  readonly settle: (error: unknown) => void
}

export class LogFolders {
  #made: MadeFolder[] = []
  #running = false
  readonly #writing = new Slots(writtenFoldersMax)

  constructor(
    private readonly env: Env,
    /** Path of the log directory. */
    private readonly directory: string,
    private readonly fileSystem: FileSystemSync,
    /** A sync failed: it is unknown what the disk has. */
    private readonly failed: (error: unknown) => void,
  ) {}

  /**
   * Resolves when the folder and the topic id in it are on the disk, with the names of the files in the folder.
   * Undefined: they are unknown, because an earlier attempt may have left some. A power cut before may leave a folder
   * without a topic id, which shows that its creation was interrupted. Rejects with `DiskError`.
   */
  async make(path: string, topicId: Uuid, neverInSync = false): Promise<readonly string[] | undefined> {
    const { isNew, isSynced } = await this.#writing.run(() => this.#write(path, topicId, neverInSync))
    await new Promise<void>((resolve, reject) => {
      this.#made.push({ path, isSynced, settle: (error) => (error === undefined ? resolve() : reject(error)) })
      if (this.#running) return
      this.#running = true
      // Folders that are created in the same turn of the event loop share this round.
      this.env.timers.soon(() => void this.#rounds())
    })
    return isNew ? [partitionMetadataFile] : undefined
  }

  async #write(path: string, topicId: Uuid, neverInSync: boolean): Promise<{ isNew: boolean; isSynced: boolean }> {
    const { disk } = this.env
    await this.#setAsideLeftover(path, topicId)
    await disk.makeDirectory(path)
    // Written before the topic id, because a folder with a topic id counts as complete.
    if (neverInSync) await (await disk.open(`${path}/${neverInSyncFile}`, { create: true })).close()
    const { file, isNew } = await this.#openMetadata(`${path}/${partitionMetadataFile}`)
    // Otherwise the sync of the whole file system includes it.
    const isSynced = !this.fileSystem.isUsable
    try {
      if (!isNew) await file.truncate(0)
      await file.write([encodePartitionMetadata(topicId)], 0)
      if (isSynced) await file.sync()
    } finally {
      await file.close()
    }
    return { isNew, isSynced }
  }

  /**
   * An earlier process may have been killed, or refused by the disk, while it created the folder. Resolves when the
   * topic id that it left (`metadata`) is on the disk and not only in the page cache. Rejects with `DiskError`.
   */
  async settle(path: string, metadata: Buffer): Promise<void> {
    const { disk } = this.env
    const file = await disk.open(`${path}/${partitionMetadataFile}`)
    let durable: number | undefined
    try {
      if (!(await syncEarlierWrites(this.env, file))) await file.sync()
      durable = await durableUpTo(disk, file, 0, metadata.length)
      if (durable === undefined) {
        await writeAgain(file, 0, metadata.length)
        await file.sync()
      }
    } finally {
      await file.close()
    }
    if (durable === undefined || durable === metadata.length) return disk.syncDirectory(path)
    await replaceFile(disk, path, partitionMetadataFile, metadata)
  }

  /** A creation or deletion that failed may have left the folder of another topic. No open log has it. */
  async #setAsideLeftover(path: string, topicId: Uuid): Promise<void> {
    const { disk, log, random } = this.env
    const metadata = await readSmallFile(disk, `${path}/${partitionMetadataFile}`)
    if (metadata === undefined || (decodePartitionMetadata(metadata) ?? topicId) === topicId) return
    const { topic, partition } = parseFolderName(folderOf(path))!
    const name = folderName(topic, partition, "stray", random.bytes(16))
    log.log("warn", "the folder of an earlier topic is renamed: delete it when you do not need its records", {
      path,
      name,
    })
    await disk.rename(path, `${this.directory}/${name}`)
  }

  async #openMetadata(path: string): Promise<{ file: File; isNew: boolean }> {
    const { disk } = this.env
    try {
      return { file: await disk.open(path, { exclusive: true }), isNew: true }
    } catch (error) {
      if (!(error instanceof DiskError) || error.code !== "EEXIST") throw error
      return { file: await disk.open(path, { create: true }), isNew: false }
    }
  }

  async #rounds(): Promise<void> {
    while (this.#made.length > 0) {
      // The folders that wait to be written share this round too.
      if (!this.#writing.hasFree) await this.#writing.run(async () => {})
      const round = this.#made
      this.#made = []
      let problem: unknown
      try {
        await this.#sync(round)
      } catch (error) {
        problem = error
        if (!isShortage(error)) this.failed(error)
      }
      for (const { settle } of round) settle(problem)
    }
    this.#running = false
  }

  async #sync(round: readonly MadeFolder[]): Promise<void> {
    const { disk } = this.env
    if (round.length >= syncFileSystemFilesMin && (await this.fileSystem.sync())) return
    for (const { path, isSynced } of round) {
      if (!isSynced) await this.#syncMetadata(path)
      await disk.syncDirectory(path)
    }
    await disk.syncDirectory(this.directory)
  }

  async #syncMetadata(path: string): Promise<void> {
    const file = await this.env.disk.open(`${path}/${partitionMetadataFile}`)
    try {
      await file.sync()
    } finally {
      await file.close()
    }
  }
}
