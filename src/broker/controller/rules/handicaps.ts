/**
 * Stores which brokers have reported full disks or broken links, and decides which end of a link gives up its roles.
 *
 * This state is in no log. Each heartbeat repeats it, so a new controller has it after the first ones.
 */
import type { BrokerId, Uuid } from "../../../core/base/ids.js"
import type { MetadataImage } from "../../metadata/image.js"

export interface Handicap {
  readonly brokerEpoch: number
  /** Directories that refuse the records of producers. */
  readonly fullLogDirs: readonly Uuid[]
  /** Directories that also refuse the records of leaders. */
  readonly exhaustedLogDirs: readonly Uuid[]
  readonly unreachableBrokers: readonly BrokerId[]
}

export class Handicaps {
  /** Only the brokers that have one. */
  readonly byBroker = new Map<BrokerId, Handicap>()
  #isolated: ReadonlySet<BrokerId> = new Set()

  /** Without these brokers, the others can reach each other. */
  get isolated(): ReadonlySet<BrokerId> {
    return this.#isolated
  }

  reported(image: MetadataImage, brokerId: BrokerId, handicap: Handicap): void {
    const { fullLogDirs, exhaustedLogDirs, unreachableBrokers } = handicap
    if (fullLogDirs.length + exhaustedLogDirs.length + unreachableBrokers.length > 0)
      this.byBroker.set(brokerId, handicap)
    else this.byBroker.delete(brokerId)
    for (const [id, { brokerEpoch }] of this.byBroker)
      if (image.brokers.get(id)?.brokerEpoch !== brokerEpoch) this.byBroker.delete(id)
    this.#isolated = this.#isolate(image)
  }

  /**
   * Takes the broker with the most broken links until none is left. Of equal brokers, it takes the one that was
   * isolated before, and then the one that is not reached. If most brokers are affected, moving roles does not help.
   */
  #isolate({ brokers }: MetadataImage): Set<BrokerId> {
    let links = [...this.byBroker]
      .flatMap(([from, { unreachableBrokers }]) => unreachableBrokers.map((to) => [to, from]))
      .filter((ends) => ends.every((id) => brokers.get(id)?.fenced === false))
    const isolated = new Set<BrokerId>()
    while (links.length > 0) {
      const counts = new Map<BrokerId, number>()
      for (const id of links.flat()) counts.set(id, (counts.get(id) ?? (this.#isolated.has(id) ? 0.5 : 0)) + 1)
      const [worst] = [...counts].reduce((most, each) => (each[1] > most[1] ? each : most))
      isolated.add(worst)
      if (isolated.size > brokers.size / 2) return new Set()
      links = links.filter((ends) => !ends.includes(worst))
    }
    return isolated
  }
}
