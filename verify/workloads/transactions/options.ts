/** Draws the options of a seed of the transactions workload. */
import type { SeededRandom } from "../../../src/core/sim/random.js"

export interface TransactionsOptions {
  readonly brokers: 1 | 3
  readonly partitions: number
  readonly writers: number
  /** For each writer. */
  readonly transactions: number
  /** Level of the feature `transaction.version` at the start. Later it is raised to 2. */
  readonly version: 0 | 1 | 2
  /** Time limit of a transaction. Some transactions exceed it. */
  readonly timeoutMs: number
  /** The average pause between two steps of a transaction is half of it. */
  readonly pauseMs: number
  readonly hasFaults: boolean
  readonly chunkBytesMax: number
}

export const drawTransactionsOptions = (random: SeededRandom): TransactionsOptions => ({
  brokers: random.chance(0.6) ? 3 : 1,
  partitions: random.between(1, 4),
  writers: random.between(1, 4),
  transactions: random.magnitude(8, 40),
  version: random.pick([0, 1, 2, 2, 2] as const),
  timeoutMs: random.magnitude(1_000, 10_000),
  pauseMs: random.magnitude(1, 500),
  hasFaults: random.chance(0.8),
  chunkBytesMax: random.magnitude(100, 1 << 16),
})
