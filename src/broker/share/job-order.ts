/**
 * Orders the waiting jobs of one partition in a queue with priorities: the lowest number first, and its tenants in
 * turns. A job that becomes ready joins the end of its priority and tenant.
 *
 * Nothing is stored: `key-scan.ts` notes each unfinished job again at a new leader. Jobs beyond the budget keep the
 * order of the log, and get every second delivery.
 */
import { Heap, type Ranked } from "../../core/base/heap.js"
import type { Offset } from "../../core/base/ids.js"
import { type Linked, Ring } from "../../core/base/ring.js"
import { priorityOf, tenantOf } from "../../core/protocol/job-headers.js"
import type { RecordView } from "../../core/protocol/record-batch.js"
import { StateBatches } from "../coordinator/share/state-batches.js"
import { forEachIn } from "./offset-maps.js"
import type { StateBatch } from "./state-client.js"
import { endedMs } from "./stored-runs.js"
import type { KeyBudget } from "./unique-jobs.js"

/** It is in its lane while it is ready, in the heap while it is delayed, and in neither while a worker has it. */
interface Job extends Linked<Job>, Ranked {
  readonly offset: Offset
  readonly lane: Lane
  /** The end of its delay. */
  rank: number
}

/** The ready jobs of one priority and tenant. */
class Lane extends Ring<Job> implements Linked<Lane> {
  previous: Lane | undefined
  next: Lane | undefined
  unfinished = 0

  constructor(
    readonly priority: number,
    readonly tenant: string,
  ) {
    super()
  }
}

/** The lanes of one priority that have ready jobs. The first one has its turn. */
class Level extends Ring<Lane> implements Ranked {
  heapIndex = -1

  constructor(readonly rank: number) {
    super()
  }
}

export interface ReadyJobs {
  readonly priorities: { readonly priority: number; readonly ready: number }[]
  readonly tenants: { readonly tenant: string; readonly ready: number }[]
}

const noHeaders = { headers: [] }
const laneName = (priority: number, tenant: string): string => `${priority} ${tenant}`

export class JobOrder {
  readonly #jobs = new Map<Offset, Job>()
  readonly #lanes = new Map<string, Lane>()
  readonly #levelsByPriority = new Map<number, Level>()
  readonly #levels = new Heap<Level>()
  readonly #delayed = new Heap<Job>()
  /** The waiting jobs beyond the budget. */
  readonly #unordered = new StateBatches()
  #isTurnOfUnordered = false
  /** All unfinished jobs below it are noted. */
  #end: Offset = 0
  #readyCount = 0
  #wallMs: number = endedMs.released

  constructor(private readonly budget: KeyBudget) {}

  get hasUnordered(): boolean {
    return this.#unordered.size > 0
  }

  /** The number of tenants that take turns now. */
  get turns(): number {
    return this.#levels.first?.size ?? 1
  }

  /** `record` is undefined if it is damaged. */
  note(offset: Offset, record: RecordView | undefined, jobsMax: number): void {
    this.#end = offset + 1
    if (this.budget.used >= jobsMax) return
    const [priority, tenant] = [priorityOf(record ?? noHeaders), tenantOf(record ?? noHeaders)]
    const lane = this.#lanes.getOrInsertComputed(laneName(priority, tenant), () => new Lane(priority, tenant))
    lane.unfinished++
    this.#jobs.set(offset, { offset, lane, rank: 0, heapIndex: -1, previous: undefined, next: undefined })
    this.budget.used++
  }

  /** The jobs wait for the time of the batch. `keepsTurn`: without a delay, they are first for their tenant. */
  place(batch: StateBatch, keepsTurn = false): void {
    for (let offset = batch.firstOffset; offset <= batch.lastOffset && offset < this.#end; offset++) {
      const job = this.#remove(offset)
      if (job === undefined) this.#unordered.add([{ ...batch, firstOffset: offset, lastOffset: offset }])
      else if (batch.notBeforeMs > endedMs.released) {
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
    this.#wallMs = wallMs
    for (let job = this.#delayed.first; job !== undefined && job.rank <= wallMs; job = this.#delayed.first) {
      this.#delayed.remove(job)
      this.#addReady(job)
    }
    const times = [this.#delayed.first?.rank ?? Number.POSITIVE_INFINITY, this.#unordered.earliestMs()]
    return Math.min(...times.filter((ms) => ms > wallMs))
  }

  /** The number of ready jobs, up to `max`. */
  readyUpTo(max: number): number {
    return this.#readyCount >= max ? max : this.#readyCount + this.#dueUnordered(max - this.#readyCount).length
  }

  /** The next ready jobs in their order. Nothing changes before `take`. */
  upcoming(max: number): Offset[] {
    const [ordered, unordered] = [this.#upcomingOrdered(max), this.#dueUnordered(max)]
    if (unordered.length === 0) return ordered
    const lists = this.#isTurnOfUnordered ? [unordered, ordered] : [ordered, unordered]
    return Array.from({ length: max }, (_, at) => lists.flatMap((list) => list[at] ?? []))
      .flat()
      .slice(0, max)
  }

  /** The job no longer waits, and its tenant has had its turn. */
  take(offset: Offset): void {
    const lane = this.#remove(offset)?.lane
    this.#isTurnOfUnordered = lane !== undefined
    const level = lane && this.#levelsByPriority.get(lane.priority)
    if (level !== undefined && level.first === lane) level.first = lane!.next
  }

  /** The jobs are finished. `isStart`: so are all before them. */
  forget(first: Offset, last: Offset, isStart: boolean): void {
    forEachIn(this.#jobs, first, last, (offset) => {
      const { lane } = this.#remove(offset)!
      this.#jobs.delete(offset)
      if (--lane.unfinished === 0) this.#lanes.delete(laneName(lane.priority, lane.tenant))
      this.budget.used--
    })
    if (isStart) this.#unordered.removeBelow(last + 1)
    else if (first === last) this.#unordered.removeAt(first)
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
    this.budget.used -= this.#jobs.size
  }

  #upcomingOrdered(max: number): Offset[] {
    const found: Offset[] = []
    const passed: Level[] = []
    for (let level = this.#levels.first; level !== undefined; level = this.#levels.first) {
      let round: Job[] = []
      for (let lane = level.first!; round.length < Math.min(level.size, max); lane = lane.next!) round.push(lane.first!)
      while (round.length > 0 && found.length < max) {
        for (const job of round) found.push(job.offset)
        round = round.filter((job) => job.next !== job.lane.first).map((job) => job.next!)
      }
      if (found.length >= max) break
      this.#levels.remove(level)
      passed.push(level)
    }
    for (const level of passed) this.#levels.add(level)
    return found.slice(0, max)
  }

  #dueUnordered(max: number): Offset[] {
    const found: Offset[] = []
    for (const { firstOffset, lastOffset } of this.hasUnordered ? this.#unordered.until(this.#wallMs) : [])
      for (let offset = firstOffset; offset <= lastOffset; offset++) if (found.push(offset) >= max) return found
    return found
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

  /** Takes a job out of its place. Undefined: it is beyond the budget. */
  #remove(offset: Offset): Job | undefined {
    const job = this.#jobs.get(offset)
    if (job === undefined) this.#unordered.removeAt(offset)
    else if (job.heapIndex >= 0) this.#delayed.remove(job)
    else if (job.next !== undefined) this.#removeReady(job)
    return job
  }

  #removeReady(job: Job): void {
    const { lane } = job
    lane.remove(job)
    this.#readyCount--
    if (lane.size > 0) return
    const level = this.#levelsByPriority.get(lane.priority)!
    level.remove(lane)
    if (level.size > 0) return
    this.#levels.remove(level)
    this.#levelsByPriority.delete(lane.priority)
  }
}
