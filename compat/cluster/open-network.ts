/** Opens a network for a cluster: network namespaces if this machine allows them, otherwise proxies. */
import { Skip } from "../work.js"
import { namespacesArePossible, NamespaceNetwork } from "./namespaces.js"
import type { ClusterNetwork } from "../../verify/harness/cluster-network.js"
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
