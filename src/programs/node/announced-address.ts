/**
 * Decides which address of a listener a node gives to clients and to other nodes. It is never a wildcard.
 *
 * In this order: the host in `advertised.listeners`, the controller's own entry in the settings of the quorum, the host
 * in `listeners`, the name of the machine. The name comes last because other machines may not know it, and a new
 * container gets a new one.
 */
import { isLoopbackHost } from "../../core/config/http-listeners.js"
import { ipVersionOf, isWildcardHost, type ListenerEndpoint } from "../../core/config/listeners.js"
import type { ServerConfig } from "../../core/config/server-config.js"
import type { PeerAddress } from "../../core/net/peer.js"

/** Whether each machine reaches itself at this host. */
export const isLocalHost = (host: string): boolean => isLoopbackHost(host) || isWildcardHost(host)

/**
 * Port 0 in the result stands for the port that the listener gets when it opens. `stored`: the address of this voter in
 * the metadata log.
 */
export function announcedAddress(
  config: ServerConfig,
  listener: ListenerEndpoint,
  hostname: string,
  stored?: PeerAddress,
): PeerAddress {
  const { advertised, advertisedControllers, controllerListenerNames } = config.listeners
  const given = [...advertised, ...advertisedControllers].find(({ name }) => name === listener.name)
  const own = given ?? listener
  const hasGivenHost = given !== undefined && !isWildcardHost(given.host)
  // The settings of the quorum have the addresses of the first controller listener.
  const mayUseEntry = !hasGivenHost && listener.name === controllerListenerNames[0]
  const entry = mayUseEntry
    ? (voterEntry(config, own) ?? bootstrapEntry(config, own, hostname) ?? storedEntry(config, own, stored))
    : undefined
  const { host, port } = entry ?? own
  return { host: isWildcardHost(host) ? hostname : host, port }
}

/** This node's entry in `controller.quorum.voters`, if it is a better address than that of the listener. */
function voterEntry({ nodeId, quorum: { voters } }: ServerConfig, listener: PeerAddress): PeerAddress | undefined {
  const entry = voters.find(({ id }) => id === nodeId)
  if (entry === undefined || isWildcardHost(entry.host)) return undefined
  if (isLoopbackHost(entry.host)) {
    // A single voter often calls itself localhost, although nodes on other machines use it.
    const isOneMachine = voters.length > 1 && voters.every(({ host }) => isLoopbackHost(host))
    return isOneMachine && isWildcardHost(listener.host) ? entry : undefined
  }
  // A name stays when its IP address changes. With any other difference, the voter may have moved away from its entry.
  const isItsName = ipVersionOf(listener.host) !== 0 && ipVersionOf(entry.host) === 0 && entry.port === listener.port
  return isWildcardHost(listener.host) || isItsName ? entry : undefined
}

/** The bootstrap server that is the name of this machine with a domain, for a listener on all interfaces. */
function bootstrapEntry({ quorum }: ServerConfig, listener: PeerAddress, hostname: string): PeerAddress | undefined {
  const entries = quorum.bootstrapServers.filter(
    ({ host, port }) => port === listener.port && host.toLowerCase().startsWith(`${hostname.toLowerCase()}.`),
  )
  return isWildcardHost(listener.host) && entries.length === 1 ? entries[0] : undefined
}

/**
 * The stored address of a listener on all interfaces, if the other nodes know this one by it: it is a bootstrap server,
 * or this node is the only one of several voters that has a local address in its settings.
 */
function storedEntry(
  { nodeId, quorum }: ServerConfig,
  listener: PeerAddress,
  stored: PeerAddress | undefined,
): PeerAddress | undefined {
  if (stored === undefined || stored.port !== listener.port) return undefined
  if (!isWildcardHost(listener.host) || isLocalHost(stored.host)) return undefined
  const { voters, bootstrapServers } = quorum
  const isServer = bootstrapServers.some(({ host }) => host.toLowerCase() === stored.host.toLowerCase())
  const isNamedByOthers =
    voters.length > 1 &&
    voters.some(({ id }) => id === nodeId) &&
    voters.every(({ id, host }) => isLocalHost(host) === (id === nodeId))
  return isServer || isNamedByOthers ? stored : undefined
}
