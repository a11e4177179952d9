/**
 * Counts inside a broker, which loads this file with `--import`.
 *
 * At each SIGUSR2 it writes the counts since the last one to the file that its URL names. It counts either bytes or
 * objects, because the hook for objects allocates memory itself.
 */
import { createHook } from "node:async_hooks"
import { renameSync, writeFileSync } from "node:fs"
import { GCProfiler, getHeapStatistics } from "node:v8"
import { isMainThread } from "node:worker_threads"
import type { Counts } from "./columns.js"

/** Starts to count. The result stops, and returns the counts. */
type Counter = () => () => Counts

/** The growth of the heap, and what the garbage collector has freed in that time. */
const countBytes: Counter = () => {
  const profiler = new GCProfiler()
  profiler.start()
  const usedBefore = getHeapStatistics().used_heap_size
  return () => {
    let bytes = getHeapStatistics().used_heap_size - usedBefore
    for (const { beforeGC, afterGC } of profiler.stop().statistics)
      bytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize
    return { bytes }
  }
}

let bufferBytes = 0

function watchBuffers(): void {
  for (const name of ["alloc", "allocUnsafe", "allocUnsafeSlow"] as const) {
    const allocate = Buffer[name] as (size: number, ...rest: unknown[]) => Buffer<ArrayBuffer>
    Buffer[name] = (size: number, ...rest: unknown[]): Buffer<ArrayBuffer> => {
      bufferBytes += size
      return allocate(size, ...rest)
    }
  }
}

const countObjects: Counter = () => {
  // The code from `closures.ts` increments this variable.
  const global = Object.assign(globalThis, { createdClosures: 0 })
  bufferBytes = 0
  let [promises, timers] = [0, 0]
  const hook = createHook({
    init(_id, type) {
      if (type === "PROMISE") promises++
      else if (type === "Timeout" || type === "Immediate") timers++
    },
  }).enable()
  return () => {
    hook.disable()
    return { "buffer bytes": bufferBytes, closures: global.createdClosures, promises, timers }
  }
}

if (isMainThread) {
  const { searchParams } = new URL(import.meta.url)
  const file = searchParams.get("file")!
  const start = searchParams.get("counts") === "bytes" ? countBytes : countObjects
  if (start === countObjects) watchBuffers()
  let stop = start()
  process.on("SIGUSR2", () => {
    writeFileSync(`${file}.partial`, JSON.stringify(stop()))
    renameSync(`${file}.partial`, file)
    stop = start()
  })
}
