/**
 * Creates the object with the settings of the group coordinator, from the settings of the broker and of each group.
 *
 * Some are fixed at the start; settings that a group can have itself are read from the committed metadata whenever they
 * are used. Values outside the broker's limits are changed to the limit, as in Kafka.
 */
import { limitedGroupValue } from "../../core/config/group-limits.js"
import type { ServerConfig } from "../../core/config/server-config.js"
import type { GroupSettings } from "../coordinator/group/contract.js"
import { configOverrides, type MetadataImage, resourceTypes } from "../metadata/image.js"
import type { ConfigView } from "./config-view.js"
import { hasShareGroups } from "./features.js"
import { emptyGroupsMax } from "../coordinator/group/empty-groups.js"

const minuteMs = 60_000

/** The effective value of a numeric setting, for a group with the values `own`. */
export function groupNumber(configs: ConfigView, own: ReadonlyMap<string, string>, name: string): number {
  const brokerNumber = (brokerName: string) => configs.brokerNumber(brokerName)
  return limitedGroupValue(name, Number(own.get(name) ?? brokerNumber(`group.${name}`)), brokerNumber)
}

export function groupSettings(config: ServerConfig, configs: ConfigView, image: () => MetadataImage): GroupSettings {
  const forGroup = (groupId: string, name: string): number =>
    groupNumber(configs, configOverrides(image(), resourceTypes.group, groupId), name)
  const isEnabled = (protocol: string, feature: string): boolean =>
    config.list("group.coordinator.rebalance.protocols").includes(protocol) && (image().features.get(feature) ?? 0) >= 1
  return {
    classicMaxSize: config.int("group.max.size"),
    minSessionTimeoutMs: config.int("group.min.session.timeout.ms"),
    maxSessionTimeoutMs: config.int("group.max.session.timeout.ms"),
    initialRebalanceDelayMs: config.int("group.initial.rebalance.delay.ms"),
    offsetMetadataMaxBytes: config.int("offset.metadata.max.bytes"),
    get offsetsRetentionMs() {
      return configs.brokerNumber("offsets.retention.minutes") * minuteMs
    },
    // A retention that an operator has set holds for all groups.
    get emptyGroupsMax() {
      return configs.givenNumber("offsets.retention.minutes") !== undefined
        ? Number.POSITIVE_INFINITY
        : Math.ceil(emptyGroupsMax / config.int("offsets.topic.num.partitions"))
    },
    writeTimeoutMs: config.int("offsets.commit.timeout.ms"),
    consumerMaxSize: config.int("group.consumer.max.size"),
    consumerAssignors: config.list("group.consumer.assignors"),
    consumerMigrationPolicy: migrationPolicy(config.string("group.consumer.migration.policy") ?? ""),
    consumerRegexRefreshIntervalMs: config.int("group.consumer.regex.refresh.interval.ms"),
    get isConsumerProtocolEnabled() {
      return isEnabled("consumer", "group.version")
    },
    consumerSessionTimeoutMs: (groupId) => forGroup(groupId, "consumer.session.timeout.ms"),
    consumerHeartbeatIntervalMs: (groupId) => forGroup(groupId, "consumer.heartbeat.interval.ms"),
    consumerAssignmentIntervalMs: (groupId) => forGroup(groupId, "consumer.assignment.interval.ms"),
    streamsMaxSize: config.int("group.streams.max.size"),
    get isStreamsProtocolEnabled() {
      return isEnabled("streams", "streams.version")
    },
    streamsSessionTimeoutMs: (groupId) => forGroup(groupId, "streams.session.timeout.ms"),
    streamsHeartbeatIntervalMs: (groupId) => forGroup(groupId, "streams.heartbeat.interval.ms"),
    streamsAssignmentIntervalMs: (groupId) => forGroup(groupId, "streams.assignment.interval.ms"),
    streamsInitialDelayMs: (groupId) => forGroup(groupId, "streams.initial.rebalance.delay.ms"),
    streamsStandbyReplicas: (groupId) => forGroup(groupId, "streams.num.standby.replicas"),
    shareMaxSize: config.int("group.share.max.size"),
    get isShareProtocolEnabled() {
      return hasShareGroups(image())
    },
    shareSessionTimeoutMs: (groupId) => forGroup(groupId, "share.session.timeout.ms"),
    shareHeartbeatIntervalMs: (groupId) => forGroup(groupId, "share.heartbeat.interval.ms"),
    shareAssignmentIntervalMs: (groupId) => forGroup(groupId, "share.assignment.interval.ms"),
  }
}

const policies = ["bidirectional", "upgrade", "downgrade", "disabled"] as const

function migrationPolicy(text: string): (typeof policies)[number] {
  return policies.find((policy) => policy === text.toLowerCase()) ?? "bidirectional"
}
