/**
 * Delivers the jobs of a queue with priorities: `job-order.ts` orders them, and `job-reads.ts` reads them.
 *
 * All ready jobs wait outside the window. A job returns to it only to be acquired at once, or to become a dead letter.
 */
import type { Offset } from "../../core/base/ids.js"
import type { ErrorCode } from "../../core/protocol/errors.js"
import type { ShareSettings } from "../requests/share-settings.js"
import { Acquisition, type Demand } from "./acquisition.js"
import type { Acquired, DeliveryOrder, OrderHost, Room, Wanted } from "./delivery-order.js"
import type { ReadyLevel } from "./job-choice.js"
import type { JobOrder, ReadyJobs } from "./job-order.js"
import { JobReads } from "./job-reads.js"
import type { LoadedPartition } from "./loaded-partition.js"
import type { Lock, Run } from "./runs.js"
import type { StateBatch } from "./state-client.js"

/**
 * A partition delivers nothing while it reads new records. For this time its tenants keep their places, because a slow
 * tenant would otherwise gain one at each such moment.
 */
const resumesWithinMs = 50

export class PriorityOrder implements DeliveryOrder {
  readonly #reads: JobReads
  #reading: Promise<ErrorCode | undefined> | undefined
  #isStopped = false
  /** When it last had jobs for a fetch. */
  #offeredMs = Number.NEGATIVE_INFINITY

  /** `key-scan.ts` notes the jobs in `jobs`. */
  constructor(
    private readonly loaded: Pick<LoadedPartition, "window" | "read">,
    private readonly host: OrderHost,
    private readonly jobs: JobOrder,
  ) {
    this.#reads = new JobReads(loaded, host.chunks)
  }

  get hasReady(): boolean {
    return this.jobs.readyUpTo(1) > 0
  }

  get resumesSoon(): boolean {
    return this.hasReady && this.host.env.clock.monotonicMs() < this.#offeredMs + resumesWithinMs
  }

  waits(batch: StateBatch, keepsTurn: boolean): void {
    this.jobs.place(batch, keepsTurn)
  }

  acquiring({ first, last }: Run): void {
    this.jobs.setRunning(first, last, true)
  }

  unlocked({ first, last }: Run): void {
    this.jobs.setRunning(first, last, false)
  }

  recalled(offset: Offset): void {
    this.jobs.take(offset)
  }

  finished(first: Offset, last: Offset): void {
    this.jobs.forget(first, last)
  }

  advance(wallMs: number): number {
    return this.jobs.advance(wallMs) - wallMs
  }

  unseen(): number {
    const allowed = this.host.allowance().jobs
    const count = allowed > 0 ? this.jobs.readyUpTo(allowed) : 0
    if (count > 0) this.#offeredMs = this.host.env.clock.monotonicMs()
    return count
  }

  levels(): Iterator<ReadyLevel, undefined> {
    return this.jobs.levels()
  }

  prepare({ chosen = [] }: Wanted): Promise<ErrorCode | undefined> | undefined {
    if (chosen.every((offset) => this.#reads.has(offset))) return undefined
    this.#reading ??= this.#reads.read(chosen, this.jobs.turns).finally(() => {
      this.#reading = undefined
      if (this.#isStopped) this.#reads.clear()
    })
    return this.#reading
  }

  preparedBytes(): number {
    return Number.POSITIVE_INFINITY
  }

  acquire(demand: Demand, { maxBytes, isFirst }: Room, settings: ShareSettings, lock: Lock): Acquired | undefined {
    const acquisition = new Acquisition(this.loaded.window, demand, settings, lock)
    const batches = new Map<Offset, Buffer>()
    let bytes = 0
    for (const offset of demand.chosen?.slice(0, demand.maxRecords) ?? []) {
      const batch = this.#reads.batchOf(offset)
      bytes += batch?.length ?? 0
      if (batch === undefined || (bytes > maxBytes && !(isFirst && batches.size === 0))) break
      batches.set(offset, batch)
      if (!acquisition.takeWaiting(offset)) break
    }
    if (batches.size === 0) return undefined
    this.host.plan()
    if (!this.hasReady) this.#reads.clear()
    const ranges = acquisition.ranges.sort((a, b) => a.firstOffset - b.firstOffset)
    const records = Buffer.concat(ranges.map(({ firstOffset }) => batches.get(firstOffset)!))
    return { ranges, count: acquisition.count, records }
  }

  readyJobs(max: number): ReadyJobs {
    return this.jobs.readyJobs(max)
  }

  stop(): void {
    this.#isStopped = true
    this.#reads.clear()
  }
}
