/** Draws the options of one seed of the share workload. */
import type { SeededRandom } from "../../../src/core/sim/random.js"

export function drawOptions(random: SeededRandom) {
  const story = random.pick(["plain", "plain", "transactions", "delays", "delete-records", "compaction"] as const)
  return {
    story,
    brokers: random.pick([1, 2, 3]),
    partitions: random.pick([1, 1, 2]),
    workers: random.between(2, 4),
    steps: random.between(15, 40),
    faultChance: random.pick([0, 0.05, 0.15]),
    deliveryLimit: random.pick([2, 3, 5]),
    lockMs: random.pick([1000, 2000]),
    maxLocks: 100,
    batchRecordsMax: random.pick([3, 25]),
    releaseChance: random.pick([0.05, 0.3, 0.6]),
    updatesPerSnapshot: random.pick([2, 20, 500]),
    /** Kafka's dead letters. `late`: their topic cannot be created before the last phase. */
    letters: random.pick(["none", "none", "headers", "copies", "late"] as const),
  }
}

export type Options = ReturnType<typeof drawOptions>
