/**
 * Keeps downloaded chunks in memory and in files, so that a download serves all readers.
 *
 * Most chunks are read once, and a file would cost more than the download. So a chunk gets a file only if the memory is
 * in use, or if it was downloaded before.
 *
 * Sizes are in memory, and the files of an earlier process are deleted. A chunk that a reader still needs is not
 * evicted. If there is no room, the cache takes no new chunk, and readers download only what they return.
 */
import { Slots } from "../../../core/base/slots.js"
import { DiskError, type Env, type File } from "../../../core/env/env.js"
import { nothing } from "../log/log-common.js"
import { chunkBytesMax } from "./block-index.js"

export interface ChunkCacheOptions {
  readonly env: Env
  /** A folder that only this cache uses. */
  readonly path: string
  readonly bytesMax: number
  /** The logs need the rest of the disk, so the cache has no files. */
  readonly isDiskAlmostFull?: () => boolean
}

const downloadsMax = 4
/** Enough for one reader and the chunks ahead of it. */
const memoryBytesMax = 5 * chunkBytesMax
/** Larger chunks use buffers of `chunkBytesMax`, which are used again. */
const unpooledBytesMax = 1024 * 1024
/** Chunks that have left the memory and are remembered. */
const droppedKeysMax = 4096
/** Each may have an open file. */
export const cachedChunksMax = 512
/** A chunk that was not read to its end is evicted after this time without a reader. */
const abandonedMs = 30_000
/** Chunks are deleted after this time without a reader, even if there is room. */
const expiryMs = 600_000
/** After an error of the disk no chunk is stored for this time. */
const diskPauseMs = 60_000

export class CachedChunk {
  /** Resolves with undefined if the disk has refused the chunk. Rejects if the download has failed. */
  content!: Promise<Buffer | File | undefined>
  isLoading = true
  isReadToEnd = false
  users = 0

  constructor(
    readonly bytes: number,
    /** 0: it is in a file. */
    readonly memoryBytes: number,
    public usedMs: number,
  ) {}
}

const memoryFor = (bytes: number): number => (bytes > unpooledBytesMax ? Math.max(bytes, chunkBytesMax) : bytes)

const isDone = ({ isReadToEnd, usedMs }: CachedChunk, nowMs: number): boolean =>
  isReadToEnd || nowMs - usedMs > abandonedMs

export class ChunkCache {
  /** The least recently used one is first. */
  readonly #chunks = new Map<string, CachedChunk>()
  readonly downloads = new Slots(downloadsMax)
  readonly #droppedKeys = new Set<string>()
  #spareBuffers: Buffer[] = []
  #bytes = 0
  #memoryBytes = 0
  #files = 0
  #addedMs = Number.NEGATIVE_INFINITY
  #prepared: Promise<void> | undefined
  #pausedUntilMs = Number.NEGATIVE_INFINITY

  constructor(private readonly options: ChunkCacheOptions) {}

  get bytes(): number {
    return this.#bytes
  }

  has(key: string): boolean {
    return this.#chunks.has(key)
  }

  /** The caller decrements `users` when it does not need the content any more. */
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
    const needsMemory = this.options.isDiskAlmostFull?.() === true
    const hasRoom = () =>
      this.#bytes + bytes <= this.options.bytesMax &&
      this.#chunks.size < cachedChunksMax &&
      (!needsMemory || this.#fitsInMemory(bytes))
    this.#evict((chunk) => isDone(chunk, nowMs), hasRoom)
    return hasRoom()
  }

  #fitsInMemory(bytes: number): boolean {
    return this.#memoryBytes + memoryFor(bytes) <= Math.min(memoryBytesMax, this.options.bytesMax / 2)
  }

  /** `download` fills its target. */
  add(key: string, bytes: number, download: (target: Buffer) => Promise<void>): void {
    const nowMs = this.options.env.clock.monotonicMs()
    this.#addedMs = nowMs
    const size = memoryFor(bytes)
    const fits = () => this.#fitsInMemory(bytes)
    const isRepeated = this.#droppedKeys.delete(key) && !this.options.isDiskAlmostFull?.()
    if (!isRepeated) this.#evict((each) => each.memoryBytes > 0 && isDone(each, nowMs), fits)
    const chunk = new CachedChunk(bytes, !isRepeated && fits() ? size : 0, nowMs)
    this.#chunks.set(key, chunk)
    this.#bytes += bytes
    this.#memoryBytes += chunk.memoryBytes
    let content: Buffer | File | undefined
    chunk.content = this.downloads.run(async () => {
      const buffer = (size === chunkBytesMax && this.#spareBuffers.pop()) || Buffer.allocUnsafeSlow(size)
      try {
        await download(buffer.subarray(0, bytes))
        content = chunk.memoryBytes > 0 ? buffer : await this.#write(buffer.subarray(0, bytes))
        return content
      } finally {
        chunk.isLoading = false
        if (content !== buffer) this.#spare(buffer)
        if (content === undefined) this.#forget(key, chunk)
      }
    })
    // A chunk that is read ahead has no reader yet.
    chunk.content.catch(nothing)
  }

  #spare(buffer: Buffer): void {
    if (buffer.length === chunkBytesMax && this.#spareBuffers.length < downloadsMax) this.#spareBuffers.push(buffer)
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

  /** Frees what is not in use. */
  expire(): void {
    const nowMs = this.options.env.clock.monotonicMs()
    // Each new buffer of this size starts a collection of the whole heap.
    if (nowMs - this.#addedMs > abandonedMs) this.#spareBuffers = []
    this.#evict((chunk) => nowMs - chunk.usedMs > (chunk.memoryBytes > 0 ? abandonedMs : expiryMs))
    if (this.options.isDiskAlmostFull?.()) this.#evict((chunk) => chunk.memoryBytes === 0)
  }

  #evict(mayGo: (chunk: CachedChunk) => boolean, isEnough = () => false): void {
    for (const [key, chunk] of this.#chunks) {
      if (isEnough()) return
      if (chunk.users === 0 && !chunk.isLoading && mayGo(chunk)) void this.#remove(key, chunk)
    }
  }

  #forget(key: string, chunk: CachedChunk): void {
    if (this.#chunks.get(key) !== chunk) return
    this.#chunks.delete(key)
    this.#bytes -= chunk.bytes
    this.#memoryBytes -= chunk.memoryBytes
  }

  async #remove(key: string, chunk: CachedChunk): Promise<void> {
    this.#forget(key, chunk)
    if (chunk.memoryBytes > 0) this.#droppedKeys.add(key)
    if (this.#droppedKeys.size > droppedKeysMax) this.#droppedKeys.delete(this.#droppedKeys.values().next().value!)
    const content = await chunk.content.catch(() => undefined)
    if (Buffer.isBuffer(content)) this.#spare(content)
    else if (content !== undefined) await this.#delete(content)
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
