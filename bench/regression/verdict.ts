/**
 * Decides from pairs of measurements whether a row costs more than in the release.
 *
 * Other programs disturb single measurements. So the median of the pairs decides, and a row can fail only after the
 * largest number of pairs.
 */
import { median } from "../../verify/harness/statistics.js"

/** One cost of both builds, measured in the same period. */
export interface Pair {
  readonly release: number
  readonly current: number
}

export const pairsMin = 3
export const pairsMax = 15

/**
 * A row passes after this number of pairs if it uses at most this share of the tolerance. The median of few pairs is
 * less exact, so its share is smaller. There are only a few stages, because each is a chance to pass by accident.
 */
const stages: readonly { readonly pairs: number; readonly share: number }[] = [
  { pairs: pairsMin, share: 1 / 3 },
  { pairs: 5, share: 0.53 },
  { pairs: 9, share: 0.8 },
  { pairs: pairsMax, share: 1 },
]

export type Verdict = "passed" | "failed" | "undecided"

export const ratioOf = ({ release, current }: Pair): number => current / release

/** NaN without pairs. */
export const medianRatio = (pairs: readonly Pair[]): number => median(pairs.map(ratioOf)) ?? Number.NaN

/** `tolerance`: 0.1 allows 10 % more than the release. A cost that has passed a stage stays passed. */
export function verdictOf(pairs: readonly Pair[], tolerance: number): Verdict {
  const reached = stages.filter((stage) => stage.pairs <= pairs.length)
  if (reached.some((stage) => medianRatio(pairs.slice(0, stage.pairs)) <= 1 + tolerance * stage.share)) return "passed"
  return pairs.length < pairsMax ? "undecided" : "failed"
}

/**
 * Measures until each cost has a verdict, and returns the pairs of each. `measure` gets the number of its earlier
 * calls, and returns one pair for each cost.
 */
export async function measureUntilDecided(
  measure: (index: number) => Promise<readonly Pair[]>,
  tolerance: number,
): Promise<Pair[][]> {
  const costs = (await measure(0)).map((pair) => [pair])
  for (let index = 1; costs.some((pairs) => verdictOf(pairs, tolerance) === "undecided"); index++)
    for (const [cost, pair] of (await measure(index)).entries()) costs[cost]!.push(pair)
  return costs
}
