/**
 * Keeps downloaded chunks in files, so that one download serves all readers and the kernel can send the bytes.
 *
 * Sizes are in memory, and the files of an earlier process are deleted. A chunk that a reader still needs is not
 * evicted. If there is no room, the cache takes no new chunk, and readers download only what they return.
 */
import { DiskError, type Env, type File } from "../../env/env.js"
import { nothing } from "../log-common.js"

export interface ChunkCacheOptions {
  readonly env: Env
  /** A folder that only this cache uses. */
  readonly path: string
  readonly bytesMax: number
}

/** Each has an open file. */
export const cachedChunksMax = 512
/** A chunk that was not read to its end is evicted after this time without a reader. */
const abandonedMs = 30_000
/** Chunks are deleted after this time without a reader, even if there is room. */
const expiryMs = 600_000
/** After an error of the disk no chunk is stored for this time. */
const diskPauseMs = 60_000

export class CachedChunk {
  /** Resolves with undefined if the disk has refused the chunk. Rejects if the download has failed. */
  file!: Promise<File | undefined>
  isLoading = true
  isReadToEnd = false
  users = 0

  constructor(
    readonly bytes: number,
    public usedMs: number,
  ) {}
}

export class ChunkCache {
  /** The least recently used one is first. */
  readonly #chunks = new Map<string, CachedChunk>()
  #bytes = 0
  #files = 0
  #prepared: Promise<void> | undefined
  #pausedUntilMs = Number.NEGATIVE_INFINITY

  constructor(private readonly options: ChunkCacheOptions) {}

  get bytes(): number {
    return this.#bytes
  }

  has(key: string): boolean {
    return this.#chunks.has(key)
  }

  /** The caller decrements `users` when it does not need the file any more. */
  use(key: string): CachedChunk | undefined {
    const chunk = this.#chunks.get(key)
    if (chunk === undefined) return undefined
    this.#chunks.delete(key)
    this.#chunks.set(key, chunk)
    chunk.usedMs = this.options.env.clock.monotonicMs()
    chunk.users++
    return chunk
  }

  /** Evicts chunks if necessary. Whether a new one of this size can be added now. */
  makeRoom(bytes: number): boolean {
    const nowMs = this.options.env.clock.monotonicMs()
    if (nowMs < this.#pausedUntilMs || bytes > this.options.bytesMax) return false
    const hasRoom = () => this.#bytes + bytes <= this.options.bytesMax && this.#chunks.size < cachedChunksMax
    this.#evict((chunk) => chunk.isReadToEnd || nowMs - chunk.usedMs > abandonedMs, hasRoom)
    return hasRoom()
  }

  /** `load` downloads the chunk and passes it to `store`, which needs the bytes until it resolves. */
  add(key: string, bytes: number, load: (store: (content: Buffer) => Promise<void>) => Promise<void>): void {
    const chunk = new CachedChunk(bytes, this.options.env.clock.monotonicMs())
    this.#chunks.set(key, chunk)
    this.#bytes += bytes
    let file: File | undefined
    chunk.file = load(async (content) => {
      file = await this.#write(content)
    })
      .then(() => file)
      .finally(() => {
        chunk.isLoading = false
        if (file === undefined) void this.#remove(key, chunk)
      })
    // A chunk that is read ahead has no reader yet.
    chunk.file.catch(nothing)
  }

  async #write(content: Buffer): Promise<File | undefined> {
    const { env, path } = this.options
    let file: File | undefined
    try {
      await (this.#prepared ??= this.#prepare())
      file = await env.disk.open(`${path}/${this.#files++}.chunk`, { create: true })
      await file.write([content], 0)
      return file
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      if (file !== undefined) await this.#delete(file)
      else this.#prepared = undefined
      env.log.log("warn", "the cache of tiered storage cannot be written, so remote reads are slower", {
        error: error.message,
      })
      this.#pausedUntilMs = env.clock.monotonicMs() + diskPauseMs
      this.#evict(() => true)
      return undefined
    }
  }

  async #prepare(): Promise<void> {
    const { env, path } = this.options
    if (this.#files === 0 && (await env.disk.stat(path)) !== undefined) await env.disk.removeDirectory(path)
    await env.disk.makeDirectory(path)
  }

  expire(): void {
    const nowMs = this.options.env.clock.monotonicMs()
    this.#evict((chunk) => nowMs - chunk.usedMs > expiryMs)
  }

  #evict(mayGo: (chunk: CachedChunk) => boolean, isEnough = () => false): void {
    for (const [key, chunk] of this.#chunks) {
      if (isEnough()) return
      if (chunk.users === 0 && !chunk.isLoading && mayGo(chunk)) void this.#remove(key, chunk)
    }
  }

  #remove(key: string, chunk: CachedChunk): Promise<void> {
    if (this.#chunks.get(key) !== chunk) return Promise.resolve()
    this.#chunks.delete(key)
    this.#bytes -= chunk.bytes
    return chunk.file.then((file) => file && this.#delete(file), nothing)
  }

  async #delete(file: File): Promise<void> {
    await file.close().catch(nothing)
    await this.options.env.disk.unlink(file.path).catch(nothing)
  }

  /** The connections and the object store are closed before. */
  async close(): Promise<void> {
    this.#pausedUntilMs = Number.POSITIVE_INFINITY
    await Promise.all([...this.#chunks].map(([key, chunk]) => this.#remove(key, chunk)))
  }
}
