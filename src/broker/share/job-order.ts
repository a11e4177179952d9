/**
 * Orders the waiting jobs of one partition in a queue with priorities, and counts the running ones of each tenant.
 * A job that becomes ready joins the end of its priority and tenant. `job-choice.ts` chooses among the tenants.
 *
 * Nothing is stored: `key-scan.ts` notes each unfinished job again at a new leader. The order ignores the jobs that
 * are not noted, such as those beyond the budget.
 */
import { Heap, type Ranked } from "../../core/base/heap.js"
import type { Offset } from "../../core/base/ids.js"
import { type Linked, Ring } from "../../core/base/ring.js"
import { priorityOf, type TenantId, tenantIdOf, tenantOf } from "../../core/protocol/job-headers.js"
import type { RecordView } from "../../core/protocol/record-batch.js"
import type { BudgetShare } from "./job-budget.js"
import type { ReadyLane, ReadyLevel } from "./job-choice.js"
import { forEachIn } from "./offset-maps.js"
import type { RunningTenants } from "./running-tenants.js"
import type { StateBatch } from "./state-client.js"
import { endedMs } from "./stored-runs.js"

/** It is in its lane while it is ready, in the heap while it is delayed, and in neither while a worker has it. */
interface Job extends Linked<Job>, Ranked {
  readonly offset: Offset
  readonly lane: Lane
  /** The end of its delay. */
  rank: number
}

/** The ready jobs of one priority and tenant. */
class Lane extends Ring<Job> implements Linked<Lane>, ReadyLane {
  previous: Lane | undefined
  next: Lane | undefined
  unfinished = 0
  /** See `JobOrder.watch`. */
  lowSize = -1

  constructor(
    readonly priority: number,
    readonly tenant: string,
    readonly tenantId: TenantId,
  ) {
    super()
  }

  *offsets(): Generator<Offset, undefined> {
    for (const { offset } of this.items()) yield offset
  }
}

/** The lanes of one priority that have ready jobs. The first one has waited longest. */
class Level extends Ring<Lane> implements Ranked, ReadyLevel {
  heapIndex = -1

  constructor(readonly rank: number) {
    super()
  }

  get priority(): number {
    return this.rank
  }

  lanes(): Iterable<Lane> {
    return this.items()
  }
}

export interface ReadyJobs {
  readonly priorities: { readonly priority: number; readonly ready: number }[]
  readonly tenants: { readonly tenant: string; readonly ready: number }[]
}

const noHeaders = { headers: [] }
export const laneName = (priority: number, tenant: string): string => `${priority} ${tenant}`
/** The memory of a job with its entry in a map. */
export const orderedJobBytes = 130
/** The memory of a lane, which can have a level of its own, and of two texts. */
export const laneBytesOf = (tenant: string): number => 250 + 4 * tenant.length

export class JobOrder {
  /** Of all jobs so far, also of those that `kept-jobs.ts` has set aside. */
  bestPriority = Number.POSITIVE_INFINITY
  /** See `watch`. */
  hasLowLane = false
  #watched: Lane[] = []
  readonly #jobs = new Map<Offset, Job>()
  readonly #lanes = new Map<string, Lane>()
  readonly #levelsByPriority = new Map<number, Level>()
  readonly #levels = new Heap<Level>()
  readonly #delayed = new Heap<Job>()
  readonly #running = new Set<Job>()
  #readyCount = 0

  constructor(
    private readonly share: Pick<BudgetShare, "add">,
    private readonly tenants: RunningTenants,
  ) {}

  has(offset: Offset): boolean {
    return this.#jobs.has(offset)
  }

  /** The number of tenants that take turns now. */
  get turns(): number {
    return this.#levels.first?.size ?? 1
  }

  get hasSeveralLanes(): boolean {
    return this.#lanes.size > 1 || this.#watched.length > 1
  }

  readyIn(lane: string): number {
    return this.#lanes.get(lane)?.size ?? 0
  }

  /** Sets `hasLowLane` when one of these lanes has only this share of its present ready jobs left. */
  watch(lanes: readonly string[], lowShare: number): void {
    for (const lane of this.#watched) lane.lowSize = -1
    this.#watched = lanes.flatMap((name) => this.#lanes.get(name) ?? [])
    for (const lane of this.#watched) lane.lowSize = Math.floor(lane.size * lowShare)
    this.hasLowLane = false
  }

  /** Sorts jobs by their priorities, and then by their turns in their lanes. Each step places one job. */
  *sortByTurns(offsets: Offset[]): Generator<void> {
    const turns = new Map<Lane, number>()
    const rounds = new Map<number, Offset[][]>()
    for (const offset of offsets.splice(0)) {
      const lane = this.#jobs.get(offset)?.lane
      if (lane === undefined) continue
      const [turn, own] = [turns.get(lane) ?? 0, rounds.getOrInsertComputed(lane.priority, () => [])]
      turns.set(lane, turn + 1)
      own[turn] ??= []
      yield void own[turn].push(offset)
    }
    for (const priority of Float64Array.from(rounds.keys()).sort())
      for (const round of rounds.get(priority)!) for (const offset of round) yield void offsets.push(offset)
  }

  /** `record` is undefined if it is damaged. */
  note(offset: Offset, record: RecordView | undefined): void {
    const job = record ?? noHeaders
    const [priority, tenant] = [priorityOf(job), tenantOf(job)]
    if (priority < this.bestPriority) this.bestPriority = priority
    const newLane = () => new Lane(priority, tenant, tenantIdOf(job))
    const lane = this.#lanes.getOrInsertComputed(laneName(priority, tenant), newLane)
    this.#jobs.set(offset, { offset, lane, rank: 0, heapIndex: -1, previous: undefined, next: undefined })
    this.share.add(orderedJobBytes + (lane.unfinished++ === 0 ? laneBytesOf(tenant) : 0))
  }

  /** The jobs wait for the time of the batch. `keepsTurn`: without a delay, they are first for their tenant. */
  place(batch: StateBatch, keepsTurn = false): void {
    for (let offset = batch.firstOffset; offset <= batch.lastOffset; offset++) {
      const job = this.#remove(offset)
      if (job === undefined) continue
      if (batch.notBeforeMs > endedMs.released) {
        job.rank = batch.notBeforeMs
        this.#delayed.add(job)
      } else {
        this.#addReady(job)
        if (keepsTurn) job.lane.first = job
      }
    }
  }

  /** Makes the jobs ready whose time has come. Returns the wall time at which the next one is due. */
  advance(wallMs: number): number {
    for (let job = this.#delayed.first; job !== undefined && job.rank <= wallMs; job = this.#delayed.first) {
      this.#delayed.remove(job)
      this.#addReady(job)
    }
    return this.#delayed.first?.rank ?? Number.POSITIVE_INFINITY
  }

  /** The number of ready jobs, up to `max`. */
  readyUpTo(max: number): number {
    return Math.min(this.#readyCount, max)
  }

  /** The ready jobs by their priorities. The order must not change while they are read. */
  *levels(): Generator<ReadyLevel, undefined> {
    yield* this.#levels.ascending()
  }

  /** The job no longer waits, and its tenant has had its turn. */
  take(offset: Offset): void {
    const lane = this.#remove(offset)?.lane
    if (lane === undefined || lane.size === 0) return
    const level = this.#levelsByPriority.get(lane.priority)!
    level.remove(lane)
    level.push(lane)
  }

  /** A worker has got the jobs, or their locks have ended. */
  setRunning(first: Offset, last: Offset, isRunning: boolean): void {
    forEachIn(this.#jobs, first, last, (offset) => this.#setRunning(this.#jobs.get(offset)!, isRunning))
  }

  /** The jobs are finished or set aside. */
  forget(first: Offset, last: Offset): void {
    forEachIn(this.#jobs, first, last, (offset) => {
      const job = this.#remove(offset)!
      const { lane } = job
      this.#setRunning(job, false)
      this.#jobs.delete(offset)
      if (--lane.unfinished === 0) this.#lanes.delete(laneName(lane.priority, lane.tenant))
      this.share.add(-orderedJobBytes - (lane.unfinished === 0 ? laneBytesOf(lane.tenant) : 0))
    })
  }

  /** The `max` best priorities and the `max` largest tenants. */
  readyJobs(max: number): ReadyJobs {
    const [priorities, tenants] = [new Map<number, number>(), new Map<string, number>()]
    const best = new Set(Float64Array.from(this.#levelsByPriority.keys()).sort().subarray(0, max))
    for (const { priority, tenant, size } of this.#lanes.values()) {
      if (size > 0 && best.has(priority)) priorities.set(priority, (priorities.get(priority) ?? 0) + size)
      if (size > 0 && tenant !== "") tenants.set(tenant, (tenants.get(tenant) ?? 0) + size)
    }
    return {
      priorities: [...best].map((priority) => ({ priority, ready: priorities.get(priority)! })),
      tenants: [...tenants]
        .sort((a, b) => b[1] - a[1])
        .slice(0, max)
        .map(([tenant, ready]) => ({ tenant, ready })),
    }
  }

  stop(): void {
    for (const job of this.#running) this.#setRunning(job, false)
  }

  #setRunning(job: Job, isRunning: boolean): void {
    if (this.#running.has(job) === isRunning) return
    if (isRunning) this.#running.add(job)
    else this.#running.delete(job)
    this.tenants.change(job.lane.tenantId, isRunning ? 1 : -1)
  }

  #addReady(job: Job): void {
    const { lane } = job
    lane.push(job)
    this.#readyCount++
    if (lane.size > 1) return
    const level = this.#levelsByPriority.getOrInsertComputed(lane.priority, () => new Level(lane.priority))
    level.push(lane)
    if (level.size === 1) this.#levels.add(level)
  }

  /** Takes a job out of its place. Undefined: it is not noted. */
  #remove(offset: Offset): Job | undefined {
    const job = this.#jobs.get(offset)
    if (job === undefined) return undefined
    if (job.heapIndex >= 0) this.#delayed.remove(job)
    else if (job.next !== undefined) this.#removeReady(job)
    return job
  }

  #removeReady(job: Job): void {
    const { lane } = job
    lane.remove(job)
    this.#readyCount--
    if (lane.size <= lane.lowSize) this.hasLowLane = true
    if (lane.size > 0) return
    const level = this.#levelsByPriority.get(lane.priority)!
    level.remove(lane)
    if (level.size > 0) return
    this.#levels.remove(level)
    this.#levelsByPriority.delete(lane.priority)
  }
}
