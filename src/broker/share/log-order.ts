/**
 * Delivers the records of a share partition in the order of the log, and reads them in chunks.
 *
 * Waiting records return to the window when they are due, and `due-turns.ts` chooses among them.
 */
import type { Offset } from "../../core/base/ids.js"
import type { ErrorCode } from "../../core/protocol/errors.js"
import type { ShareSettings } from "../requests/share-settings.js"
import { ChunkAcquisition, type Demand } from "./acquisition.js"
import { Chunk, type ChunkBatch, type SearchedBatch } from "./chunk.js"
import type { Acquired, DeliveryOrder, OrderHost, Room, Wanted } from "./delivery-order.js"
import type { DeliveryWindow } from "./delivery-window.js"
import { DueTurns } from "./due-turns.js"
import { type Lock, type Run, sizeOf } from "./runs.js"
import { isNew } from "./waiting-records.js"

/** A read gets at least this much, for the fetches that follow. */
const readAheadBytes = 128 << 10
/** So many delayed records in one read are removed from the cache of the log. */
const uncachedRecordsMin = 100
/** Waiting records return to the window in steps, so that it stays small. */
const returnedMax = 8000
const returnedStep = 2000

export class LogOrder implements DeliveryOrder {
  readonly resumesSoon = false
  readonly #turns: DueTurns
  #searching: Promise<undefined> | undefined
  #searched: SearchedBatch | undefined
  #reading: Promise<ErrorCode | undefined> | undefined
  #bytesPerRecord = 1024
  #isStopped = false

  constructor(
    private readonly window: DeliveryWindow,
    private readonly host: OrderHost,
  ) {
    this.#turns = new DueTurns(window.waiting)
  }

  get hasReady(): boolean {
    return this.window.sizes.available > 0
  }

  waits(): void {}

  acquiring(run: Run): void {
    if (isNew(run)) this.#turns.newAcquired(sizeOf(run))
  }

  unlocked(): void {}

  recalled(): void {}

  finished(): void {}

  advance(wallMs: number, endOffset: Offset): number {
    const { window } = this
    const { runs, sizes, waiting } = window
    // New jobs leave room for a step of due ones.
    const newMax = Math.min(returnedStep, returnedMax - returnedStep - window.returned)
    if (sizes.available < returnedStep && newMax > 0 && waiting.firstNewOffset < runs.end)
      window.takeBack(waiting.takeNew(newMax))
    if (waiting.dueMs > wallMs) return waiting.dueMs - wallMs
    // In other groups a record waits only once, and a record that hangs stops the new ones.
    const due = this.#turns.take(wallMs, returnedMax - window.returned, {
      next: Math.min(window.nextOffset(), waiting.firstNewOffset),
      hasAvailable: window.isQueue && sizes.available > 0,
      hasUnread: window.isQueue && (sizes.unread > 0 || (window.mayGrow && runs.end < endOffset)),
    })
    window.takeBack(due)
    // The others wait for their turn, which begins with a change of the window.
    return waiting.dueMs <= wallMs ? Number.POSITIVE_INFINITY : waiting.dueMs - wallMs
  }

  /** The number of offsets from the next one that may be acquired to the end of the log or limit. */
  unseen(settings: ShareSettings): number {
    const { window, host } = this
    const next = window.nextOffset()
    if (next === window.runs.end && !window.hasRoom) return 0
    const count = Math.max(0, host.endOffset(settings) - next)
    if (settings.rules === undefined || count === 0) return count
    const { jobs, end } = host.allowance()
    return Math.max(0, Math.min(count, jobs, end - next))
  }

  levels(): undefined {}

  prepare(wanted: Wanted, settings: ShareSettings): Promise<ErrorCode | undefined> | undefined {
    if (this.#searching !== undefined) return this.#searching
    const { maxRecords, maxBytes, minBytes } = wanted
    const unseen = this.unseen(settings)
    const next = this.window.nextOffset()
    const chunk = this.#chunk(settings)
    const isEnough = (chunk: Chunk): boolean =>
      chunk.last - next + 1 >= unseen ||
      chunk.bytesFrom(next) >= maxBytes ||
      (chunk.last - next + 1 >= maxRecords && chunk.bytesFrom(next) >= minBytes)
    if (chunk !== undefined && isEnough(chunk)) return undefined
    const expectedBytes = Math.min(maxRecords, settings.maxLocks) * this.#bytesPerRecord + readAheadBytes
    const bytes = Math.max(readAheadBytes, Math.min(maxBytes, expectedBytes + minBytes))
    this.#reading ??= this.#read(next, bytes, settings).finally(() => (this.#reading = undefined))
    return this.#reading
  }

  preparedBytes(settings: ShareSettings): number {
    const chunk = this.#chunk(settings)
    if (chunk === undefined) return 0
    const next = this.window.nextOffset()
    return chunk.last - next + 1 < this.unseen(settings) ? Number.POSITIVE_INFINITY : chunk.bytesFrom(next)
  }

  acquire(demand: Demand, { maxBytes, isFirst }: Room, settings: ShareSettings, lock: Lock): Acquired | undefined {
    const chunk = this.#chunk(settings)
    if (chunk === undefined) return undefined
    const { window, host } = this
    const end = settings.rules === undefined ? Number.POSITIVE_INFINITY : host.allowance().end
    const next = window.nextOffset()
    if (!isFirst && chunk.slice(next, next).length > maxBytes) return undefined
    const waitingBefore = window.waiting.count
    const wallMs = host.env.clock.wallMs()
    const acquisition = new ChunkAcquisition(window, chunk, demand, settings, lock, wallMs, this.#searched)
    const { ranges, count, unsearched } = acquisition.run(Math.min(chunk.lastWithin(next, maxBytes), end - 1))
    if (unsearched !== undefined) this.#searching ??= this.#search(chunk, unsearched)
    if (this.#searched !== undefined && window.nextOffset() > this.#searched.last) this.#searched = undefined
    const records =
      count === 0 || lock.keepMs > 0
        ? chunk.only(ranges)
        : chunk.slice(ranges[0]!.firstOffset, ranges.at(-1)!.lastOffset)
    if (window.waiting.count - waitingBefore >= uncachedRecordsMin)
      host.partition.log.uncacheBefore(window.nextOffset())
    host.plan()
    if (window.nextOffset() > chunk.last) host.chunks.forget(this)
    else host.chunks.keep(this, chunk)
    return { ranges, count, records }
  }

  readyJobs(): undefined {}

  stop(): void {
    this.#isStopped = true
    this.host.chunks.forget(this)
  }

  /** The kept chunk, if it has the next record. */
  #chunk({ isolation }: ShareSettings): Chunk | undefined {
    const chunk = this.host.chunks.kept(this)
    const fits =
      chunk?.has(this.window.nextOffset()) && (isolation === "read_committed") === (chunk.aborted !== undefined)
    return fits ? chunk : undefined
  }

  async #read(offset: Offset, bytes: number, { isolation }: ShareSettings): Promise<ErrorCode | undefined> {
    const { chunks, partition } = this.host
    const chunk = await chunks.read(partition, offset, bytes, isolation)
    if (!(chunk instanceof Chunk)) return chunk
    this.#bytesPerRecord = Math.ceil(chunk.bytes.length / (chunk.last - chunk.batches[0]!.first + 1))
    if (!this.#isStopped) chunks.keep(this, chunk)
    return undefined
  }

  async #search(chunk: Chunk, batch: ChunkBatch): Promise<undefined> {
    this.#searched = await this.host.chunks.search(chunk, batch).catch((error) => void this.host.onBroken(error))
    this.#searching = undefined
  }
}
