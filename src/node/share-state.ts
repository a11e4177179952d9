/** Creates the share coordinator of a broker and the client for all share coordinators from the settings. */
import type { InternalTopicSettings } from "../broker/internal-topic-creation.js"
import type { NodeServices } from "../broker/services.js"
import { RoutingStateClient, type StateClientOptions } from "../broker/share/state-client.js"
import type { ServerConfig } from "../config/server-config.js"
import { shareStateTopic } from "../coordinator/share/contract.js"
import { ShareCoordinator } from "../coordinator/share/share-coordinator.js"
import type { ReplicaManager } from "../replication/replica-manager.js"

export interface ShareStateOptions extends Omit<StateClientOptions, "env" | "local" | "writeTimeoutMs"> {
  readonly config: ServerConfig
  readonly node: NodeServices
  readonly replicas: ReplicaManager
}

export class ShareState {
  readonly coordinator: ShareCoordinator
  readonly client: RoutingStateClient

  constructor(options: ShareStateOptions) {
    const { config, node, replicas, metadata, onBroken } = options
    const { env, configs } = node
    const writeTimeoutMs = config.int("share.coordinator.write.timeout.ms")
    this.coordinator = new ShareCoordinator({
      env,
      replicas,
      image: () => metadata.image,
      settings: {
        writeTimeoutMs,
        updatesPerSnapshot: config.int("share.coordinator.snapshot.update.records.per.snapshot"),
        pruneIntervalMs: config.int("share.coordinator.state.topic.prune.interval.ms"),
        coldSnapshotIntervalMs: config.int("share.coordinator.cold.partition.snapshot.interval.ms"),
      },
      batchBytesMax: () => configs.logConfig(shareStateTopic).maxMessageBytes,
      onBroken,
    })
    this.client = new RoutingStateClient({ ...options, env, local: this.coordinator, writeTimeoutMs })
  }

  stop(): void {
    this.client.stop()
    this.coordinator.stop()
  }
}

export const shareStateTopicSettings = (config: ServerConfig): InternalTopicSettings => ({
  numPartitions: config.int("share.coordinator.state.topic.num.partitions"),
  replicationFactor: config.int("share.coordinator.state.topic.replication.factor"),
  replicationFactorIsDefault: !config.values.has("share.coordinator.state.topic.replication.factor"),
  configs: {
    "cleanup.policy": "delete",
    "compression.type": "producer",
    "min.insync.replicas": String(config.int("share.coordinator.state.topic.min.isr")),
    "retention.ms": "-1",
    // A broker's `log.retention.bytes` would delete state that is needed.
    "retention.bytes": "-1",
    "segment.bytes": String(config.int("share.coordinator.state.topic.segment.bytes")),
  },
})
