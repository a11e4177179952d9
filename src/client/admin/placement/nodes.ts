/** Finds the brokers that belong to one node, and so run in one process. */
import type { BrokerId } from "../../../core/base/ids.js"
import { brokerIdStride, brokerPortStride, defaultMachineId, mayShareNode } from "../../../core/config/node-brokers.js"
import type { BrokerState } from "../cluster-state.js"

/** Returns the registered brokers of the node that has the broker or controller `id`, with the lowest id first. */
export function brokersOfNode(brokers: readonly BrokerState[], id: BrokerId): BrokerState[] {
  const own = brokers.find((each) => each.id === id)
  return brokers
    .filter((each) => mayShareNode(each.id, id))
    .filter((each) => (own === undefined ? each.machine === defaultMachineId(id) : areTogether(own, each)))
    .sort((a, b) => a.id - b.id)
}

/** A broker that does not respond cannot name its machine. Then its address shows to which node it belongs. */
const areTogether = (a: BrokerState, b: BrokerState): boolean =>
  a.machine === b.machine ||
  (a.host === b.host && (a.port - b.port) / brokerPortStride === (a.id - b.id) / brokerIdStride)

export const unknownMachine = (id: BrokerId): string => `broker ${id}`

/** Returns the machine that a broker has named, or otherwise another broker of its node. */
export function machineOfNode(brokers: readonly BrokerState[], broker: BrokerState): string {
  const named = [broker, ...brokersOfNode(brokers, broker.id)].find(({ id, machine }) => machine !== unknownMachine(id))
  return (named ?? broker).machine
}
