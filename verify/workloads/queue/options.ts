/** Draws the options of a seed of the queue workload. */
import type { SeededRandom } from "../../../src/sim/random.js"

export const topic = "jobs"
export const group = "workers"
export const deadLetterTopic = "workers.dead-letters"

export interface QueueOptions {
  readonly brokers: number
  readonly partitions: number
  readonly workers: number
  readonly concurrency: number
  readonly records: number
  readonly lockMs: number
  /** The group's limit of deliveries. */
  readonly limit: number
  readonly attempts: number
  readonly retryDelayMs: number
  /** What fails besides handlers. */
  readonly faults: "calm" | "workers" | "all"
  readonly requestFaults: boolean
  readonly faultsMs: number
}

export function drawQueueOptions(random: SeededRandom): QueueOptions {
  const attempts = random.between(1, 4)
  const faults = random.pick(["calm", "workers", "all", "all"] as const)
  return {
    brokers: random.chance(0.2) ? 3 : 1,
    faults,
    partitions: random.between(1, 3),
    workers: random.between(1, 3),
    concurrency: random.pick([1, 2, 4, 16]),
    records: random.between(6, 24),
    lockMs: random.pick([1_500, 3_000]),
    limit: attempts + random.pick([1, 1, 2, 6]),
    attempts,
    retryDelayMs: random.pick([0, 20, 300]),
    requestFaults: faults !== "calm" && random.chance(0.5),
    faultsMs: random.between(1_000, 5_000),
  }
}
