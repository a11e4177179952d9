/**
 * Finds the unfinished jobs that redrives have stored in one partition, by their keys. It reads each unfinished record
 * once, and only after a waiter has asked.
 *
 * It also notes the records of open and aborted transactions, so that these delay only the answers for their own keys.
 */
import { hash } from "node:crypto"
import type { LeaderEpoch, Offset } from "../../core/base/ids.js"
import { within } from "../../core/env/waiting.js"
import { Chunk } from "./chunk.js"
import type { ChunkReader } from "./chunk-reader.js"
import { firstPlaceOf, jobKeyOf } from "./job-origins.js"
import { type JobProgress, progressAt } from "./job-progress.js"
import type { LoadedPartition } from "./loaded-partition.js"
import { outcomeKey } from "./outcome-contract.js"
import { UnfinishedOffsets } from "./unfinished-offsets.js"
import { nameOf } from "./unique-jobs.js"

export interface RedrivenJob extends JobProgress {
  /** Where it was before the redrive. */
  readonly firstOffset: Offset
}

/** `none`: all such jobs of the key are stored as finished. `again`: the question must be repeated. */
export type FoundRedriven = RedrivenJob | "none" | "again"

/** For the leader of a retry topic. */
export interface RetryQuestion {
  readonly topic: string
  readonly leaderEpoch: LeaderEpoch
  readonly firstPartition: number
  readonly keys: readonly string[]
}

interface Entry {
  /** See `idOf`. */
  readonly id: number
  readonly offset: Offset
  readonly firstOffset: Offset
}

const readBytes = 512 << 10
/** A question waits so long for the reads and for the state, and is then repeated. */
const waitMsMax = 100
/** Of one partition, with 24 bytes each outside the heap. Further jobs are read when earlier ones have finished. */
const notedJobsMax = 2_000_000
/** A smaller part also takes the jobs of the next read. */
const partJobsMin = 1000
const idBytes = 6

const idOf = (firstPartition: number, key: string): number =>
  hash("sha256", `${firstPartition} ${key}`, "buffer").readUIntBE(0, idBytes)

/** The jobs of consecutive reads, in the order of their ids. */
class Part {
  readonly lastOffset: Offset
  readonly #ids: Float64Array
  readonly #offsets: Float64Array
  readonly #firstOffsets: Float64Array

  constructor(entries: Entry[]) {
    this.lastOffset = entries.at(-1)!.offset
    entries.sort((a, b) => a.id - b.id)
    this.#ids = Float64Array.from(entries, ({ id }) => id)
    this.#offsets = Float64Array.from(entries, ({ offset }) => offset)
    this.#firstOffsets = Float64Array.from(entries, ({ firstOffset }) => firstOffset)
  }

  get size(): number {
    return this.#ids.length
  }

  all(): Entry[] {
    return this.#between(0, this.size)
  }

  withId(id: number): Entry[] {
    return this.#between(this.#indexOf(id), this.#indexOf(id + 1))
  }

  #between(from: number, to: number): Entry[] {
    const entries: Entry[] = []
    for (let at = from; at < to; at++)
      entries.push({ id: this.#ids[at]!, offset: this.#offsets[at]!, firstOffset: this.#firstOffsets[at]! })
    return entries
  }

  /** The index of the first id from this one on. */
  #indexOf(id: number): number {
    let [low, high] = [0, this.size]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.#ids[middle]! < id) low = middle + 1
      else high = middle
    }
    return low
  }
}

export class RedrivenJobs {
  /** In the order of the log. */
  #parts: Part[] = []
  #count = 0
  /** All unfinished records before it are read. */
  #offset: Offset = 0
  #reading: Promise<void> | undefined

  constructor(
    private readonly loaded: LoadedPartition,
    private readonly chunks: ChunkReader,
    private readonly onBroken: (error: unknown) => void,
  ) {}

  /** Includes all redrives that were committed before the call. `keys`: see `outcomeKey`. */
  async find(firstPartition: number, keys: readonly string[]): Promise<FoundRedriven[]> {
    const { env, partition, writer } = this.loaded
    const unanswered = keys.map((): FoundRedriven => "again")
    if (!partition.offsets.knowsCommitted) return unanswered
    const end = partition.highWatermark
    this.#forgetFinishedParts()
    if (this.#offset < end) await within(env.timers, waitMsMax, (this.#reading ??= this.#read().catch(this.onBroken)))
    const isRead = this.#offset >= end
    const found: FoundRedriven[] = []
    for (const key of keys) found.push((await this.#newestOf(idOf(firstPartition, key))) ?? (isRead ? "none" : "again"))
    return (await writer.isStoredWithin(waitMsMax)) ? found : unanswered
  }

  async #newestOf(id: number): Promise<RedrivenJob | "again" | undefined> {
    const { env, window, endOffset, read } = this.loaded
    const entries = this.#parts.flatMap((part) => part.withId(id))
    for (const { offset, firstOffset } of entries.sort((a, b) => b.firstOffset - a.firstOffset)) {
      const progress = progressAt(window, offset, env.clock.wallMs())
      if (progress === undefined) continue
      if (offset >= endOffset()) return "again"
      // The window does not know yet whether the transaction of this record was aborted.
      if ((window.runs.at(offset)?.state ?? "unread") === "unread") {
        const chunk = await read(offset, 1)
        if (!(chunk instanceof Chunk)) return "again"
        if (chunk.batches[chunk.indexAt(offset)]?.isAborted !== false) continue
      }
      return { ...progress, firstOffset }
    }
    return undefined
  }

  async #read(): Promise<void> {
    const { env, partition } = this.loaded
    // The caller stores the promise first.
    await undefined
    while ((this.#offset = this.#openFrom(this.#offset)) < partition.highWatermark && this.#count < notedJobsMax) {
      const chunk = await this.chunks.read(partition, this.#offset, readBytes, "read_uncommitted")
      if (!(chunk instanceof Chunk)) break
      this.#note(chunk)
      this.#offset = chunk.last + 1
      // A read from memory does not let other requests run.
      await env.longWork.pause()
    }
    this.#reading = undefined
  }

  #note(chunk: Chunk): void {
    const entries: Entry[] = []
    for (const { offset, record } of chunk.recordsFrom(this.#offset)) {
      const place = record && firstPlaceOf(record, this.loaded)
      const key = place && jobKeyOf(record, this.loaded)
      if (!key) continue
      entries.push({
        id: idOf(place.partition, outcomeKey(place.topic, nameOf(key))),
        offset,
        firstOffset: place.offset,
      })
    }
    if (entries.length === 0) return
    this.#count += entries.length
    const earlier = (this.#parts.at(-1)?.size ?? partJobsMin) < partJobsMin ? this.#parts.pop()!.all() : []
    this.#parts.push(new Part([...earlier, ...entries]))
  }

  #forgetFinishedParts(): void {
    let first = 0
    this.#parts = this.#parts.filter(({ lastOffset, size }) => {
      const isOpen = this.#openFrom(first) <= lastOffset
      if (!isOpen) this.#count -= size
      first = lastOffset + 1
      return isOpen
    })
  }

  #openFrom(from: Offset): Offset {
    return new UnfinishedOffsets(this.loaded.window).from(from)
  }
}
