/** Lists what makes a scenario hard. A seed has some of these traits, so a failed seed points to its cause. */
import type { SeededRandom } from "../../src/core/sim/random.js"

export const traits = {
  rekeying: "a stream meets a table by a column that is not its key",
  disorder: "the times of a topic are out of order, and a record can be older than its row",
  derived: "the script creates the table of a join with GROUP BY",
  placement: "keys are placed by another hash, by two hashes, or before partitions were added",
  partitions: "the sources have different numbers of partitions",
  texts: "undeclared amounts are texts, and undeclared times are compared",
  nothing: "AVG can have no value",
  digits: "keys are numbers that are written as text",
  days: "a pull query has windows over unordered records of several days",
  restarts: "the queries are stopped or killed, and start again",
} as const

export type Trait = keyof typeof traits
export type Traits = ReadonlySet<Trait>

export const allTraits = Object.keys(traits) as Trait[]

/** A seed has the same traits with each list of allowed ones, except for those that the list lacks. */
export function chooseTraits(random: SeededRandom, allowed: readonly Trait[]): Traits {
  const share = random.pick([0.25, 0.5, 0.75])
  return new Set(allTraits.filter(() => random.chance(share)).filter((trait) => allowed.includes(trait)))
}
