/**
 * Lets a small heap grow further between two full garbage collections.
 *
 * V8 gives a heap with little garbage only about 8 MB to grow, and new buffers count against them. The cache of recent
 * records then causes a full collection every few seconds, and its pauses decide the p99 of the latency. The flag
 * applies to all threads, so only a process with one node can choose it.
 */
import * as v8 from "node:v8"
import type { Timers } from "../../core/env/env.js"
import { isNode } from "../../core/env/node/internals.js"
import type { ResourceFigures } from "../../core/env/resources.js"

/** The largest growth that V8 chooses itself. */
const growthPercent = 300
/** For a larger old generation V8 decides, because the same share would be much memory. */
export const smallHeapBytesMax = 64 * 1024 * 1024
const checkEveryMs = 1000

/** Whether the grown heap is at most a quarter of the memory. */
export const hasRoomForGrowth = ({ memoryBytes = Infinity }: ResourceFigures): boolean =>
  smallHeapBytesMax * (1 + growthPercent / 100) <= memoryBytes / 4

type Engine = Pick<typeof v8, "getHeapSpaceStatistics" | "setFlagsFromString">

export function adjustHeapGrowth(timers: Pick<Timers, "after">, engine: Engine = v8): void {
  if (!isNode) return
  let percent = 0
  const check = (): void => {
    let oldBytes = 0
    for (const { space_name: name, space_used_size: bytes } of engine.getHeapSpaceStatistics())
      if (!name.startsWith("new_")) oldBytes += bytes
    const wanted = oldBytes <= smallHeapBytesMax ? growthPercent : 0
    if (wanted !== percent) engine.setFlagsFromString(`--heap-growing-percent=${wanted}`)
    percent = wanted
    timers.after(checkEveryMs, check)
  }
  timers.after(checkEveryMs, check)
}
