/** Limits the age and the total memory of the records that the journal has and their segments do not. */
import { invariant } from "../../../core/base/assert.js"
import type { Env, Timer } from "../../../core/env/env.js"
import type { JournaledLog, JournalLimits } from "./contract.js"

/** Age alone causes at most this number of writes in each step. With thousands of busy logs, backlogs get older. */
const writesPerStepMax = 10
const stepMs = 20

export class Backlogs {
  /** Monotonic time since when each log waits, the oldest first. */
  readonly #waiting = new Map<JournaledLog, number>()
  #bytes = 0
  #timer: Timer | undefined

  constructor(
    private readonly env: Env,
    private readonly limits: JournalLimits,
    private readonly onRoom: () => void,
  ) {}

  get bytes(): number {
    return this.#bytes
  }

  /** The segments do not keep up, so appends must wait. */
  get isFull(): boolean {
    return this.#bytes > 2 * this.limits.backlogBytes
  }

  /** The backlog of the log needs `bytes` more memory. 0: its write has failed and must be repeated. */
  grew(log: JournaledLog, bytes: number): void {
    this.#bytes += bytes
    if (!this.#waiting.has(log)) this.#waiting.set(log, this.env.clock.monotonicMs())
    this.#timer ??= this.env.timers.after(this.limits.backlogMs, this.#step)
    if (bytes > 0) this.#relieve()
  }

  shrank(bytes: number): void {
    const wasFull = this.isFull
    this.#bytes -= bytes
    invariant(this.#bytes >= 0, "the memory of a backlog was released twice")
    this.#relieve()
    if (wasFull) this.onRoom()
  }

  #relieve(): void {
    if (this.#bytes > this.limits.backlogBytes) this.#writeOldest(1, Number.POSITIVE_INFINITY)
  }

  #writeOldest(count: number, sinceMsMax: number): void {
    for (const [log, sinceMs] of this.#waiting) {
      if (count-- === 0 || sinceMs > sinceMsMax) return
      this.#waiting.delete(log)
      log.writeBacklog()
    }
  }

  readonly #step = (): void => {
    const dueSinceMs = this.env.clock.monotonicMs() - this.limits.backlogMs
    this.#writeOldest(writesPerStepMax, dueSinceMs)
    const [sinceMs] = this.#waiting.values()
    this.#timer =
      sinceMs === undefined ? undefined : this.env.timers.after(Math.max(stepMs, sinceMs - dueSinceMs), this.#step)
  }

  stop(): void {
    this.#timer?.cancel()
    this.#waiting.clear()
  }
}
