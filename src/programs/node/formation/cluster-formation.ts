/**
 * Finds the cluster for a node with empty log directories: it asks the controllers in its settings repeatedly, until it
 * can join their cluster or create one with them.
 *
 * `formation-decision.ts` decides after each round of responses. Other nodes learn of a new cluster only when its
 * voters are on the disk of its creator. The voters are identified by their disks, also with
 * `controller.quorum.voters`, so an empty disk in the place of a voter has no vote (KIP-853; R6).
 */
import type { Uuid } from "../../../core/base/ids.js"
import { isWildcardHost } from "../../../core/config/listeners.js"
import type { ServerConfig } from "../../../core/config/server-config.js"
import type { Env } from "../../../core/env/env.js"
import { pause } from "../../../core/env/waiting.js"
import type { ConnectPeer, Peer } from "../../../core/net/peer.js"
import { writeFirstVoters } from "../../../broker/raft/first-voters.js"
import {
  type DirectoryLock,
  clusterOfDirectories,
  isFormatted,
  lockDirectory,
  promisedDirectoryId,
} from "../../../broker/storage/directory/directory-identity.js"
import { isLocalHost } from "../announced-address.js"
import { decideFormation, type Introduction, remoteAddress } from "./formation-decision.js"
import { serveIntroductions } from "./introductions.js"
import { introductionOf, type QuorumServers, quorumServers } from "./quorum-servers.js"
import type { NodeSecurity } from "../security/node-security.js"

/** Time between two rounds. */
export const roundIntervalMs = 100
/** Waiting for nodes that start together is normal for this time. Afterwards the reason is logged repeatedly. */
export const noticeAfterMs = 1000
export const noticeIntervalMs = 5000

/** The settings of the nodes contradict each other, so waiting would not help. */
export class FormationRefused extends Error {
  override name = "FormationRefused"
}

export interface FormationOptions {
  readonly env: Env
  readonly config: ServerConfig
  readonly hostname: string
  readonly connect: ConnectPeer
  readonly security: NodeSecurity
  /** The directory for the metadata log. */
  readonly home: string
  readonly waits?: (reason: string) => void
}

const wantedCluster = (config: ServerConfig): string | undefined => config.string("ottla.cluster.id") || undefined

function checkCluster(config: ServerConfig, found: string | undefined, owner: string): void {
  const wanted = wantedCluster(config)
  if (wanted !== undefined && found !== undefined && found !== wanted)
    throw new FormationRefused(
      `ottla.cluster.id (CLUSTER_ID in a container) is ${wanted}, but ${owner} belongs to cluster ${found}: correct or remove the setting`,
    )
}

/**
 * Returns the cluster of this node's directories. Undefined: they belong to one already, or this node forms its own
 * quorum with a random id.
 *
 * Errors: FormationRefused; DiskError if another process uses a directory; NetworkError if the controller listener
 *         cannot open.
 */
export async function findCluster(options: FormationOptions): Promise<Uuid | undefined> {
  const { env, config, home } = options
  const { voters, bootstrapServers } = config.quorum
  const isAlone = voters.length === 1 || (voters.length === 0 && bootstrapServers.length === 0)
  const wanted = wantedCluster(config)
  if (wanted !== undefined) checkCluster(config, await clusterOfDirectories(env, [home]), home)
  if (config.isController && isAlone) return wanted
  for (const path of [home, ...config.logDirs]) if (await isFormatted(env, path)) return undefined
  const lock: DirectoryLock = await lockDirectory(env, home)
  try {
    return await new Formation(options, await promisedDirectoryId(env, home)).run()
  } finally {
    await lock.release()
  }
}

class Formation {
  readonly #self: Introduction
  readonly #quorum: QuorumServers
  readonly #servers: readonly string[]
  readonly #peers = new Map<string, Peer>()
  #clusterId: string | null = null
  #nextNoticeMs: number

  constructor(
    private readonly options: FormationOptions,
    directoryId: Uuid,
  ) {
    const { env, config, connect } = options
    this.#nextNoticeMs = env.clock.monotonicMs() + noticeAfterMs
    this.#quorum = quorumServers(config, options.hostname)
    this.#servers = [...this.#quorum.addresses.keys()].sort()
    for (const [server, address] of this.#quorum.addresses) this.#peers.set(server, connect(address))
    const bootstrapServers = this.#servers
    this.#self = { nodeId: config.nodeId, directoryId, processId: env.random.uuid(), clusterId: null, bootstrapServers }
  }

  async run(): Promise<Uuid> {
    const { env, config, home } = this.options
    const introductions = config.isController
      ? await serveIntroductions(env, config, this.options.security, () => ({
          ...this.#self,
          clusterId: this.#clusterId,
        }))
      : undefined
    try {
      for (;;) {
        const decided = await this.#decide()
        if (decided.kind === "refuse") throw new FormationRefused(decided.reason)
        if (decided.kind === "join") {
          checkCluster(config, decided.clusterId, "the quorum")
          this.#clusterId = decided.clusterId
          env.log.log("info", "this node joins a cluster, and its log directories are empty", {
            clusterId: decided.clusterId,
            path: home,
          })
          return decided.clusterId
        }
        if (decided.kind === "found") return await this.#found(decided.members)
        this.#notice(decided.reason)
        await pause(env.timers, roundIntervalMs)
      }
    } finally {
      for (const peer of this.#peers.values()) peer.close()
      await introductions?.close()
    }
  }

  async #decide() {
    const { config } = this.options
    const answers = new Map(
      await Promise.all(
        this.#servers.map(
          async (server) => [server, await introductionOf(this.#peers.get(server)!, this.#self.nodeId)] as const,
        ),
      ),
    )
    return decideFormation({
      self: this.#self,
      isController: config.isController,
      servers: this.#servers,
      setting: this.#quorum.setting,
      ownServers: this.#quorum.own,
      idOf: this.#quorum.ids,
      answers,
    })
  }

  /**
   * Everything is on the disk before another node learns of it: first the voters, then `meta.properties` with the
   * cluster id.
   */
  async #found(members: readonly { readonly server: string; readonly node: Introduction }[]): Promise<Uuid> {
    const { env, config, home } = this.options
    const clusterId = wantedCluster(config) ?? env.random.uuid()
    const name = config.listeners.controllerListenerNames[0] ?? "CONTROLLER"
    const nodes = members.map(({ node }) => node)
    const voters = members.map(({ server, node }) => {
      const listed = this.#quorum.addresses.get(server)!
      const { host, port } = isLocalHost(listed.host) ? (remoteAddress(nodes, node.nodeId) ?? listed) : listed
      // A node that has responded at a wildcard address runs on this machine.
      const endpoint = { name, host: isWildcardHost(host) ? this.options.hostname : host, port }
      return { id: node.nodeId, directoryId: node.directoryId, endpoints: [endpoint] }
    })
    await writeFirstVoters(env, home, voters)
    env.log.log("info", "this node creates a cluster", { clusterId, voters: voters.map(({ id }) => id).join(",") })
    return clusterId
  }

  #notice(reason: string): void {
    const { env, waits } = this.options
    waits?.(`waiting for a cluster: ${reason}`)
    const nowMs = env.clock.monotonicMs()
    if (nowMs < this.#nextNoticeMs) return
    this.#nextNoticeMs = nowMs + noticeIntervalMs
    env.log.log("info", "waiting for a cluster", { reason })
  }
}
