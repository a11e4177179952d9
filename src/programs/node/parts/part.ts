/** Defines how a feature, such as groups or tiered storage, registers with the broker role. */
import type { BrokerId } from "../../../core/base/ids.js"
import type { ServerConfig } from "../../../core/config/server-config.js"
import type { MetadataImage } from "../../../broker/metadata/image.js"
import type { ConnectPeer, PeerAddress } from "../../../core/net/peer.js"
import type { Samples } from "../../../core/observe/exposition.js"
import type { LongWork } from "../../../core/env/long-work.js"
import type { ReplicaManager } from "../../../broker/replication/replica-manager.js"
import type { LogManager } from "../../../broker/storage/log-manager.js"
import type { InternalTopicCreation } from "../../../broker/requests/internal-topic-creation.js"
import type { PublishedMetadata } from "../../../broker/requests/published-metadata.js"
import type { NodeServices, Services } from "../../../broker/requests/services.js"
import type { Condition } from "../../../core/observe/conditions.js"

export interface PartContext {
  readonly config: ServerConfig
  readonly node: NodeServices
  readonly nodeId: BrokerId
  readonly logs: LogManager
  readonly replicas: ReplicaManager
  readonly metadata: PublishedMetadata
  readonly image: () => MetadataImage
  readonly internalTopics: InternalTopicCreation
  /** To other brokers. */
  readonly connect: ConnectPeer
  readonly endpointOf: (brokerId: BrokerId) => PeerAddress | undefined
  /** Has the services of all parts, so a part must not call it while it is created. */
  readonly services: () => Services
  readonly onBroken: (error: unknown) => void
}

export interface BrokerPart<Names extends keyof Services = never> {
  /** What request handlers and other parts use. */
  readonly services: Pick<Services, Names>
  /** A new image is published. The replicas may not follow it yet. */
  onMetadata?(): void
  /** The broker serves clients, and its replicas follow this image. */
  onServing?(image: MetadataImage): void
  conditions?(): Condition[]
  collect(samples: Samples, longWork: LongWork): void | Promise<void>
  stop(): void | Promise<void>
}
