/** Reads from the metadata which brokers share a machine, and so its disks, its links and its faults. */
import type { BrokerRegistration } from "./image.js"

/** A broker that reports no machine id counts as a machine of its own. */
export const machineOf = ({ machineId, brokerId }: Pick<BrokerRegistration, "machineId" | "brokerId">): string =>
  machineId ?? `broker ${brokerId}`

/** The number of machines that these brokers are on. */
export const machinesOf = (brokers: Iterable<BrokerRegistration>): number =>
  new Set(Array.from(brokers, machineOf)).size
