/**
 * Knows whether a run has slow jobs, so that one tenant could keep its handlers from the others.
 *
 * Such a run fetches nothing ahead, and passes on the reports of `tenant-reports.ts`. Both cost throughput where all
 * jobs are quick, and there no tenant keeps a handler for long.
 */
export const slowJobMs = 20
/** A slow job that has ended counts for so many times its duration. */
const rememberedDurations = 10

export class SlowJobs {
  #untilMs = Number.NEGATIVE_INFINITY

  ended(startedMs: number, nowMs: number): void {
    const durationMs = nowMs - startedMs
    if (durationMs > slowJobMs) this.#untilMs = Math.max(this.#untilMs, nowMs + rememberedDurations * durationMs)
  }

  /** `oldestStartMs`: of the jobs that run. */
  existAt(nowMs: number, oldestStartMs: number = nowMs): boolean {
    return nowMs < this.#untilMs || nowMs - oldestStartMs > slowJobMs
  }
}
