/** Reads from the metadata which brokers share a machine, and so its disks, its links and its faults. */
import type { BrokerId } from "../../core/base/ids.js"
import type { BrokerRegistration, MetadataImage } from "./image.js"

/** A broker that reports no machine id counts as a machine of its own. */
export const machineOf = ({ machineId, brokerId }: Pick<BrokerRegistration, "machineId" | "brokerId">): string =>
  machineId ?? `broker ${brokerId}`

/** The number of machines that these brokers are on. */
export const machinesOf = (brokers: Iterable<BrokerRegistration>): number =>
  new Set(Array.from(brokers, machineOf)).size

/** The machines of the registered brokers. */
export interface Machines {
  readonly count: number
  /** The name of the broker's machine. */
  of(brokerId: BrokerId): string
  /** The brokers on the machine of this one, including itself. */
  beside(brokerId: BrokerId): readonly BrokerRegistration[]
  readonly brokersByName: ReadonlyMap<string, readonly BrokerRegistration[]>
}

/** Each heartbeat needs them, and registrations rarely change. */
const known = new WeakMap<MetadataImage["brokers"], Machines>()

export function machinesIn({ brokers }: Pick<MetadataImage, "brokers">): Machines {
  const found = known.get(brokers)
  if (found !== undefined) return found
  const brokersByName = new Map<string, BrokerRegistration[]>()
  for (const broker of brokers.values())
    brokersByName.set(machineOf(broker), [...(brokersByName.get(machineOf(broker)) ?? []), broker])
  const of = (brokerId: BrokerId): string => machineOf(brokers.get(brokerId) ?? { brokerId, machineId: null })
  const machines: Machines = {
    count: brokersByName.size,
    of,
    beside: (brokerId) => brokersByName.get(of(brokerId)) ?? [],
    brokersByName,
  }
  known.set(brokers, machines)
  return machines
}
