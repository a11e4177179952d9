/**
 * Virtual time: a queue of events, and a clock that jumps from one event to the next.
 *
 * Each event runs together with all its microtasks, so that promises of different events never mix. Events that are due
 * at the same time run in an order drawn from the seed.
 */
import { drain, drainWorks, inOwnTurn } from "./drain.js"
import type { SeededRandom } from "./random.js"
import type { Trace } from "./trace.js"

/**
 * The process or machine to which an event belongs. Events of dead owners are dropped; events of paused owners wait for
 * the end of the pause.
 */
export interface Owner {
  readonly name: string
  alive: boolean
  pausedUntilNs: number
  readonly turned?: (() => void) | undefined
}

export interface ScheduledEvent {
  cancel(): void
}

class Entry implements ScheduledEvent {
  constructor(
    readonly scheduler: Scheduler,
    readonly tiebreak: number,
    readonly sequence: number,
    readonly owner: Owner,
    readonly what: string,
    readonly payload: number,
    public run: (() => void) | undefined,
  ) {}

  cancel(): void {
    if (this.run === undefined) return
    this.run = undefined
    this.scheduler.cancelled()
  }
}

export interface RunLimits {
  /** Maximum number of events. More events mean an endless loop, and the run fails. */
  eventsMax?: number
  /** Maximum virtual time of the run. After it the run fails. */
  virtualMsMax?: number
  /** Runs a turn of the event loop. Can change the globals of the process for the code of this run only. */
  aroundTurn?: (turn: () => void) => void
}

/** Thrown when the scenario waits for an event that can no longer happen, or runs in an endless loop. */
export class StuckError extends Error {
  override name = "StuckError"
}

const eventsPerTurn = 8192

/** With fewer cancelled events, the heap is not cleaned up. */
const cancelledLeast = 256

export class Scheduler {
  nowNs = 0
  eventCount = 0
  #sequence = 0
  /**
   * A heap with the next event first. The due times are in a separate array, because most comparisons need only them.
   */
  #heap: Entry[] = []
  #times = new Float64Array(1024)
  #cancelled = 0
  #running = false
  /** Called for every added event. Used by a driver that runs the events from outside. */
  onAdded: (() => void) | undefined
  /** Called before every event. The event and its microtasks run until the next call. For measurements. */
  onEvent: ((owner: Owner, what: string) => void) | undefined

  constructor(
    readonly random: SeededRandom,
    readonly trace: Trace,
  ) {}

  get nowMs(): number {
    return this.nowNs / 1e6
  }

  after(delayNs: number, owner: Owner, what: string, run: () => void, payload = 0): ScheduledEvent {
    const timeNs = this.nowNs + Math.max(0, Math.floor(delayNs))
    const entry = new Entry(this, this.random.next() >>> 1, this.#sequence++, owner, what, payload, run)
    this.#push(entry, timeNs)
    this.onAdded?.()
    return entry
  }

  /** Time of the next event; undefined if there is none. */
  get nextNs(): number | undefined {
    for (;;) {
      const next = this.#heap[0]
      if (next === undefined) return undefined
      if (next.run !== undefined && next.owner.alive) return this.#times[0]
      if (next.run === undefined) this.#cancelled -= 1
      this.#pop()
    }
  }

  /** Moves the time forward without running events. Events that were due in between are late. */
  passTo(timeNs: number): void {
    this.nowNs = Math.max(this.nowNs, timeNs)
  }

  /** Adds an entry to the trace that is not an event. */
  note(owner: string, what: string, payload = 0): void {
    this.trace.record(this.eventCount, this.nowNs, owner, what, payload)
  }

  /** Runs the next event; returns false if there is none. Callbacks of promises that it settled have not run yet. */
  step(): boolean {
    for (;;) {
      const timeNs = this.#times[0]!
      const entry = this.#pop()
      if (entry === undefined) return false
      if (entry.run === undefined) this.#cancelled -= 1
      if (entry.run === undefined || !entry.owner.alive) continue
      if (entry.owner.pausedUntilNs > timeNs) {
        this.#push(entry, entry.owner.pausedUntilNs)
        continue
      }
      this.nowNs = Math.max(this.nowNs, timeNs)
      this.eventCount += 1
      this.trace.record(this.eventCount, this.nowNs, entry.owner.name, entry.what, entry.payload)
      const run = entry.run
      entry.run = undefined
      this.onEvent?.(entry.owner, entry.what)
      run()
      entry.owner.turned?.()
      return true
    }
  }

  /**
   * Runs `main` and all events until its promise settles, and returns its result or error. Throws `StuckError` when no
   * events are left or a limit is exceeded, and passes on errors that events throw. Only one run at a time is possible.
   */
  run<T>(main: () => Promise<T>, limits: RunLimits = {}): Promise<T> {
    const eventsMax = this.eventCount + (limits.eventsMax ?? Number.POSITIVE_INFINITY)
    const untilNs = this.nowNs + (limits.virtualMsMax ?? Number.POSITIVE_INFINITY) * 1e6
    if (this.#running) throw new Error("the scheduler already runs")
    this.#running = true
    return new Promise<T>((resolve, reject) => {
      let settled = false
      const finish = (settle: () => void) => {
        settled = true
        this.#running = false
        settle()
      }
      const around = limits.aroundTurn ?? ((turn: () => void) => turn())
      const oneTurn = (events: number) => around(() => someEvents(events))
      const someEvents = (events: number) => {
        try {
          for (let i = 0; i < events && !settled; i++) {
            if (this.eventCount >= eventsMax) throw new StuckError(`not finished after ${this.eventCount} events`)
            if (!this.step())
              throw new StuckError(`nothing is left to happen at ${this.nowMs} ms, but it is not finished`)
            if (this.nowNs > untilNs) throw new StuckError(`not finished at ${this.nowMs} ms of virtual time`)
            if (events > 1) drain()
          }
        } catch (error) {
          finish(() => reject(error))
        }
      }
      inOwnTurn(() => {
        const events = drainWorks() ? eventsPerTurn : 1
        const turn = () => {
          if (settled) return
          oneTurn(events)
          if (!settled) inOwnTurn(turn)
        }
        around(() => {
          try {
            main().then(
              (value) => finish(() => resolve(value)),
              (error) => finish(() => reject(error)),
            )
          } catch (error) {
            finish(() => reject(error))
          }
          if (events > 1) drain()
        })
        // If `drain` does not work, the turn must end before the microtasks of `main` run.
        if (events > 1) turn()
        else inOwnTurn(turn)
      })
    })
  }

  /** Most requests have a deadline that is never reached: without this, cancelled events would be most of the queue. */
  cancelled(): void {
    this.#cancelled += 1
    if (this.#cancelled < cancelledLeast || this.#cancelled * 2 < this.#heap.length) return
    const entries = this.#heap
    const times = this.#times.slice(0, entries.length)
    this.#heap = []
    this.#cancelled = 0
    for (const [at, entry] of entries.entries())
      if (entry.run !== undefined && entry.owner.alive) this.#push(entry, times[at]!)
  }

  #isBefore(timeNs: number, entry: Entry, at: number): boolean {
    const otherNs = this.#times[at]!
    if (timeNs !== otherNs) return timeNs < otherNs
    const other = this.#heap[at]!
    return entry.tiebreak !== other.tiebreak ? entry.tiebreak < other.tiebreak : entry.sequence < other.sequence
  }

  #push(entry: Entry, timeNs: number): void {
    const heap = this.#heap
    let at = heap.length
    heap.push(entry)
    if (at === this.#times.length) {
      const times = new Float64Array(2 * at)
      times.set(this.#times)
      this.#times = times
    }
    const times = this.#times
    while (at > 0) {
      const parent = (at - 1) >> 1
      if (!this.#isBefore(timeNs, entry, parent)) break
      heap[at] = heap[parent]!
      times[at] = times[parent]!
      at = parent
    }
    heap[at] = entry
    times[at] = timeNs
  }

  #pop(): Entry | undefined {
    const heap = this.#heap
    const times = this.#times
    const top = heap[0]
    const last = heap.pop()
    const count = heap.length
    if (top === undefined || last === undefined || count === 0) return top
    const lastNs = times[count]!
    let at = 0
    for (;;) {
      let child = 2 * at + 1
      if (child >= count) break
      if (child + 1 < count && this.#isBefore(times[child + 1]!, heap[child + 1]!, child)) child += 1
      if (this.#isBefore(lastNs, last, child)) break
      heap[at] = heap[child]!
      times[at] = times[child]!
      at = child
    }
    heap[at] = last
    times[at] = lastNs
    return top
  }
}
