/**
 * Detects during the start that this node's disk belongs to another cluster than the controllers in its settings.
 *
 * The controllers refuse such a node without a reason, so it would search forever.
 */
import type { ServerConfig } from "../../../core/config/server-config.js"
import type { Env } from "../../../core/env/env.js"
import type { ConnectPeer } from "../../../core/net/peer.js"
import { FormationRefused } from "./cluster-formation.js"
import { introductionOf, quorumServers } from "./quorum-servers.js"

/** Time between two checks. */
const lookIntervalMs = 1000

export interface ForeignClusterOptions {
  readonly env: Env
  readonly config: ServerConfig
  readonly hostname: string
  readonly connect: ConnectPeer
  /** The cluster of this node's directories. */
  readonly clusterId: string
}

/**
 * `found` rejects with FormationRefused if a controller of another cluster has responded and none of this one.
 * Otherwise it never settles.
 */
export function watchForForeignCluster(options: ForeignClusterOptions): {
  readonly found: Promise<never>
  stop(): void
} {
  const { env, config, hostname, connect, clusterId } = options
  const { addresses } = quorumServers(config, hostname)
  const peers = [...addresses].map(([server, address]) => ({ server, peer: connect(address) }))
  let stopped = false
  const check = async (): Promise<string | undefined> => {
    const answers = await Promise.all(
      peers.map(async ({ server, peer }) => ({ server, node: await introductionOf(peer, config.nodeId) })),
    )
    const others = answers.flatMap(({ server, node }) =>
      typeof node === "string" || node.nodeId === config.nodeId || node.clusterId === null
        ? []
        : [{ server, clusterId: node.clusterId }],
    )
    const [foreign] = others
    if (foreign === undefined || others.some((other) => other.clusterId === clusterId)) return undefined
    return `${config.logDirs[0]} belongs to cluster ${clusterId}, but the controller at ${foreign.server} to cluster ${foreign.clusterId}: set log.dirs to an empty directory or one of that cluster, or set controller.quorum.voters and controller.quorum.bootstrap.servers to the controllers of this cluster`
  }
  const found = new Promise<never>((_, reject) => {
    const again = () => {
      if (!stopped)
        check().then((reason) => {
          if (stopped) return
          if (reason !== undefined) reject(new FormationRefused(reason))
          else env.timers.after(lookIntervalMs, again)
        }, reject)
    }
    again()
  })
  found.catch(() => {})
  return {
    found,
    stop: () => {
      stopped = true
      for (const { peer } of peers) peer.close()
    },
  }
}
