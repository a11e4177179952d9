/** Summarises the partitions of a topic in which a group has no commit and no member. They are equal for all groups. */
import type { PartitionFacts } from "./facts.js"

/** The findings treat partitions of the same kind in the same way. */
const kindOf = ({ hasLeader, lag, isBlocked, markers }: PartitionFacts): string =>
  [hasLeader, lag === null, lag === 0, isBlocked, markers === 0].join()

interface Sum {
  readonly example: PartitionFacts
  count: number
  lag: number
}

export class Untouched {
  readonly #sums = new Map<string, Sum>()
  readonly #kinds: readonly string[]

  /** `partitions`: the facts of a group without commits and members. The index is the partition. */
  constructor(private readonly partitions: readonly PartitionFacts[]) {
    this.#kinds = partitions.map((each) => {
      const kind = kindOf(each)
      const sum = this.#sums.get(kind) ?? { example: each, count: 0, lag: 0 }
      this.#sums.set(kind, sum)
      sum.count++
      sum.lag += each.lag ?? 0
      return kind
    })
  }

  /** One entry for each kind of the other partitions, with the sum of their lags. Only the lag is exact. */
  without(touched: Iterable<number>): PartitionFacts[] {
    const sums = new Map([...this.#sums].map(([kind, sum]) => [kind, { ...sum }]))
    for (const partition of touched) {
      const sum = sums.get(this.#kinds[partition]!)!
      sum.count--
      sum.lag -= this.partitions[partition]!.lag ?? 0
    }
    return [...sums.values()]
      .filter(({ count }) => count > 0)
      .map(({ example, lag }) => ({
        ...example,
        partition: -1,
        lag: example.lag === null ? null : lag,
        markers: example.markers > 0 ? lag : 0,
      }))
  }
}
