/** Draws the options of a seed of the pages workload. */
import type { SeededRandom } from "../../../src/core/sim/random.js"

export const topic = "events"

export interface PagesOptions {
  readonly brokers: number
  /** What fails: nothing, the instances of the application, or also brokers, links and requests. */
  readonly faults: "calm" | "instances" | "all"
  readonly instances: number
  readonly partitions: number
  readonly keys: number
  readonly pages: number
  readonly streams: number
  readonly streamsReadAborted: boolean
  readonly writesMs: number
  readonly transactionalWriters: number
  /** The largest value of the hot key, which is the first. A few of 100 kB make its followers full. */
  readonly hotBytesMax: number
  /** One write has so many small records that a new stream can be far ahead of the live consumer. */
  readonly hasBurst: boolean
  readonly addsPartitions: boolean
  readonly removal: "none" | "trim" | "compact" | "recreate"
  /** That of half of the pages. */
  readonly maxGap: number | undefined
}

export function drawPagesOptions(random: SeededRandom): PagesOptions {
  return {
    brokers: random.chance(0.6) ? 3 : 1,
    faults: random.pick(["calm", "instances", "all", "all", "all"] as const),
    instances: random.between(2, 3),
    partitions: random.between(1, 4),
    keys: random.between(2, 8),
    pages: random.between(4, 20),
    streams: random.between(0, 4),
    streamsReadAborted: random.chance(0.3),
    writesMs: random.between(3_000, 9_000),
    transactionalWriters: random.between(0, 2),
    hotBytesMax: random.pick([100, 60_000, 150_000]),
    hasBurst: random.chance(0.2),
    addsPartitions: random.chance(0.3),
    removal: random.pick(["none", "none", "trim", "compact", "recreate"] as const),
    maxGap: random.chance(0.3) ? random.magnitude(2, 100) : undefined,
  }
}
