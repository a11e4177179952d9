/** Looks up the names of the other nodes early, so that a fail-over does not wait for a slow resolver. */
import type { MetadataImage } from "../../broker/metadata/image.js"
import type { ServerConfig } from "../../core/config/server-config.js"
import type { Network } from "../../core/env/env.js"

export class PeerNames {
  #seen: Pick<MetadataImage, "brokers" | "controllers"> | undefined

  constructor(
    private readonly network: Network,
    private readonly config: ServerConfig,
  ) {
    for (const { host } of [...config.quorum.voters, ...config.quorum.bootstrapServers]) network.prepare?.(host)
  }

  onMetadata({ brokers, controllers }: MetadataImage): void {
    if (brokers === this.#seen?.brokers && controllers === this.#seen.controllers) return
    this.#seen = { brokers, controllers }
    const { interBrokerListenerName, controllerListenerNames } = this.config.listeners
    for (const [id, { endPoints }] of [...brokers, ...controllers]) {
      // The names of other listeners may be known only to clients.
      const used = endPoints.find(({ name }) => name === interBrokerListenerName || name === controllerListenerNames[0])
      const endpoint = used ?? endPoints[0]
      if (id !== this.config.nodeId && endpoint !== undefined) this.network.prepare?.(endpoint.host)
    }
  }
}
