/** Creates the share partitions of a broker, its share coordinator, and the client for all share coordinators. */
import type { InternalTopicSettings } from "../../../broker/requests/internal-topic-creation.js"
import { shareSettings } from "../../../broker/requests/share-settings.js"
import type { LetterWriter } from "../../../broker/share/letter-contract.js"
import type { OutcomeStore } from "../../../broker/share/outcome-contract.js"
import { SharePartitions } from "../../../broker/share/share-partitions.js"
import { RoutingStateClient } from "../../../broker/share/state-client.js"
import { budgetSizes } from "../../../core/config/budget-sizes.js"
import type { ServerConfig } from "../../../core/config/server-config.js"
import { shareStateTopic } from "../../../broker/coordinator/share/contract.js"
import { ShareCoordinator } from "../../../broker/coordinator/share/share-coordinator.js"
import type { BrokerPart, PartContext } from "./part.js"

export function sharesPart(
  context: PartContext,
): BrokerPart<"shares" | "shareSettings" | "shareCoordinator" | "shareState"> {
  const { config, node, replicas, image, services, onBroken } = context
  const { env, configs } = node
  const writeTimeoutMs = config.int("share.coordinator.write.timeout.ms")
  const coordinator = new ShareCoordinator({
    env,
    replicas,
    image,
    settings: {
      writeTimeoutMs,
      updatesPerSnapshot: config.int("share.coordinator.snapshot.update.records.per.snapshot"),
      pruneIntervalMs: config.int("share.coordinator.state.topic.prune.interval.ms"),
      coldSnapshotIntervalMs: config.int("share.coordinator.cold.partition.snapshot.interval.ms"),
    },
    batchBytesMax: () => configs.logConfig(shareStateTopic).maxMessageBytes,
    onBroken,
  })
  const states = new RoutingStateClient({ ...context, env, local: coordinator, writeTimeoutMs })
  const settings = shareSettings(configs, image)
  const sessionsMax = config.int("group.share.max.share.sessions")
  const letters: LetterWriter = {
    write: (kind, groupId, source, jobs) => services().letters.write(kind, groupId, source, jobs),
  }
  const outcomes: OutcomeStore = {
    write: (groupId, source, ended) => services().outcomes.write(groupId, source, ended),
    find: (groupId, wanted) => services().outcomes.find(groupId, wanted),
    findInRetryTopic: (groupId, source, keys) => services().outcomes.findInRetryTopic(groupId, source, keys),
  }
  const { jobBytes } = budgetSizes(env.resources, config)
  const shares = new SharePartitions({
    env,
    jobBytes,
    letters,
    outcomes,
    states,
    settings,
    sessionsMax,
    services,
    onBroken,
  })
  return {
    services: { shares, shareSettings: settings, shareCoordinator: coordinator, shareState: states },
    onMetadata() {
      states.onMetadata()
      shares.onMetadata()
    },
    onServing: () => coordinator.onMetadata(),
    conditions: () => shares.conditions(),
    collect: (samples) => shares.collect(samples),
    stop() {
      shares.stop()
      states.stop()
      coordinator.stop()
    },
  }
}

export const shareStateTopicSettings = (config: ServerConfig): InternalTopicSettings => ({
  numPartitions: config.int("share.coordinator.state.topic.num.partitions"),
  replicationFactor: config.int("share.coordinator.state.topic.replication.factor"),
  replicationFactorIsDefault: !config.values.has("share.coordinator.state.topic.replication.factor"),
  minimumIsDefault: !config.values.has("share.coordinator.state.topic.min.isr"),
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
