/**
 * Lets the logs of a directory write their small files at a stop with a few syncs for all of them.
 *
 * Each log does its steps in its usual order, and waits wherever it would sync. When all logs wait, one sync of the
 * file system serves them. So a crash finds no state that separate syncs could not have left.
 */
import { Slots } from "../../../core/base/slots.js"
import type { Env } from "../../../core/env/env.js"
import type { SyncingDisk } from "../files/rewritten-file.js"
import type { FileSystemSync } from "./file-system-sync.js"
import { syncFileSystemFilesMin } from "./flusher.js"

/** Logs that write at the same time. Each has one open file. */
const writingLogsMax = 16

export class SharedSyncs {
  readonly #writing = new Slots(writingLogsMax)
  readonly #disk: SyncingDisk
  /** The tasks that have begun and do not wait for a sync. */
  #busy = 0
  readonly #waiting: ((isSynced: Promise<boolean>) => void)[] = []

  /** `logs`: how many have changed. A few sync their own files. */
  constructor(
    { disk, buggify }: Env,
    private readonly fileSystem: FileSystemSync,
    logs: number,
  ) {
    const isWorthIt = logs >= syncFileSystemFilesMin || buggify?.("shared syncs for few logs", 0.8) === true
    const sharedSync = (): Promise<boolean> => this.#writing.aside(() => this.#nextSync())
    this.#disk =
      isWorthIt && fileSystem.isUsable
        ? {
            open: (path, options) => disk.open(path, options),
            stat: (path) => disk.stat(path),
            rename: (from, to) => disk.rename(from, to),
            unlink: (path) => disk.unlink(path),
            syncDirectory: async (path) => ((await sharedSync()) ? undefined : disk.syncDirectory(path)),
            sharedSync,
          }
        : disk
  }

  /** The task must wait for nothing but the given disk, because the other tasks wait for it. */
  async run(task: (disk: SyncingDisk) => Promise<void>): Promise<void> {
    this.#busy++
    try {
      await this.#writing.run(() => task(this.#disk))
    } finally {
      this.#rest()
    }
  }

  #nextSync(): Promise<boolean> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve)
      this.#rest()
    })
  }

  #rest(): void {
    if (--this.#busy > 0 || this.#waiting.length === 0) return
    this.#busy = this.#waiting.length
    const isSynced = this.fileSystem.sync()
    for (const resolve of this.#waiting.splice(0)) resolve(isSynced)
  }
}
