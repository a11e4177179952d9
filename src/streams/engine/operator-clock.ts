/**
 * Keeps the stream time of an operator that closes windows.
 *
 * It is the highest time that the operator has received, but not later than the limit that `TaskProgress` sets.
 */
import type { Step } from "./step.js"
import type { SavedTime } from "./task-context.js"

export class OperatorClock {
  limit = Number.POSITIVE_INFINITY
  readonly #time: SavedTime
  /** The highest time that was received. -1: the stream time has reached it. */
  readonly #ahead: SavedTime

  constructor(
    readonly step: Step,
    name: string,
    /** Called when the time may have advanced without a record. */
    private readonly advanced: () => void,
  ) {
    const { task } = step
    this.#time = task.savedTime("required", name)
    this.#ahead = task.savedTime("optional", name)
    task.clocks.push(this)
    task.idleListeners.push({ step, advance: (to) => this.#advance(to) })
  }

  get value(): number {
    return this.#time.value
  }

  /** What `value` would be without a limit. */
  get highest(): number {
    return Math.max(this.#time.value, this.#ahead.value)
  }

  get isHeldBack(): boolean {
    return this.#ahead.value >= 0
  }

  observe(timestamp: number): void {
    const highest = Math.max(timestamp, this.#ahead.value)
    this.#time.value = Math.max(this.#time.value, Math.min(highest, this.limit))
    this.#ahead.value = highest > this.#time.value ? highest : -1
  }

  raiseLimit(limit: number): void {
    this.limit = limit
    if (this.isHeldBack) this.step.resume(undefined, () => this.#advance(-1))
  }

  #advance(to: number): void {
    this.observe(to)
    this.advanced()
  }
}
