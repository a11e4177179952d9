/**
 * Runs functions at their deadlines, each under a key. Moving a deadline to a later time is cheap.
 *
 * A heartbeat only stores the new time. The queue is changed when the old time is reached. A scheduled function runs
 * once, not before its deadline, unless it is cancelled or scheduled again.
 */
import { DeadlineQueue, Expiring } from "../../core/env/deadline-queue.js"
import type { Clock, Timers } from "../../core/env/env.js"

/** Its `dueMs` is at or before its deadline. */
class Entry extends Expiring {
  constructor(
    private readonly reached: (entry: Entry) => void,
    readonly key: string,
    public deadlineMs: number,
    public run: () => void,
  ) {
    super()
  }

  expire(): void {
    this.reached(this)
  }
}

export class Deadlines {
  readonly #entries = new Map<string, Entry>()
  readonly #queue: DeadlineQueue

  constructor(
    private readonly clock: Clock,
    timers: Timers,
  ) {
    this.#queue = new DeadlineQueue(clock, timers)
  }

  get size(): number {
    return this.#entries.size
  }

  /** Runs `run` after `delayMs` of monotonic time. Replaces the entry with this key. */
  schedule(key: string, delayMs: number, run: () => void): void {
    const deadlineMs = this.clock.monotonicMs() + delayMs
    let entry = this.#entries.get(key)
    if (entry === undefined) this.#entries.set(key, (entry = new Entry(this.#reached, key, deadlineMs, run)))
    entry.deadlineMs = deadlineMs
    entry.run = run
    if (deadlineMs < entry.dueMs) this.#queue.add(entry, deadlineMs)
  }

  cancel(key: string): void {
    const entry = this.#entries.get(key)
    if (entry === undefined) return
    this.#queue.remove(entry)
    this.#entries.delete(key)
  }

  clear(): void {
    this.#queue.clear()
    this.#entries.clear()
  }

  readonly #reached = (entry: Entry): void => {
    if (entry.deadlineMs > entry.dueMs) {
      this.#queue.add(entry, entry.deadlineMs)
      return
    }
    this.#entries.delete(entry.key)
    entry.run()
  }
}
