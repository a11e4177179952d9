/**
 * Stores which brokers have reported full disks or broken links, and decides which end of a broken or slow link gives
 * up its roles. The ends are machines, because their brokers share the links, and no partition has two replicas on one.
 *
 * This state is in no log. Each heartbeat repeats it, so a new controller has it after the first ones.
 */
import type { BrokerId, Uuid } from "../../../core/base/ids.js"
import type { MetadataImage } from "../../metadata/image.js"
import { type Machines, machinesIn } from "../../metadata/machines.js"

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

  /**
   * Without these brokers, no link is broken or slow. A slow machine has all its brokers here. A broken link may be a
   * closed port, so it counts only for its own broker.
   */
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
    const [slow, machines] = [slowLinks.filter(isServing), machinesIn(image)]
    const atFault = isolate([...broken, ...slow], suspects, machines)
    const endsAtFault = (links: readonly Link[]): Set<BrokerId> =>
      new Set(links.flat().filter((id) => atFault.has(machines.of(id))))
    this.#cutOff = endsAtFault(broken)
    const onSlowMachines = [...endsAtFault(slow)].flatMap((id) => machines.beside(id)).filter(({ fenced }) => !fenced)
    this.#isolated = new Set([...this.#cutOff, ...onSlowMachines.map(({ brokerId }) => brokerId)])
  }
}

/**
 * Takes the machine with the most links until none is left. Of equal machines, it takes a suspect, and then the one
 * that is reported. If most machines are affected, moving roles does not help.
 */
function isolate(
  all: readonly Link[],
  suspects: { has(brokerId: BrokerId): boolean },
  machines: Machines,
): Set<string> {
  const isolated = new Set<string>()
  const suspected = new Set(all.flat().flatMap((id) => (suspects.has(id) ? machines.of(id) : [])))
  for (let links = all.map((ends) => ends.map(machines.of)); links.length > 0;) {
    const counts = new Map<string, number>()
    for (const name of links.flat()) counts.set(name, (counts.get(name) ?? (suspected.has(name) ? 0.5 : 0)) + 1)
    const [worst] = [...counts].reduce((most, each) => (each[1] > most[1] ? each : most))
    isolated.add(worst)
    if (isolated.size > machines.count / 2) return new Set()
    links = links.filter((ends) => !ends.includes(worst))
  }
  return isolated
}
