/** Opens a network for a cluster: network namespaces if this machine allows them, otherwise proxies. */
import { freePort, Skip } from "../work.js"
import { namespacesArePossible, NamespaceNetwork } from "./namespaces.js"
import type { ClusterNetwork } from "./network.js"
import { ProxyNetwork } from "./proxies.js"

export type NetworkChoice = "namespaces" | "proxies" | "any"

export function parseNetworkChoice(text: string | undefined): NetworkChoice {
  if (text === undefined || text === "any" || text === "namespaces" || text === "proxies") return text ?? "any"
  throw new Error(`--network ${text}: use namespaces or proxies`)
}

export async function openNetwork(choice: NetworkChoice, nodes: number): Promise<ClusterNetwork> {
  const why = choice === "proxies" ? "as requested" : namespacesArePossible()
  if (why === undefined) return NamespaceNetwork.open(nodes)
  if (choice === "namespaces") throw new Skip(`network namespaces are not available: ${why}`)
  return ProxyNetwork.open(nodes)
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
    brokerListener: (node) => listener(node - 1),
    controllerListener: (node) => listener(node + 2),
    commandPrefix: () => [],
    cut: noFaults,
    delay: noFaults,
    heal: async () => {},
    close: async () => {},
  }
}
