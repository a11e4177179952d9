/**
 * Watches the event loop and the garbage collector of a broker, which loads this file with `--import`.
 *
 * One SIGUSR2 starts to watch, and the next one stops. Each is answered with the file PID.json in the folder that the
 * URL names. A turn is measured as the time between two calls of a timer, so it includes waiting for a processor.
 */
import { renameSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { monitorEventLoopDelay } from "node:perf_hooks"
import { GCProfiler } from "node:v8"
import { isMainThread } from "node:worker_threads"

export interface Pauses {
  readonly longestTurnMs: number
  readonly fullCollections: number
}

const timerMs = 1

function watch(): () => Pauses {
  const turns = monitorEventLoopDelay({ resolution: timerMs })
  const collections = new GCProfiler()
  turns.enable()
  collections.start()
  return () => {
    turns.disable()
    const full = collections.stop().statistics.filter(({ gcType }) => gcType === "MarkSweepCompact")
    return { longestTurnMs: turns.max / 1e6, fullCollections: full.length }
  }
}

if (isMainThread) {
  const file = join(new URL(import.meta.url).searchParams.get("folder")!, `${process.pid}.json`)
  let stop: (() => Pauses) | undefined
  process.on("SIGUSR2", () => {
    writeFileSync(`${file}.partial`, JSON.stringify(stop?.() ?? {}))
    renameSync(`${file}.partial`, file)
    stop = stop === undefined ? watch() : undefined
  })
}
