/**
 * Counts the replicas that are assigned to each broker, so that new ones can go to the brokers with the fewest.
 *
 * The first replica of a partition is its preferred leader. The second is its heir: it takes over if the first fails.
 */
import type { BrokerId } from "../../../core/base/ids.js"

interface Counts {
  firsts: number
  replicas: number
  readonly heirs: Map<BrokerId, number>
}

/** The number of leaderships that `heir` takes over if a certain broker fails. */
export type Inherited = (heir: BrokerId) => number

export const noHeirs: Inherited = () => 0

export class ReplicaLoad {
  readonly #brokers = new Map<BrokerId, Counts>()

  /** The counts of `base` are included, and are never changed through this object. */
  constructor(private readonly base?: ReplicaLoad) {}

  /** Adds the replicas of one partition, or removes them with -1. */
  count(replicas: readonly BrokerId[], change: 1 | -1 = 1): void {
    const [first, heir] = replicas
    if (first === undefined) return
    for (const brokerId of replicas) this.#countsOf(brokerId).replicas += change
    const counts = this.#countsOf(first)
    counts.firsts += change
    if (heir !== undefined) counts.heirs.set(heir, (counts.heirs.get(heir) ?? 0) + change)
  }

  firsts(brokerId: BrokerId): number {
    return (this.#brokers.get(brokerId)?.firsts ?? 0) + (this.base?.firsts(brokerId) ?? 0)
  }

  replicas(brokerId: BrokerId): number {
    return (this.#brokers.get(brokerId)?.replicas ?? 0) + (this.base?.replicas(brokerId) ?? 0)
  }

  /** The result is valid until the next `count`. */
  heirsOf(first: BrokerId): Inherited {
    const own = this.#brokers.get(first)?.heirs
    const inBase = this.base?.heirsOf(first) ?? noHeirs
    return own === undefined ? inBase : (heir) => (own.get(heir) ?? 0) + inBase(heir)
  }

  #countsOf(brokerId: BrokerId): Counts {
    let counts = this.#brokers.get(brokerId)
    if (counts === undefined) this.#brokers.set(brokerId, (counts = { firsts: 0, replicas: 0, heirs: new Map() }))
    return counts
  }
}
