/**
 * Stores which brokers have reported full disks or broken links, and decides which end of a broken or slow link gives
 * up its roles.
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

/** The broker that is reported, and the one that reports it. */
export type Link = readonly [to: BrokerId, from: BrokerId]

export class Handicaps {
  /** Only the brokers that have one. */
  readonly byBroker = new Map<BrokerId, Handicap>()
  #isolated: ReadonlySet<BrokerId> = new Set()
  #cutOff: ReadonlySet<BrokerId> = new Set()

  /** Without these brokers, no link is broken or slow. */
  get isolated(): ReadonlySet<BrokerId> {
    return this.#isolated
  }

  /** The isolated brokers that have a broken link, not only a slow one. */
  get cutOff(): ReadonlySet<BrokerId> {
    return this.#cutOff
  }

  /** `suspects`: brokers that have been isolated recently. */
  reported(
    image: MetadataImage,
    brokerId: BrokerId,
    handicap: Handicap,
    slowLinks: readonly Link[] = [],
    suspects: { has(brokerId: BrokerId): boolean } = this.#isolated,
  ): void {
    const { fullLogDirs, exhaustedLogDirs, unreachableBrokers } = handicap
    if (fullLogDirs.length + exhaustedLogDirs.length + unreachableBrokers.length > 0)
      this.byBroker.set(brokerId, handicap)
    else this.byBroker.delete(brokerId)
    for (const [id, { brokerEpoch }] of this.byBroker)
      if (image.brokers.get(id)?.brokerEpoch !== brokerEpoch) this.byBroker.delete(id)
    const isServing = (link: Link): boolean => link.every((id) => image.brokers.get(id)?.fenced === false)
    const broken = [...this.byBroker]
      .flatMap(([from, { unreachableBrokers }]) => unreachableBrokers.map((to): Link => [to, from]))
      .filter(isServing)
    this.#isolated = isolate([...broken, ...slowLinks.filter(isServing)], suspects, image.brokers.size)
    this.#cutOff = new Set(broken.flat().filter((id) => this.#isolated.has(id)))
  }
}

/**
 * Takes the broker with the most links until none is left. Of equal brokers, it takes a suspect, and then the one that
 * is reported. If most brokers are affected, moving roles does not help.
 */
function isolate(all: readonly Link[], suspects: { has(brokerId: BrokerId): boolean }, brokers: number): Set<BrokerId> {
  const isolated = new Set<BrokerId>()
  for (let links = all; links.length > 0; ) {
    const counts = new Map<BrokerId, number>()
    for (const id of links.flat()) counts.set(id, (counts.get(id) ?? (suspects.has(id) ? 0.5 : 0)) + 1)
    const [worst] = [...counts].reduce((most, each) => (each[1] > most[1] ? each : most))
    isolated.add(worst)
    if (isolated.size > brokers / 2) return new Set()
    links = links.filter((ends) => !ends.includes(worst))
  }
  return isolated
}
