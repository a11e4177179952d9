/** Creates the group coordinator of a broker, and what measures the lag of its groups. */
import { describeLedPositions } from "../../../broker/requests/api/describe-positions.js"
import { collectLag } from "../../../broker/requests/lag/lag-metrics.js"
import { Leaders } from "../../../broker/requests/lag/leaders.js"
import { UnreadRecords } from "../../../broker/requests/lag/unread-records.js"
import { RecurringWork } from "../../../broker/storage/recurring-work.js"
import { consumerOffsetsTopic, GroupCoordinator } from "../../../broker/coordinator/group/group-coordinator.js"
import { groupRules } from "../../../broker/coordinator/group/rules.js"
import type { ServerConfig } from "../../../core/config/server-config.js"
import { groupSettings } from "../../../broker/requests/group-settings.js"
import type { InternalTopicSettings } from "../../../broker/requests/internal-topic-creation.js"
import { BrokerPeers } from "../../../core/net/broker-peers.js"
import type { BrokerPart, PartContext } from "./part.js"

/** Unread records are checked as often as retention runs, within these limits. */
const unreadCheckMs = { min: 1000, max: 60_000 } as const

export function groupsPart(context: PartContext, removesReloadedMembers: boolean): BrokerPart<"groups" | "leaders"> {
  const { config, node, logs, replicas, image, services, onBroken } = context
  const { env, configs } = node
  const groups = new GroupCoordinator({
    env,
    replicas,
    settings: groupSettings(config, configs, image),
    rules: groupRules,
    removesReloadedMembers,
    shareStates: () => services().shareState,
    expiryCheckIntervalMs: config.long("offsets.retention.check.interval.ms"),
    image,
    trustedWallMs: () => logs.trustedClock.wallMs(),
    batchBytesMax: () => configs.logConfig(consumerOffsetsTopic).maxMessageBytes,
    onBroken,
  })
  const peers = new BrokerPeers(context)
  const leaders = new Leaders({ ...context, env, peers, describeHere: (all) => describeLedPositions(services(), all) })
  const unread = new UnreadRecords(services)
  const work = new RecurringWork(env)
  let isChecking = false
  return {
    services: { groups, leaders },
    onServing(applied) {
      groups.onMetadata(applied)
      if (isChecking) return
      isChecking = true
      const retentionMs = config.long("log.retention.check.interval.ms")
      work.every(Math.min(Math.max(retentionMs, unreadCheckMs.min), unreadCheckMs.max), () => unread.check())
    },
    conditions: () => unread.conditions(),
    collect: (samples, longWork) => collectLag(samples, services(), longWork),
    stop() {
      void work.close()
      groups.stop()
      peers.close()
    },
  }
}

export const offsetsTopicSettings = (config: ServerConfig): InternalTopicSettings => ({
  numPartitions: config.int("offsets.topic.num.partitions"),
  replicationFactor: config.int("offsets.topic.replication.factor"),
  replicationFactorIsDefault: !config.values.has("offsets.topic.replication.factor"),
  configs: {
    "cleanup.policy": "compact",
    "compression.type": "producer",
    "segment.bytes": String(config.int("offsets.topic.segment.bytes")),
  },
})
