/** Counts durations in the buckets of a histogram, with little processor time and no allocation. */

/** Upper limits in milliseconds. The last bucket has no limit. */
export const latencyBoundsMs = [0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000] as const

/** The present counts. */
export interface LatencyCounts {
  /** One count per limit, and one for larger values. Not cumulative. */
  readonly counts: readonly number[]
  readonly sumMs: number
}

export class Latency {
  readonly #counts = new Float64Array(latencyBoundsMs.length + 1)
  #sumMs = 0

  record(tookMs: number): void {
    let index = 0
    while (index < latencyBoundsMs.length && tookMs > latencyBoundsMs[index]!) index++
    this.#counts[index]!++
    this.#sumMs += tookMs
  }

  counts(): LatencyCounts {
    return { counts: [...this.#counts], sumMs: this.#sumMs }
  }
}
