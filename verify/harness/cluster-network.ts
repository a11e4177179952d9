/** Defines the network between the nodes of a cluster, and its faults. A cut link is silent: no side gets an error. */
import { freePort } from "./free-port.js"

/** Number that stands for all programs that are not nodes. */
export const clients = 0

export interface NodeAddress {
  readonly host: string
  readonly port: number
}

export interface Listener {
  /** The address on which the node listens, and the address that it advertises. */
  readonly bind: NodeAddress
  readonly advertised: NodeAddress
}

export interface ClusterNetwork {
  readonly kind: "network namespaces" | "plain processes" | "plain processes behind proxies"
  /** The listener for clients and other brokers. */
  brokerListener(node: number): Listener
  controllerListener(node: number): Listener
  /** Words to put before a command so that it runs in the network of this node. */
  commandPrefix(node: number): readonly string[]
  /** From now on, nothing that `from` sends reaches `to`. `clients` stands for all programs that are not nodes. */
  cut(from: number, to: number): Promise<void>
  /** Delays all data from `from` to `to` by a random time between `fromMs` and `toMs`, evenly distributed. */
  delay(from: number, to: number, fromMs: number, toMs: number): Promise<void>
  heal(): Promise<void>
  close(): Promise<void>
}

/** Nodes on 127.0.0.1, without faults. `brokerPortOf` chooses the port for the clients of a node. */
export async function plainNetwork(
  count: number,
  brokerPortOf: (node: number) => number | Promise<number> = freePort,
): Promise<ClusterNetwork> {
  const listenerAt = (port: number): Listener => {
    const address = { host: "127.0.0.1", port }
    return { bind: address, advertised: address }
  }
  const nodes: { readonly broker: Listener; readonly controller: Listener }[] = []
  while (nodes.length < count)
    nodes.push({ broker: listenerAt(await brokerPortOf(nodes.length + 1)), controller: listenerAt(await freePort()) })
  const noFaults = (): Promise<never> => Promise.reject(new Error("this network has no faults"))
  return {
    kind: "plain processes",
    brokerListener: (node) => nodes[node - 1]!.broker,
    controllerListener: (node) => nodes[node - 1]!.controller,
    commandPrefix: () => [],
    cut: noFaults,
    delay: noFaults,
    heal: async () => {},
    close: async () => {},
  }
}
