/**
 * Metrics of the process: processor time, memory, and the event loop delays of the main thread since the last scrape.
 */
import { monitorEventLoopDelay } from "node:perf_hooks"
import { Samples, type Series } from "../../core/observe/exposition.js"

const resolutionMs = 20
const quantiles = [0.5, 0.99, 1] as const

export class ProcessMetrics {
  readonly #delays = monitorEventLoopDelay({ resolution: resolutionMs })

  constructor() {
    this.#delays.enable()
  }

  samples(): readonly Series[] {
    const samples = new Samples()
    for (const quantile of quantiles) {
      const nanoseconds = quantile === 1 ? this.#delays.max : this.#delays.percentile(100 * quantile)
      // The monitor itself waits this long between two measurements.
      samples.add("ottla_event_loop_delay_seconds", Math.max(0, nanoseconds / 1e9 - resolutionMs / 1000), { quantile })
    }
    this.#delays.reset()
    const { user, system } = process.cpuUsage()
    samples.add("ottla_process_cpu_seconds_total", (user + system) / 1e6)
    samples.add("ottla_process_resident_memory_bytes", process.memoryUsage.rss())
    return samples.finish()
  }
}
