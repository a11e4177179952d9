/**
 * Reads batches, aborted transactions and timestamps from the objects of segments. One serves a whole broker.
 *
 * After a seek it downloads only the first block, so that it arrives soon. Then it loads whole chunks into the cache,
 * ahead of the reader. All methods reject with ObjectStoreError, DamagedObjectError or a DiskError of the cache.
 */
import type { Offset } from "../../../core/base/ids.js"
import { Slots } from "../../../core/base/slots.js"
import { DiskError, type Env, isFileRegion, type Payload } from "../../../core/env/env.js"
import { type ObjectStore, ObjectStoreError } from "../../../core/env/objects.js"
import { batchBytes, batchLastOffset, batchMaxTimestamp } from "../../../core/protocol/batch-header.js"
import { nothing } from "../log/log-common.js"
import type { ReadResult } from "../log/log-contract.js"
import { once } from "../log/log-reader.js"
import { firstRecordAtLeast, isWithoutRecords, type TimestampedOffset } from "../segment/timestamp-search.js"
import { type BlockIndex, type BlockRange, blockBytesMax, chunkBytesMax } from "./block-index.js"
import type { CachedChunk, ChunkCache } from "./chunk-cache.js"
import { decodeFooter, decodeTrailer, footerBytes, type Trailer } from "./object-trailer.js"
import { DamagedObjectError, type RemoteObject, type RemoteSegment } from "./remote-segment.js"
import { describeObject, listedSegment } from "./object-description.js"

export type Batches = ReadResult & { ok: true }

export interface WantedBatches {
  readonly offset: Offset
  /** Exclusive. */
  readonly maxOffset: Offset
  readonly maxBytes: number
  readonly minOneMessage: boolean
}

/** Downloads of trailers and of single reads. */
const smallDownloadsMax = 16
/** More than the partitions that the consumers of a broker read at once. */
export const waitingDownloadsMax = 10_000
const chunksAhead = 3
/** A chunk up to this size is downloaded at once also after a seek. */
const smallChunkBytes = 256 * 1024
/** Largest download without the cache, unless one batch is larger. */
const uncachedReadBytesMax = 1024 * 1024
/** The trailer of a segment of 1 GiB has about 400 KiB. */
const trailersBytesMax = 128 * 1024 * 1024
/** Above this size, trailers are dropped that were not used for `trailerUnusedMs`. */
const unusedTrailersBytesMax = 16 * 1024 * 1024
const trailerUnusedMs = 30_000
const trailerOverheadBytes = 1024

export class ObjectReader {
  readonly counts = { requests: 0, bytes: 0, cacheHits: 0, cacheMisses: 0 }
  readonly #smallSlots = new Slots(smallDownloadsMax)
  /** The least recently used one is first. */
  readonly #trailers = new Map<string, { readonly bytes: number; readonly trailer: Promise<Trailer>; usedMs: number }>()
  #trailersBytes = 0
  /** Reads without the cache that are running, so that a repeated fetch does not start another one. */
  readonly #direct = new Map<string, Promise<Buffer>>()

  constructor(
    private readonly env: Env,
    private readonly store: ObjectStore,
    readonly cache: ChunkCache,
  ) {}

  trailer(object: RemoteObject): Promise<Trailer> {
    const { key, segment } = object
    const known = this.#trailers.get(key)
    if (known !== undefined) {
      this.#trailers.delete(key)
      this.#trailers.set(key, known)
      known.usedMs = this.env.clock.monotonicMs()
      return known.trailer
    }
    const trailer = this.#download(key, segment.trailerPosition, segment.trailerBytes).then((bytes) =>
      decodeTrailer(object, bytes),
    )
    const bytes = segment.trailerBytes + trailerOverheadBytes
    this.#trailers.set(key, { bytes, trailer, usedMs: this.env.clock.monotonicMs() })
    this.#trailersBytes += bytes
    this.#limitTrailers()
    trailer.catch(() => this.#forgetTrailer(key))
    return trailer
  }

  #limitTrailers(): void {
    for (const [key, { usedMs }] of this.#trailers) {
      const isUnused = this.env.clock.monotonicMs() - usedMs > trailerUnusedMs
      if (this.#trailersBytes <= (isUnused ? unusedTrailersBytesMax : trailersBytesMax)) return
      this.#forgetTrailer(key)
    }
  }

  #forgetTrailer(key: string): void {
    this.#trailersBytes -= this.#trailers.get(key)?.bytes ?? 0
    this.#trailers.delete(key)
  }

  /** Checks that the store has the object now, by its footer. */
  async verify({ key, segment }: RemoteObject): Promise<void> {
    const position = segment.trailerPosition + segment.trailerBytes - footerBytes
    const footer = decodeFooter(await this.#download(key, position, footerBytes))
    if (footer?.segmentId !== segment.segmentId || footer.trailerChecksum !== segment.trailerChecksum)
      throw new DamagedObjectError(key, "it has another footer")
  }

  /** The copied segment that an object has, by its key and its trailer. Undefined: there is no such object. */
  async describe(key: string): Promise<RemoteSegment | undefined> {
    const bytes = await this.store.size(key)
    const object = bytes === undefined ? undefined : listedSegment({ key, bytes })
    return object && describeObject(this.store, object)
  }

  /**
   * Whole batches from the one with the offset on. Undefined: the object has none below `maxOffset`. `following` gives
   * the next objects of the log.
   */
  async read(
    object: RemoteObject,
    wanted: WantedBatches,
    following: Iterable<RemoteObject>,
  ): Promise<Batches | undefined> {
    const { index } = await this.trailer(object)
    const from = index.blockOf(wanted.offset)
    if (from === index.count) return undefined
    const number = index.chunks.findIndex(({ to }) => from < to)
    const range = index.chunks[number]!
    const fitting = (bytesMax: number): BlockRange => {
      let to = from
      while (to < range.to && index.offset(to + 1) <= wanted.maxOffset && index.size({ from, to: to + 1 }) <= bytesMax)
        to++
      return { from, to }
    }
    const key = chunkKey(object, range)
    const isCached = this.cache.has(key)
    this.counts[isCached ? "cacheHits" : "cacheMisses"]++
    const isSmall = index.size(range) <= smallChunkBytes
    if (isSmall) this.#load(object, index, range)
    if (isCached || isSmall) void this.#readAhead(object, index, number + 1, following)
    const chunk = this.cache.use(key)
    const cached = chunk && (await this.#fromCache(chunk, index, range, fitting(wanted.maxBytes), wanted))
    if (cached !== undefined) return cached === "none" ? undefined : cached
    const bytesMax = this.cache.makeRoom(index.size(range)) ? blockBytesMax : uncachedReadBytesMax
    const blocks = atLeastOne(fitting(Math.min(wanted.maxBytes, bytesMax)))
    const bytes = await this.#blocks(object, index, blocks)
    // After the response, because the first records would have to share the network and the processor with it.
    this.env.timers.soon(() => this.#load(object, index, range))
    return cut(bytes, wanted)
  }

  /** Undefined: the disk has refused the chunk. */
  async #fromCache(
    chunk: CachedChunk,
    index: BlockIndex,
    range: BlockRange,
    blocks: BlockRange,
    wanted: WantedBatches,
  ): Promise<Batches | "none" | undefined> {
    const release = once(() => chunk.users--)
    let isKept = false
    try {
      const content = await chunk.content
      if (content === undefined) return undefined
      const position = index.position(blocks.from) - index.position(range.from)
      const isWhole = blocks.to > blocks.from && wanted.offset === index.offset(blocks.from)
      const bytes = index.size(atLeastOne(blocks))
      const payload = Buffer.isBuffer(content)
        ? content.subarray(position, position + bytes)
        : { file: content, position, length: bytes }
      const batches = isWhole
        ? { ...noBatches(index.offset(blocks.to)), payloads: [payload], bytes, release }
        : cut(await copyOf(payload), wanted)
      isKept = isWhole
      chunk.isReadToEnd = batches === undefined || batches.nextOffset >= index.offset(range.to)
      return batches ?? "none"
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      chunk.isReadToEnd = true
      return undefined
    } finally {
      if (!isKept) release()
    }
  }

  /** Starts the download of a chunk, unless the cache has it or has no room. */
  #load(object: RemoteObject, index: BlockIndex, range: BlockRange): void {
    const [key, bytes] = [chunkKey(object, range), index.size(range)]
    if (this.cache.has(key) || !this.cache.makeRoom(bytes)) return
    this.cache.add(key, bytes, async (target) => {
      await this.#get(object.key, index.position(range.from), target)
      verified(object, index, range, target)
    })
  }

  /** A failure is reported when a reader needs these bytes. */
  async #readAhead(
    object: RemoteObject,
    index: BlockIndex,
    next: number,
    following: Iterable<RemoteObject>,
  ): Promise<void> {
    const load = (owner: RemoteObject, ownIndex: BlockIndex, ranges: readonly BlockRange[]) => {
      for (const range of ranges) if (this.cache.downloads.hasFree) this.#load(owner, ownIndex, range)
    }
    const own = index.chunks.slice(next, next + chunksAhead)
    load(object, index, own)
    let left = chunksAhead - own.length
    const loading: Promise<void>[] = []
    for (const later of following) {
      if (left <= 0 || !this.#smallSlots.hasFree) break
      const count = left
      left -= Math.max(1, Math.ceil(later.segment.bytes / chunkBytesMax))
      loading.push(this.trailer(later).then((each) => load(later, each.index, each.index.chunks.slice(0, count))))
    }
    await Promise.all(loading).catch(nothing)
  }

  /** The first record in `[fromOffset, maxOffset)` with at least this timestamp. */
  async findTimestamp(
    object: RemoteObject,
    timestamp: number,
    fromOffset: Offset,
    maxOffset: Offset,
  ): Promise<TimestampedOffset | undefined> {
    const { index } = await this.trailer(object)
    for (let from = index.blockOf(fromOffset); from < index.count && index.offset(from) < maxOffset; from++) {
      if (index.maxTimestamp(from) < timestamp) continue
      const bytes = await this.#blocks(object, index, { from, to: from + 1 })
      for (let at = 0; at < bytes.length; at += batchBytes(bytes, at)) {
        if (batchMaxTimestamp(bytes, at) < timestamp || batchLastOffset(bytes, at) < fromOffset) continue
        if (isWithoutRecords(bytes, at)) continue
        const batch = bytes.subarray(at, at + batchBytes(bytes, at))
        const found = await firstRecordAtLeast(batch, timestamp, fromOffset, this.env.timers)
        if (found !== undefined) return found.offset < maxOffset ? found : undefined
      }
    }
    return undefined
  }

  #blocks(object: RemoteObject, index: BlockIndex, range: BlockRange): Promise<Buffer> {
    const key = chunkKey(object, range)
    let bytes = this.#direct.get(key)
    if (bytes === undefined) {
      bytes = this.#download(object.key, index.position(range.from), index.size(range))
        .then((downloaded) => verified(object, index, range, downloaded))
        .finally(() => this.#direct.delete(key))
      this.#direct.set(key, bytes)
    }
    return bytes
  }

  async #download(key: string, position: number, length: number): Promise<Buffer> {
    if (this.#smallSlots.waiting >= waitingDownloadsMax)
      throw new ObjectStoreError("unavailable", `${waitingDownloadsMax} reads already wait for ${this.store.name}`)
    return this.#smallSlots.run(async () => {
      const bytes = Buffer.allocUnsafe(length)
      await this.#get(key, position, bytes)
      return bytes
    })
  }

  async #get(key: string, position: number, target: Buffer): Promise<void> {
    this.counts.requests++
    await this.store.get(key, position, target)
    this.counts.bytes += target.length
  }

  /** Frees what is not in use. */
  tidy(): void {
    this.#limitTrailers()
    this.cache.expire()
  }
}

const chunkKey = ({ key }: RemoteObject, { from, to }: BlockRange): string => `${key}:${from}-${to}`

const atLeastOne = ({ from, to }: BlockRange): BlockRange => ({ from, to: Math.max(to, from + 1) })

function verified({ key }: RemoteObject, index: BlockIndex, range: BlockRange, bytes: Buffer): Buffer {
  if (index.matches(range, bytes)) return bytes
  throw new DamagedObjectError(key, `a checksum after byte ${index.position(range.from)} does not match`)
}

async function copyOf(payload: Payload): Promise<Buffer> {
  if (!isFileRegion(payload)) return Buffer.from(payload)
  const { file, position, length } = payload
  const bytes = Buffer.allocUnsafe(length)
  if ((await file.read(bytes, 0, length, position)) < length) throw new DiskError("EIO", "read", file.path)
  return bytes
}

const noBatches = (nextOffset: Offset): Batches => ({
  ok: true,
  payloads: [],
  bytes: 0,
  nextOffset,
  fromMemory: false,
  release: nothing,
})

/** The wanted ones among the batches of verified blocks. Undefined: none of them is below `maxOffset`. */
function cut(bytes: Buffer, { offset, maxOffset, maxBytes, minOneMessage }: WantedBatches): Batches | undefined {
  let start = 0
  while (batchLastOffset(bytes, start) < offset) start += batchBytes(bytes, start)
  if (batchLastOffset(bytes, start) >= maxOffset) return undefined
  let [end, nextOffset] = [start, offset]
  while (end < bytes.length && batchLastOffset(bytes, end) < maxOffset) {
    const size = batchBytes(bytes, end)
    if (end + size - start > maxBytes && !(minOneMessage && end === start)) break
    nextOffset = batchLastOffset(bytes, end) + 1
    end += size
  }
  return { ...noBatches(nextOffset), payloads: end > start ? [bytes.subarray(start, end)] : [], bytes: end - start }
}
