/**
 * Shares one event loop between requests and all long work, such as compaction or the replay of metadata.
 *
 * Work calls `step` between its steps. All work together has one slice of time in a turn of the event loop. Work that
 * finds the slice used up waits in a queue, and the queues take turns. Each piece of work has one place at most, so the
 * limits of connections and requests also bound the queues.
 *
 * A response needs several turns, and a slice in each of them would delay it several times. So while requests arrive, a
 * turn without long work follows each slice, and a rest follows a step that was much too long. Without requests, the
 * slices follow each other at once.
 */
import type { Clock, Timers } from "./env.js"

export const sliceMs = 1
/** If requests fill the thread, a slice grows to this share of their turn, so that long work still ends. */
const busyShare = 1 / 4
export const sliceMsMax = 8
/** A simulated or manual clock stands still during work. Then this number of steps ends a slice. */
export const stepsPerSlice = 100
/** The length of a rest, as a share of the slice before it. */
const restShare = 1 / 2
export const restMsMax = 50

/**
 * The order in which the queues continue. "cluster" is for metadata and new connections to a controller, and "brokers"
 * for those between brokers. Both come before each of the others.
 */
const order = [
  "cluster",
  "brokers",
  "other",
  "cluster",
  "brokers",
  "handshakes",
  "cluster",
  "brokers",
  "logins",
] as const
export type WorkKind = (typeof order)[number]

interface Waiting {
  readonly run: () => void
  /** It comes from `pause`. */
  readonly isAwaited: boolean
  readonly isGivenUp?: (() => boolean) | undefined
}

export class LongWork {
  readonly #queues: Record<WorkKind, Waiting[]> = { cluster: [], brokers: [], other: [], handshakes: [], logins: [] }
  #waiting = 0
  /** Index in `order`. */
  #place = 0
  /** "used": the slice of this turn is over. "due": the next slice belongs to waiting work. */
  #state: "idle" | "open" | "used" | "due" = "idle"
  #beganMs = 0
  #limitMs = sliceMs
  #lastStepMs = 0
  /** Steps since the clock has moved. */
  #steps = 0
  #hasRequests = false

  constructor(
    private readonly clock: Pick<Clock, "monotonicMs">,
    private readonly timers: Timers,
  ) {}

  /** Call it for each request that is not long work itself. */
  requestArrived(): void {
    this.#hasRequests = true
  }

  /** Counts a step. True: continue only after `pause` or `later`. */
  mustPause(): boolean {
    if (this.#state === "idle") this.#open(sliceMs)
    else if (this.#state !== "open") return true
    const nowMs = this.clock.monotonicMs()
    this.#steps = nowMs === this.#lastStepMs ? this.#steps + 1 : 1
    this.#lastStepMs = nowMs
    if (nowMs - this.#beganMs < this.#limitMs && this.#steps < stepsPerSlice) return false
    this.#state = "used"
    return true
  }

  /** Call it between two steps. Wait for the returned promise; undefined: continue at once. */
  step(kind?: WorkKind): Promise<void> | undefined {
    return this.mustPause() ? this.pause(kind) : undefined
  }

  /** Resolves in a later slice. Do the next step directly after the `await`, so that its time is counted. */
  pause(kind: WorkKind = "other"): Promise<void> {
    return new Promise((run) => this.#add({ run, isAwaited: true }, kind))
  }

  /**
   * Calls `run` in a later slice, which no other waiting work shares. So `run` may also only start its step. Work that
   * `isGivenUp` by then needs no slice: clients that time out and try again would otherwise fill the queue.
   */
  later(run: () => void, kind: WorkKind = "other", isGivenUp?: () => boolean): void {
    this.#add({ run, isAwaited: false, isGivenUp }, kind)
  }

  #add(waiting: Waiting, kind: WorkKind): void {
    this.#queues[kind].push(waiting)
    this.#waiting++
    if (this.#state === "idle") this.#open(sliceMs)
  }

  /** Like `Promise.all(items.map(convert))`, with each item as a step. The first item never waits. */
  async map<T, R>(items: readonly T[], convert: (item: T, index: number) => R | Promise<R>): Promise<R[]> {
    const results: (R | Promise<R>)[] = []
    let hasPromises = false
    for (const item of items) {
      if (results.length > 0 && this.mustPause()) await this.pause()
      const result = convert(item, results.length)
      results.push(result)
      if (!(result instanceof Promise)) continue
      hasPromises = true
      // The error is thrown below. Without a handler until then, it would end the process.
      result.catch(() => {})
    }
    return (hasPromises ? await Promise.all(results) : results) as R[]
  }

  #open(limitMs: number): void {
    this.#state = "open"
    this.#beganMs = this.clock.monotonicMs()
    this.#limitMs = limitMs
    this.#steps = 0
    this.timers.soon(() => this.#turnEnded())
  }

  #turnEnded(): void {
    const nowMs = this.clock.monotonicMs()
    // Work does not report the end of its last step, so an open slice counts until now.
    const tookMs = (this.#state === "used" ? this.#lastStepMs : nowMs) - this.#beganMs
    const hasRequests = this.#hasRequests
    this.#hasRequests = false
    this.#state = this.#waiting === 0 ? "idle" : "due"
    if (this.#waiting === 0) return
    if (!hasRequests) this.#continue(this.#beganMs + tookMs)
    else if (tookMs < 2 * this.#limitMs) this.timers.soon(() => this.#continue(nowMs))
    else {
      const restMs = Math.min(tookMs * restShare, restMsMax)
      // A slice that began in a timer would end in the same turn.
      this.timers.after(restMs, () => this.timers.soon(() => this.#continue(nowMs + restMs)))
    }
  }

  /** Opens a slice for the next queue. Others have kept the thread busy since `dueMs`. */
  #continue(dueMs: number): void {
    this.#open(Math.min(Math.max(sliceMs, (this.clock.monotonicMs() - dueMs) * busyShare), sliceMsMax))
    const queue = this.#nextQueue()
    while (queue.length > 1 && queue[0]!.isGivenUp?.()) this.#runFirst(queue)
    if (queue[0]!.isAwaited) void this.#resume(queue)
    else {
      this.#runFirst(queue)
      this.mustPause()
    }
  }

  /** Resumes paused work until the slice is used up. Work that pauses again waits for another slice. */
  async #resume(queue: Waiting[]): Promise<void> {
    for (let left = queue.length; left > 0 && queue[0]?.isAwaited === true; left--) {
      this.#runFirst(queue)
      // The resumed work runs first.
      await Promise.resolve()
      if (this.mustPause()) return
    }
  }

  #runFirst(queue: Waiting[]): void {
    this.#waiting--
    queue.shift()!.run()
  }

  #nextQueue(): Waiting[] {
    for (;;) {
      const queue = this.#queues[order[this.#place]!]
      this.#place = (this.#place + 1) % order.length
      if (queue.length > 0) return queue
    }
  }
}
