/**
 * Puts brokers in the order in which they get new replicas.
 *
 * Racks in turn, in each rack machines in turn, on each machine brokers in turn: neighbours rarely share a rack or
 * machine.
 */
import type { BrokerId } from "../../../core/base/ids.js"
import type { BrokerRegistration } from "../../metadata/image.js"
import { machineOf } from "../../metadata/machines.js"

/** Racks and machines have numbers, which are faster to compare than their names. */
export interface OrderedBroker {
  readonly brokerId: BrokerId
  readonly rack: number
  readonly machine: number
  readonly fenced: boolean
}

const rackOf = ({ rack }: BrokerRegistration): string => rack ?? ""

export function inTurn(brokers: readonly BrokerRegistration[]): OrderedBroker[] {
  const sorted = [...brokers].sort((a, b) => a.brokerId - b.brokerId)
  const racks = numbered(sorted.map(rackOf))
  const machines = numbered(sorted.map(machineOf))
  return interleave(groups(sorted, rackOf).map((rack) => interleave(groups(rack, machineOf)))).map((broker) => ({
    brokerId: broker.brokerId,
    rack: racks.get(rackOf(broker))!,
    machine: machines.get(machineOf(broker))!,
    fenced: broker.fenced,
  }))
}

const numbered = (names: readonly string[]): Map<string, number> =>
  new Map([...new Set(names)].map((name, index) => [name, index]))

function groups<T>(items: readonly T[], keyOf: (item: T) => string): T[][] {
  const found = new Map<string, T[]>()
  for (const item of items) {
    const key = keyOf(item)
    const group = found.get(key)
    if (group === undefined) found.set(key, [item])
    else group.push(item)
  }
  return [...found].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, group]) => group)
}

function interleave<T>(lists: readonly (readonly T[])[]): T[] {
  const longest = Math.max(0, ...lists.map((list) => list.length))
  return Array.from({ length: longest }, (_, index) => lists.flatMap((list) => list.slice(index, index + 1))).flat()
}
