/**
 * Measures the CPU time of synchronous work, without the garbage collection.
 *
 * All simulated nodes share one heap, so its collection grows with the cluster, whichever node runs at that moment.
 * Most of it runs on other threads, which the CPU time of the process includes. Only Linux reports the time of one
 * thread; elsewhere the result is exact only if the machine has a free core for this thread.
 */
import { GCProfiler } from "node:v8"
import { threadCpuMs } from "../harness/thread-cpu.js"

/** Returns a function that ends the measurement and returns its milliseconds. It must be called exactly once. */
export function startStopwatch(): () => number {
  const collections = new GCProfiler()
  collections.start()
  const startCpuMs = threadCpuMs()
  const startMs = performance.now()
  return () => {
    const elapsedMs = performance.now() - startMs
    const usedMs = threadCpuMs() - startCpuMs
    const pausedMs = collections.stop().statistics.reduce((sum, { cost }) => sum + cost / 1000, 0)
    // Both are upper limits: the first includes the pauses, and the second the time of other programs.
    return Math.max(0, Math.min(usedMs, elapsedMs - pausedMs))
  }
}
