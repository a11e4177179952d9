/**
 * Syncs all files of a log directory with one call, if the file system supports this.
 *
 * The descriptor is opened before the first write, because only then does it report every failed write. Other
 * directories and programs use the same file system, and its sync does not tell whose write failed. So after an error,
 * each file is synced by itself, which reports exactly the errors of this file.
 */
import type { Env, FileSystem } from "../../../core/env/env.js"

export class FileSystemSync {
  #isUsable: boolean
  #running: Promise<boolean> | undefined
  #next: Promise<boolean> | undefined

  private constructor(
    private readonly env: Env,
    private readonly path: string,
    private readonly fileSystem: FileSystem | undefined,
  ) {
    this.#isUsable = fileSystem !== undefined
  }

  /** To be called before data that depends on it is written to the directory. Rejects with DiskError. */
  static async open(env: Env, path: string): Promise<FileSystemSync> {
    return new FileSystemSync(env, path, await env.disk.openFileSystem(path))
  }

  get isUsable(): boolean {
    return this.#isUsable
  }

  /**
   * True: all data and names written before the call are on the disk. False: this is unknown, and each file and folder
   * must be synced by itself, also later.
   */
  sync(): Promise<boolean> {
    if (!this.#isUsable) return Promise.resolve(false)
    if (this.#next !== undefined) return this.#next
    if (this.#running === undefined) return this.#run()
    // The system reports an error to one call only. Data of callers that arrive during this call may be affected by the
    // same error.
    this.#next = this.#running.then((isSynced) => isSynced && this.#run())
    return this.#next
  }

  /**
   * For a start, before this process writes data that depends on `sync`. Syncs the data that earlier processes left in
   * the page cache, except for writes that the disk refused. An error may come from such an earlier write, so only a
   * second error in a row counts.
   */
  async syncAtStart(): Promise<boolean> {
    if (this.fileSystem === undefined || (await this.sync())) return this.#isUsable
    this.#isUsable = true
    this.#next = undefined
    return this.sync()
  }

  #run(): Promise<boolean> {
    this.#next = undefined
    const run = this.fileSystem!.sync().then(
      () => true,
      (error: unknown) => {
        this.#isUsable = false
        this.env.log.log(
          "warn",
          "the file system reported a failed write of some program: from now on each file is synced by itself",
          {
            path: this.path,
            error: String(error),
          },
        )
        return false
      },
    )
    this.#running = run
    void run.then(() => {
      if (this.#running === run) this.#running = undefined
    })
    return run
  }

  async close(): Promise<void> {
    this.#isUsable = false
    await this.fileSystem?.close()
  }
}
