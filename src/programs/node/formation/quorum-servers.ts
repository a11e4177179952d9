/**
 * Finds the addresses of the controllers in a node's settings, and asks a controller for its identity and its cluster.
 *
 * The addresses are those of `controller.quorum.voters` or, without it, of `controller.quorum.bootstrap.servers`. Also
 * finds this node's own addresses among them.
 */
import { type BrokerId, zeroUuid } from "../../../core/base/ids.js"
import { isWildcardHost } from "../../../core/config/listeners.js"
import type { ServerConfig } from "../../../core/config/server-config.js"
import { type Peer, type PeerAddress, PeerError } from "../../../core/net/peer.js"
import { describeCluster } from "../../../core/protocol/messages/describe-cluster.js"
import { introduceNode } from "../../../core/protocol/messages/introduce-node.js"
import type { Introduction } from "./formation-decision.js"

/** Time limit for the response of one server. */
export const answerTimeoutMs = 1000

export interface QuorumServers {
  readonly setting: string
  /** By their names in lists and messages. */
  readonly addresses: ReadonlyMap<string, PeerAddress>
  readonly ids: ReadonlyMap<string, BrokerId>
  readonly own: ReadonlySet<string>
}

export function quorumServers(config: ServerConfig, hostname: string): QuorumServers {
  const { voters, bootstrapServers } = config.quorum
  if (voters.length > 0) {
    const named = voters.map(({ id, host, port }) => ({ id, name: `${id}@${serverText(host, port)}`, host, port }))
    return {
      setting: "controller.quorum.voters",
      addresses: new Map(named.map(({ name, host, port }) => [name, { host, port }])),
      ids: new Map(named.map(({ name, id }) => [name, id])),
      own: new Set(named.flatMap(({ id, name }) => (id === config.nodeId ? [name] : []))),
    }
  }
  return {
    setting: "controller.quorum.bootstrap.servers",
    addresses: new Map(bootstrapServers.map(({ host, port }) => [serverText(host, port), { host, port }])),
    ids: new Map(),
    own: ownServers(config, hostname),
  }
}

/** The response of a node, or a text with the reason if there is none. */
export async function introductionOf(peer: Peer, ownId: BrokerId): Promise<Introduction | string> {
  const options = { timeoutMs: answerTimeoutMs }
  try {
    const { response, release } = await peer.request(introduceNode, { nodeId: ownId }, options)
    release()
    return response
  } catch (error) {
    if (!(error instanceof PeerError)) throw error
    if (error.code !== "unsupported") return `does not respond (${error.message})`
  }
  // A controller of Apache Kafka, which always belongs to a cluster.
  try {
    const { response, release } = await peer.request(
      describeCluster,
      { includeClusterAuthorizedOperations: false, endpointType: 2, includeFencedBrokers: false },
      options,
    )
    const { clusterId, errorMessage } = response
    release()
    return clusterId === ""
      ? `is not a controller (${errorMessage ?? "no reason given"})`
      : { nodeId: -1, directoryId: zeroUuid, processId: zeroUuid, clusterId, bootstrapServers: [] }
  } catch (error) {
    if (!(error instanceof PeerError)) throw error
    return `does not respond (${error.message})`
  }
}

const isLoopback = (host: string): boolean => host === "localhost" || host === "::1" || /^127\./.test(host)

const serverText = (host: string, port: number): string => `${host.toLowerCase()}:${port}`

/**
 * The bootstrap servers that are this node: the advertised or configured addresses of its controller listeners, and for
 * a listener on all interfaces the host name with or without a domain. A loopback or wildcard address can be any
 * node's.
 */
function ownServers(config: ServerConfig, hostname: string): ReadonlySet<string> {
  const { listeners, advertisedControllers, controllerListenerNames } = config.listeners
  const own = listeners.flatMap((listener) => {
    if (!controllerListenerNames.includes(listener.name)) return []
    const endpoint = advertisedControllers.find(({ name }) => name === listener.name) ?? listener
    const isHostname = isWildcardHost(endpoint.host)
    return [{ host: isHostname ? hostname : endpoint.host, port: endpoint.port, isHostname }]
  })
  const isOwn = (host: string, port: number) =>
    isLoopback(host) ||
    isWildcardHost(host) ||
    own.some(
      (each) =>
        each.port === port &&
        (each.host.toLowerCase() === host || (each.isHostname && host.startsWith(`${each.host.toLowerCase()}.`))),
    )
  return new Set(
    config.quorum.bootstrapServers
      .filter(({ host, port }) => isOwn(host.toLowerCase(), port))
      .map(({ host, port }) => serverText(host, port)),
  )
}
