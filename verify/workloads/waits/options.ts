/** Draws the options of a seed of the waits workload. */
import type { FlushPolicy } from "../../../src/core/config/log-config.js"
import type { SeededRandom } from "../../../src/core/sim/random.js"

export interface WaitsOptions {
  readonly brokers: 1 | 3
  readonly partitions: number
  readonly readers: number
  readonly steps: number
  /** They write to partition 0. */
  readonly transactionalWriters: number
  readonly valueBytesMax: number
  /** The largest `minBytes` of a consumer. */
  readonly minBytesMax: number
  readonly followerMinBytes: number
  /** The limit of consumers and followers for one partition. */
  readonly partitionMaxBytes: number
  readonly segmentBytes: number
  readonly hotCacheBytes: number
  readonly flushPolicy: FlushPolicy
}

export const drawWaitsOptions = (random: SeededRandom): WaitsOptions => ({
  brokers: random.chance(0.7) ? 3 : 1,
  partitions: random.between(1, 4),
  readers: random.between(1, 5),
  steps: random.between(10, 30),
  transactionalWriters: random.int(3),
  valueBytesMax: random.pick([100, 1000, 4000]),
  minBytesMax: random.pick([1, 1000, 4000, 16_000]),
  followerMinBytes: random.pick([1, 1, 300, 3000]),
  partitionMaxBytes: random.pick([1000, 1 << 20, 1 << 20]),
  segmentBytes: random.pick([16_384, 1 << 20]),
  hotCacheBytes: random.pick([0, 1 << 20]),
  flushPolicy: random.pick(["flush", "flush", "replicated", "memory"] as const),
})
