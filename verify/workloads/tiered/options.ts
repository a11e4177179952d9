/** Draws the options of one seed of the tiered workload. */
import type { SeededRandom } from "../../../src/core/sim/random.js"

export const stories = [
  "plain",
  "plain",
  "retention-by-size",
  "retention-by-time",
  "delete-records",
  "unclean-election",
  "new-disk",
  "damaged-objects",
  "refusing-store",
  "slow-store",
  "switch-off",
  "cut-off-leader",
  "lost-local-start",
  "empty-store",
] as const

export function drawOptions(random: SeededRandom) {
  const story = random.pick(stories)
  const needsPeers = story === "new-disk" || story === "cut-off-leader"
  return {
    story,
    brokers: story === "unclean-election" ? 2 : random.pick(needsPeers ? [2, 3] : [1, 2, 3]),
    partitions: random.pick([1, 1, 2]),
    steps: random.between(15, 45),
    faultChance: random.pick([0.03, 0.1, 0.2]),
    hasTransactions: story !== "unclean-election" && random.chance(0.6),
    hasStoreFaults: random.chance(0.7),
    /** Large records fill several blocks of an object. */
    isLarge: random.chance(0.1) && story !== "unclean-election",
    localSegments: random.pick([0, 1, 3]),
    cacheBytes: random.pick([1, 2000, 1 << 30]),
    skipsCopied: random.chance(0.3),
    deletesTopic: random.chance(0.5),
    lostFiles: random.pick([0, 1, 3]),
  }
}

export type Options = ReturnType<typeof drawOptions>
