/** Draws the options of a seed of the queue workload. */
import type { SeededRandom } from "../../../src/core/sim/random.js"

export const topic = "jobs"
export const group = "workers"
export const deadLetterTopic = "workers.dead-letters"
export const kafkaLetterTopic = "dlq.workers"

/** Settings of the topic under which the log would soon lose each job. */
export const cleanups = {
  none: {},
  time: { "retention.ms": 300, "segment.ms": 200 },
  size: { "retention.bytes": 150, "segment.ms": 100 },
  compact: { "cleanup.policy": "compact", "segment.ms": 100, "min.cleanable.dirty.ratio": 0 },
} as const

export interface QueueOptions {
  readonly brokers: number
  readonly partitions: number
  readonly workers: number
  readonly concurrency: number
  readonly records: number
  readonly lockMs: number
  /** The group's limit of deliveries. A queue has at least one more than its attempts. */
  readonly limit: number
  readonly attempts: number
  readonly retryDelayMs: number
  /** What fails besides handlers. */
  readonly faults: "calm" | "workers" | "all"
  readonly requestFaults: boolean
  readonly faultsMs: number
  /** Time with running workers before the first fault. */
  readonly quietMs: number
  /** Time without workers while the first jobs arrive. */
  readonly absentMs: number
  readonly cleanup: keyof typeof cleanups
  /** Jobs soon become letters when they are past retention. */
  readonly isBounded: boolean
  /** At the end, all handlers succeed and the letters are sent back. */
  readonly redrives: boolean
  /** The group also has Kafka's dead letters, in `kafkaLetterTopic`. */
  readonly hasKafkaLetters: boolean
  /** For this time from the start, every second worker cannot decode every third job, as in a deployment. */
  readonly oldCodeMs: number
}

export function drawQueueOptions(random: SeededRandom): QueueOptions {
  const attempts = random.between(1, 4)
  const faults = random.pick(["calm", "workers", "all", "all"] as const)
  const cleanup = random.pick(["none", "time", "time", "compact", faults === "calm" ? "time" : "size"] as const)
  return {
    brokers: random.chance(0.2) ? 3 : 1,
    faults,
    partitions: random.between(1, 3),
    workers: random.between(1, 3),
    concurrency: random.pick([1, 2, 4, 16]),
    records: random.between(6, 24),
    lockMs: random.pick([1_500, 3_000]),
    limit: random.pick([2, attempts + 1, attempts + 2]),
    attempts,
    retryDelayMs: random.pick([0, 20, 300, 2_000]),
    requestFaults: faults !== "calm" && random.chance(0.5),
    faultsMs: random.between(1_000, 5_000),
    quietMs: random.pick([0, 1_500]),
    absentMs: random.pick([0, 100, 2_500]),
    cleanup,
    isBounded: cleanup === "size" || (faults !== "calm" && random.chance(0.3)),
    redrives: random.chance(0.3),
    hasKafkaLetters: random.chance(0.3),
    oldCodeMs: random.pick([0, 0, 4_000, 12_000]),
  }
}
