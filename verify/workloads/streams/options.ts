/** Draws the options of a seed of the streams workload. */
import type { SeededRandom } from "../../../src/core/sim/random.js"

const parts = ["unique", "counts", "windows", "pairs", "matches", "orders", "customers", "addresses"] as const
/** A part of the topology. Its results have keys that begin with its name. */
export type Part = (typeof parts)[number] | "copies"

export interface StreamsRunOptions {
  readonly brokers: 1 | 3
  readonly partitions: number
  readonly processes: number
  readonly parts: readonly Part[]
  readonly guarantee: "exactly_once" | "at_least_once"
  readonly protocol: "classic" | "streams"
  readonly standbyReplicas: number
  readonly hasStateDir: boolean
  /** The changelogs are compacted during the run. */
  readonly compacts: boolean
  readonly cacheBytes: number
  readonly commitIntervalMs: number
  readonly sessionTimeoutMs: number
  /** How the final results of windows are made. */
  readonly final: "emit" | "suppress"
  /** The input is sent in this number of bursts. */
  readonly bursts: number
  /** The longest time that the asynchronous function takes. */
  readonly callMs: number
  readonly hasBrokerFaults: boolean
  /** False: processes are only killed and closed, so none continues after its tasks have moved. */
  readonly hasZombies: boolean
  /** Level of the feature `transaction.version`. */
  readonly transactionVersion: 1 | 2
}

export const drawStreamsOptions = (random: SeededRandom): StreamsRunOptions => ({
  brokers: random.chance(0.25) ? 3 : 1,
  partitions: random.between(1, 3),
  processes: random.pick([1, 2, 2, 3]),
  parts: ["copies", ...parts.filter(() => random.chance(0.5))],
  guarantee: random.chance(0.75) ? "exactly_once" : "at_least_once",
  protocol: random.pick(["classic", "streams"] as const),
  standbyReplicas: random.between(0, 1),
  hasStateDir: random.chance(0.5),
  compacts: random.chance(0.4),
  cacheBytes: random.pick([0, 2_000, 1 << 20]),
  commitIntervalMs: random.pick([20, 100, 100, 1_000]),
  sessionTimeoutMs: random.pick([2_000, 4_000]),
  final: random.pick(["emit", "suppress"] as const),
  bursts: random.between(15, 35),
  callMs: random.magnitude(1, 200),
  hasBrokerFaults: random.chance(0.5),
  hasZombies: random.chance(0.65),
  transactionVersion: random.chance(0.25) ? 1 : 2,
})
