/** Limits the time of one call, and pauses its work every few milliseconds so that the broker can serve requests. */
import type { Env } from "../env/env.js"

/** The cost of one record can be a microsecond or many milliseconds, so the steps of `WorkSlices` do not fit. */
const sliceMs = 3

export class WorkTime {
  readonly #beganMs: number
  #nowMs: number
  #pauseAtMs: number

  constructor(
    private readonly env: Env,
    private readonly msMax = Number.POSITIVE_INFINITY,
  ) {
    this.#beganMs = this.#nowMs = env.clock.monotonicMs()
    this.#pauseAtMs = this.#nowMs + sliceMs
  }

  /** As of the last step. */
  get usedMs(): number {
    return this.#nowMs - this.#beganMs
  }

  get isOver(): boolean {
    return this.usedMs >= this.msMax
  }

  /** Each item is one step. */
  async map<T, R>(items: readonly T[], convert: (item: T, index: number) => R): Promise<R[]> {
    const results: R[] = []
    for (const item of items) {
      results.push(convert(item, results.length))
      const pause = this.step()
      if (pause !== undefined) await pause
    }
    return results
  }

  /** Call it after each step. Wait for the returned promise; undefined: continue at once. */
  step(): Promise<void> | undefined {
    this.#nowMs = this.env.clock.monotonicMs()
    if (this.#nowMs < this.#pauseAtMs) return undefined
    return new Promise((resolve) =>
      this.env.timers.soon(() => {
        this.#pauseAtMs = this.env.clock.monotonicMs() + sliceMs
        resolve()
      }),
    )
  }
}
