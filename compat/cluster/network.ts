/**
 * Defines the network between the nodes of a cluster, and its faults.
 *
 * Uses network namespaces if this machine allows them, otherwise plain processes with a proxy in front of every node. A
 * cut link is silent: neither side gets an error.
 */
import { freePort } from "../work.js"
import { namespacesArePossible, NamespaceNetwork } from "./namespaces.js"
import { ProxyNetwork } from "./proxies.js"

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
  readonly canDelay: boolean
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

export type NetworkChoice = "namespaces" | "proxies" | "any"

export function parseNetworkChoice(text: string | undefined): NetworkChoice {
  if (text === undefined || text === "any" || text === "namespaces" || text === "proxies") return text ?? "any"
  throw new Error(`--network ${text}: use namespaces or proxies`)
}

/** If the nodes are plain processes, they use ports from `basePort` on. */
export async function openNetwork(choice: NetworkChoice, nodes: number, basePort: number): Promise<ClusterNetwork> {
  const why = choice === "proxies" ? "as requested" : namespacesArePossible()
  if (why === undefined) return NamespaceNetwork.open(nodes)
  if (choice === "namespaces") throw new Error(`network namespaces are not available: ${why}`)
  return ProxyNetwork.open(nodes, basePort)
}

/** Three nodes on 127.0.0.1, without faults. */
export async function plainNetwork(): Promise<ClusterNetwork> {
  const ports: number[] = []
  while (ports.length < 6) ports.push(await freePort())
  const listener = (index: number) => {
    const address = { host: "127.0.0.1", port: ports[index]! }
    return { bind: address, advertised: address }
  }
  const noFaults = () => Promise.reject(new Error("this network has no faults"))
  return {
    kind: "plain processes",
    canDelay: false,
    brokerListener: (node) => listener(node - 1),
    controllerListener: (node) => listener(node + 2),
    commandPrefix: () => [],
    cut: noFaults,
    delay: noFaults,
    heal: async () => {},
    close: async () => {},
  }
}
