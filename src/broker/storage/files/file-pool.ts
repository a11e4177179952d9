/**
 * A limited number of open files, shared by all readers and writers.
 *
 * A file stays open while it is in use, even if it was renamed or deleted, and longer if the pool has room. So only
 * files in use can exceed the limit. They have a second limit, at which writers wait. This wait ends, because above the
 * first limit writers sync their files at once, and readers of a crowded pool keep no file.
 */
import { invariant } from "../../../core/base/assert.js"
import type { File } from "../../../core/env/env.js"

export class PooledFile {
  holders = 0
  /** Since the last `closeUnused`. */
  wasUsed = true
  constructor(
    readonly pool: FilePool,
    readonly key: object,
    readonly file: File,
  ) {}

  /** Ends one use of the file. */
  release(): void {
    this.pool.release(this)
  }
}

export class FilePool {
  /** Least recently used first: a Map keeps the order of insertion. */
  readonly #open = new Map<object, PooledFile>()
  readonly #opening = new Map<object, Promise<PooledFile>>()
  /** Files that can no longer be found by key but are still in use. */
  readonly #retired = new Set<PooledFile>()
  readonly #closing = new Set<Promise<void>>()
  readonly #waiting: (() => void)[] = []

  constructor(
    readonly openFilesMax: number,
    private readonly filesInUseMax: number = Infinity,
  ) {
    invariant(openFilesMax > 0, "a file pool needs room for at least one file")
  }

  get openFiles(): number {
    return this.#open.size + this.#retired.size
  }

  get isCrowded(): boolean {
    return this.openFiles > (this.openFilesMax + this.filesInUseMax) / 2
  }

  get #hasRoom(): boolean {
    return this.openFiles + this.#opening.size + this.#closing.size < this.filesInUseMax
  }

  /** Like `acquire`, but waits while too many files are in use. */
  acquireInTurn(key: object, open: () => Promise<File>): Promise<PooledFile> {
    if (this.#hasRoom) return this.acquire(key, open)
    return new Promise((resolve) => this.#waiting.push(() => resolve(this.acquire(key, open))))
  }

  #serveWaiting(): void {
    while (this.#waiting.length > 0 && this.#hasRoom) this.#waiting.shift()!()
  }

  /**
   * Opens the file of `key`, or shares it if it is open. The caller must call `release` once. Rejects if `open` does.
   */
  async acquire(key: object, open: () => Promise<File>): Promise<PooledFile> {
    const shared = this.acquireOpen(key)
    if (shared !== undefined) return shared
    let opening = this.#opening.get(key)
    if (opening === undefined) {
      opening = open().then(
        (file) => {
          this.#opening.delete(key)
          const pooled = new PooledFile(this, key, file)
          this.#open.set(key, pooled)
          return pooled
        },
        (error: unknown) => {
          this.#opening.delete(key)
          this.#serveWaiting()
          throw error
        },
      )
      this.#opening.set(key, opening)
    }
    const pooled = await opening
    pooled.holders++
    // Another caller that waited for the same open may have released the file, and the pool may have closed it since.
    if (this.#open.get(key) !== pooled && !this.#retired.has(pooled)) return this.acquire(key, open)
    this.#trim()
    return pooled
  }

  /** The file of `key` if it is open, without waiting. The caller must call `release` once. */
  acquireOpen(key: object): PooledFile | undefined {
    const pooled = this.#open.get(key)
    if (pooled === undefined) return undefined
    this.#open.delete(key)
    this.#open.set(key, pooled)
    pooled.holders++
    return pooled
  }

  release(pooled: PooledFile): void {
    invariant(pooled.holders > 0, "a file was released more often than it was acquired")
    pooled.holders--
    pooled.wasUsed = true
    if (pooled.holders > 0) return
    if (this.#retired.delete(pooled)) this.#close(pooled)
    else this.#trim()
  }

  /** The file was deleted, or its folder failed: closes it after its last use. */
  retire(key: object): void {
    const pooled = this.#open.get(key)
    if (pooled === undefined) return
    this.#open.delete(key)
    if (pooled.holders === 0) this.#close(pooled)
    else this.#retired.add(pooled)
  }

  /** Closes all files that are not in use. Resolves when their descriptors are free. */
  async closeIdle(): Promise<void> {
    this.#trim(0)
    await Promise.all(this.#closing)
  }

  /** Closes the files that nothing has used since the last call. */
  closeUnused(): void {
    for (const pooled of this.#open.values()) {
      if (pooled.holders === 0 && !pooled.wasUsed) this.retire(pooled.key)
      pooled.wasUsed = false
    }
  }

  #trim(size: number = this.openFilesMax): void {
    if (this.openFiles <= size) return
    for (const pooled of this.#open.values()) {
      if (pooled.holders > 0) continue
      this.#open.delete(pooled.key)
      this.#close(pooled)
      if (this.openFiles <= size) return
    }
  }

  #close(pooled: PooledFile): void {
    const closed = (): void => {
      this.#closing.delete(closing)
      this.#serveWaiting()
    }
    // All writes have finished before, so an error of the close has no consequence.
    const closing: Promise<void> = pooled.file.close().then(closed, closed)
    this.#closing.add(closing)
  }
}
