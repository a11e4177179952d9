/** Counts the HTTP requests of a route by status, and measures their durations, for the metrics. */
import { Latency, type LatencyCounts } from "../observe/latency.js"

/** `2xx` and so on, by the first digit. */
const classes = 6

export interface RouteUsage extends LatencyCounts {
  readonly byClass: readonly number[]
}

export class RouteCounts {
  readonly #byClass = new Float64Array(classes)
  readonly #latency = new Latency()

  constructor(readonly route: string) {}

  answered(status: number, tookMs: number): void {
    this.#byClass[Math.min(classes - 1, Math.floor(status / 100))]!++
    this.#latency.record(tookMs)
  }

  usage(): RouteUsage {
    return { byClass: [...this.#byClass], ...this.#latency.counts() }
  }
}
