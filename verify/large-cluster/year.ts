/**
 * Draws the faults of a year from a seed, and computes how long partitions cannot be written.
 *
 * No node runs here. Each fault costs what its scenario has cost in the simulator. In addition, while faults overlap, a
 * partition cannot be written if it has too few replicas, and no partition counts as writable without a majority of the
 * controllers.
 */
import type { SeededRandom } from "../../src/core/sim/random.js"
import { burstMs, type FaultKind, faultKinds, yearMs } from "./failure-rates.js"
import type { ScenarioName } from "./scenarios.js"
import { minInsyncReplicas, racks } from "./size.js"

export interface YearNode {
  readonly id: number
  readonly role: "broker" | "controller"
  readonly rack: number
}

export interface Absence {
  readonly node: YearNode
  readonly fromMs: number
  readonly untilMs: number
}

export interface Fault {
  readonly kind: FaultKind
  readonly absences: readonly Absence[]
}

export interface Outage {
  /** The sum over all partitions. */
  readonly partitionMs: number
  /** The time in which at least one partition cannot be written. */
  readonly anyMs: number
}

const fraction = (random: SeededRandom): number => (random.next() + 1) / 2 ** 32

/** The times of independent events with this rate. */
function drawTimes(random: SeededRandom, perYear: number): number[] {
  const gapMs = (): number => (-Math.log(fraction(random)) * yearMs) / perYear
  const times: number[] = []
  for (let atMs = gapMs(); atMs < yearMs; atMs += gapMs()) times.push(atMs)
  return times
}

export function drawFaults(random: SeededRandom, nodes: readonly YearNode[], kinds = faultKinds): Fault[] {
  return kinds.flatMap((kind): Fault[] => {
    const fault = (hit: readonly YearNode[], atMs: number): Fault => {
      const awayMs = random.pick(kind.awayMs)
      const stepMs = kind.hits === "cluster" ? awayMs : 0
      const absences = hit.map((node, turn) => {
        const fromMs = Math.floor(atMs) + turn * stepMs
        return { node, fromMs, untilMs: fromMs + awayMs }
      })
      return { kind, absences }
    }
    if (kind.hits === "cluster")
      return Array.from({ length: kind.perYear }, (_, turn) => fault(nodes, (turn * yearMs) / kind.perYear))
    if (kind.hits === "rack")
      return drawTimes(random, kind.perYear * racks).map((atMs) => {
        const { rack } = random.pick(nodes)
        return fault(
          nodes.filter((node) => node.rack === rack),
          atMs,
        )
      })
    const perYear = kind.perYear * nodes.length
    const inBursts = perYear * (kind.burstShare ?? 0)
    const bursts = drawTimes(random, inBursts / 2).flatMap((atMs) => [atMs, atMs + random.int(burstMs)])
    return [...drawTimes(random, perYear - inBursts), ...bursts].map((atMs) => fault([random.pick(nodes)], atMs))
  })
}

/** The outage from the moments at which nodes leave and return. */
export function outageOfChanges(faults: readonly Fault[], outageOf: (scenario: ScenarioName) => Outage): Outage {
  const outages = faults.map(({ kind, absences }) =>
    outageOf(absences.every(({ node }) => node.role === "controller") ? "controller" : kind.scenario),
  )
  return {
    partitionMs: outages.reduce((sum, { partitionMs }) => sum + partitionMs, 0),
    anyMs: outages.reduce((sum, { anyMs }) => sum + anyMs, 0),
  }
}

/** The outage while several nodes are away. `placement`: the brokers of each partition. */
export function outageOfOverlaps(faults: readonly Fault[], placement: readonly (readonly number[])[]): Outage {
  const changes = faults
    .flatMap(({ absences }) => absences)
    .flatMap(({ node, fromMs, untilMs }) => [
      { node, atMs: fromMs, change: 1 },
      { node, atMs: untilMs, change: -1 },
    ])
    .sort((a, b) => a.atMs - b.atMs)
  const hosted = new Map<number, number[]>()
  for (const [partition, replicas] of placement.entries())
    for (const id of replicas) (hosted.get(id) ?? hosted.set(id, []).get(id)!).push(partition)
  const replicasLeft = placement.map(({ length }) => length)
  const faultsOf = new Map<YearNode, number>()
  let controllersLeft = racks
  let unwritable = 0
  let sinceMs = 0
  const outage = { partitionMs: 0, anyMs: 0 }
  for (const { node, atMs, change } of changes) {
    const partitions = controllersLeft > racks / 2 ? unwritable : placement.length
    outage.partitionMs += partitions * (atMs - sinceMs)
    if (partitions > 0) outage.anyMs += atMs - sinceMs
    sinceMs = atMs
    const before = faultsOf.get(node) ?? 0
    faultsOf.set(node, before + change)
    if (before > 0 && before + change > 0) continue
    if (node.role === "controller") controllersLeft -= change
    for (const partition of hosted.get(node.id) ?? []) {
      unwritable -= Number(replicasLeft[partition]! < minInsyncReplicas)
      replicasLeft[partition]! -= change
      unwritable += Number(replicasLeft[partition]! < minInsyncReplicas)
    }
  }
  return outage
}
