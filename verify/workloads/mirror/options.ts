/** Draws the options of one seed of the mirror workload. */
import type { SeededRandom } from "../../../src/core/sim/random.js"

export interface Options {
  readonly sourceBrokers: number
  readonly destinationBrokers: number
  readonly partitions: number
  /** What happens to the source's log besides appends. */
  readonly story: "plain" | "compaction" | "late-compaction" | "deletion" | "unclean-election"
  /** `forced`: the mirror is stopped at any moment, possibly without the source. */
  readonly ending: "planned" | "forced"
  readonly failsBack: boolean
  /** The source offers only the versions of Kafka 2.1, besides those that the simulated nodes need. */
  readonly hasOldFetch: boolean
  readonly followsUncleanElections: boolean
  readonly hasTransactions: boolean
  readonly hasGroup: boolean
  /** Elections at the source before the mirror starts. */
  readonly earlyElections: number
  readonly steps: number
  readonly faultChance: number
  readonly fetchBytes: number
}

export function drawOptions(random: SeededRandom): Options {
  const story = random.pick([
    "plain",
    "plain",
    "compaction",
    "late-compaction",
    "deletion",
    "unclean-election",
  ] as const)
  return {
    sourceBrokers: story === "unclean-election" ? 2 : random.between(1, 2),
    destinationBrokers: random.pick([1, 1, 2, 2, 3]),
    partitions: random.pick([1, 1, 2]),
    story,
    ending: random.pick(["planned", "forced"] as const),
    failsBack: random.chance(0.5),
    hasOldFetch: random.chance(0.3),
    followsUncleanElections: story === "unclean-election" && random.chance(0.5),
    hasTransactions: story !== "late-compaction" && random.chance(0.4),
    hasGroup: story === "plain" && random.chance(0.4),
    earlyElections: random.pick([0, 0, 0, 6, 7, 12]),
    steps: random.between(3, 16),
    faultChance: random.pick([0.05, 0.15, 0.3]),
    fetchBytes: random.pick([1, 300, 1 << 20]),
  }
}
