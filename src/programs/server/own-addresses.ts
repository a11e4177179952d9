/**
 * Lets the parts of a process reach its brokers where they listen.
 *
 * An advertised address is for clients. Behind a mapped port or a Service of Kubernetes, the process cannot reach it.
 */
import { hostname, networkInterfaces } from "node:os"
import { isWildcardHost } from "../../core/config/listeners.js"
import type { ServerConfig } from "../../core/config/server-config.js"
import type { Env } from "../../core/env/env.js"
import { hostAddresses } from "../../core/env/node/host-addresses.js"

interface Address {
  readonly host: string
  readonly port: number
}

export interface OwnAddress {
  readonly advertised: Address
  readonly bound: Address
}

const loopbackOfWildcard: ReadonlyMap<string, string> = new Map([
  ["", "127.0.0.1"],
  ["0.0.0.0", "127.0.0.1"],
  ["::", "::1"],
])

const isSame = (a: Address, b: Address): boolean => a.host === b.host && a.port === b.port

export const ownAddressesOf = ({ listeners, quorum }: ServerConfig): OwnAddress[] =>
  listeners.advertised.flatMap((given) => {
    const advertised = isWildcardHost(given.host) ? { ...given, host: hostname() } : given
    // localhost:9093 can be a mapped port outside a container, and the controller inside it.
    const isController = [...quorum.voters, ...quorum.bootstrapServers].some((each) => isSame(each, advertised))
    if (isController && advertised.name !== listeners.interBrokerListenerName) return []
    const bound = listeners.listeners.find(({ name }) => name === advertised.name)
    return bound === undefined || bound.port === 0 ? [] : { advertised, bound }
  })

/** An address of this machine is kept, because ACLs may name it. */
async function reachable({ advertised, bound }: OwnAddress): Promise<Address> {
  const loopback = loopbackOfWildcard.get(bound.host)
  if (loopback === undefined) return bound
  // The name may be unknown, and a sandbox may refuse the list of interfaces.
  const local = await hostAddresses
    .find(advertised.host)
    .then(({ addresses }) => {
      const found = addresses.filter(({ family }) => family === 4 || bound.host !== "0.0.0.0")
      const own = Object.values(networkInterfaces()).flat()
      return found.find(({ address }) => own.some((each) => each?.address === address))
    })
    .catch(() => undefined)
  return { host: local?.address ?? loopback, port: bound.port }
}

export const reachingOwn = (env: Env, addresses: readonly OwnAddress[]): Env => ({
  ...env,
  network: {
    listen: (address, accept) => env.network.listen(address, accept),
    prepare: (host) => env.network.prepare?.(host),
    async connect(address, signal) {
      const own = addresses.find(({ advertised }) => isSame(advertised, address))
      return env.network.connect(own === undefined ? address : await reachable(own), signal)
    },
  },
})
