/**
 * Puts brokers in the order in which they get new replicas.
 *
 * Racks in turn, in each rack machines in turn, on each machine brokers in turn: neighbours rarely share a rack or
 * machine. Each machine begins with another lane, so that a few partitions do not all get the same one.
 */
import type { BrokerId } from "../../../core/base/ids.js"
import type { BrokerRegistration } from "../../metadata/image.js"
import { machineOf } from "../../metadata/machines.js"

/** Racks and machines have numbers, which are faster to compare than their names. */
export interface OrderedBroker {
  readonly brokerId: BrokerId
  readonly rack: number
  readonly machine: number
  /**
   * The n-th brokers of all machines form one lane. If the machines differ in their numbers of brokers, all are in
   * lane 0: lanes of different sizes would load the brokers of one machine unevenly.
   */
  readonly lane: number
  readonly fenced: boolean
}

const rackOf = ({ rack }: BrokerRegistration): string => rack ?? ""

export function inTurn(brokers: readonly BrokerRegistration[]): OrderedBroker[] {
  const sorted = [...brokers].sort((a, b) => a.brokerId - b.brokerId)
  const racks = numbered(sorted.map(rackOf))
  const machines = numbered(sorted.map(machineOf))
  const hasLanes = new Set(groups(sorted, machineOf).map(({ length }) => length)).size === 1
  const ordered = (ofMachine: readonly BrokerRegistration[]): OrderedBroker[] => {
    const machine = machines.get(machineOf(ofMachine[0]!))!
    const own = ofMachine.map((broker, index) => ({
      brokerId: broker.brokerId,
      rack: racks.get(rackOf(broker))!,
      machine,
      lane: hasLanes ? index : 0,
      fenced: broker.fenced,
    }))
    const start = Math.floor((machine * own.length) / machines.size)
    return [...own.slice(start), ...own.slice(0, start)]
  }
  return interleave(groups(sorted, rackOf).map((rack) => interleave(groups(rack, machineOf).map(ordered))))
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
