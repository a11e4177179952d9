/**
 * Chooses the jobs of the next generation among those that it is offered in the order of the log, in a bounded memory.
 *
 * Ready jobs come first: the lowest priority, its lanes in turns, and in a lane the job that became ready first.
 * The jobs that a lane has in memory take its first turns. Delayed jobs follow by their times.
 */
import type { Offset } from "../../core/base/ids.js"

/** Also without any room, so that each partition makes progress and a few lanes take turns. */
export const chosenJobsMin = 4
/** The offers are sorted when they need so many times the room. */
const offeredShare = 1.5
/** More lanes than this mostly wait for their turns, so that they run low together. */
const cutLanesMax = 1024

export const anyLane = ""

export interface Standing {
  readonly priority: number
  readonly lane: string
  /** Wall time. */
  readonly readyMs: number
}

export interface OfferedJob extends Standing {
  readonly offset: Offset
  /** Undefined: it is no unique job. */
  readonly name: string | undefined
  readonly bytes: number
  /** What the first job of a lane needs in addition. */
  readonly laneBytes: number
  /** Its place in its lane, which the choice sets. */
  turn: number
}

export interface Chosen {
  /** The keys of the unique jobs, and the offsets of the others. */
  readonly names: Set<string>
  readonly keyless: ReadonlySet<Offset>
  readonly bytes: number
  readonly hasLeftOutReady: boolean
  /** The lanes whose ready jobs have not all found room. Empty if they are more than `cutLanesMax`. */
  readonly cutLanes: readonly string[]
}

export class GenerationChoice {
  /** The worst chosen job. Undefined: all offers have found room. */
  #last: OfferedJob | undefined
  #jobs: OfferedJob[] = []
  #bytes = 0
  /** The last chosen job of each lane, as of the last sorting. */
  #lanes = new Map<string, OfferedJob>()
  readonly #cutLanes = new Set<string>()

  constructor(
    private readonly roomBytes: number,
    private readonly wallMs: number,
    private readonly readyInMemory: (lane: string) => number,
  ) {}

  /** False: better jobs fill the room. If the lane is `anyLane`, that holds for all lanes. */
  wants(job: Standing): boolean {
    if (this.#last === undefined) return true
    const before = this.#lanes.get(job.lane)
    const turn = before !== undefined && before.readyMs <= job.readyMs ? before.turn + 1 : this.readyInMemory(job.lane)
    const isWanted = this.#compare(job, turn, this.#last) < 0
    if (!isWanted) this.#leaveOut(job)
    return isWanted
  }

  offer(job: OfferedJob): void {
    this.#jobs.push(job)
    this.#bytes += job.bytes
    if (this.#bytes > this.roomBytes * offeredShare && this.#jobs.length > chosenJobsMin * offeredShare) this.#sort()
  }

  result(): Chosen {
    this.#sort()
    const [names, keyless] = [new Set<string>(), new Set<Offset>()]
    for (const { name, offset } of this.#jobs)
      if (name === undefined) keyless.add(offset)
      else names.add(name)
    const cutLanes = this.#cutLanes.size > cutLanesMax ? [] : [...this.#cutLanes]
    return { names, keyless, bytes: this.#bytes, hasLeftOutReady: this.#cutLanes.size > 0, cutLanes }
  }

  #leaveOut({ lane, readyMs }: Standing): void {
    if (readyMs <= this.wallMs && this.#cutLanes.size <= cutLanesMax) this.#cutLanes.add(lane)
  }

  #compare(job: Standing, turn: number, other: OfferedJob): number {
    const delays = Math.max(job.readyMs, this.wallMs) - Math.max(other.readyMs, this.wallMs)
    return delays || job.priority - other.priority || turn - other.turn || job.readyMs - other.readyMs
  }

  #sort(): void {
    const jobs = this.#jobs.sort((a, b) => a.readyMs - b.readyMs || a.offset - b.offset)
    const turns = new Map<string, number>()
    for (const job of jobs) {
      job.turn = turns.get(job.lane) ?? this.readyInMemory(job.lane)
      turns.set(job.lane, job.turn + 1)
    }
    jobs.sort((a, b) => this.#compare(a, a.turn, b))
    this.#lanes = new Map()
    this.#bytes = 0
    for (const [at, job] of jobs.entries()) {
      const bytes = job.bytes + (job.turn === 0 ? job.laneBytes : 0)
      if (at >= chosenJobsMin && this.#bytes + bytes > this.roomBytes) {
        this.#last = jobs[at - 1]
        for (const left of jobs.splice(at)) this.#leaveOut(left)
        return
      }
      this.#bytes += bytes
      this.#lanes.set(job.lane, job)
    }
  }
}
