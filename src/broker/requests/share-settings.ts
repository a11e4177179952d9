/**
 * Returns the effective settings of a share group that the leaders of its partitions need.
 *
 * The result is kept until a setting changes in the metadata, so it can be requested for every fetch.
 */
import { isoDurationMs } from "../../core/base/units.js"
import { configOverrides, type MetadataImage, resourceTypes } from "../metadata/image.js"
import { attemptsSetting, isYoungerThanQueue, type NamedPartition, topicsSetting } from "../metadata/queues.js"
import type { ConfigView } from "./config-view.js"
import { groupNumber } from "./group-settings.js"
import { kafkaLetterTopic } from "../../core/config/kafka-letters.js"
import { letterFunctionSetting, lettersSetting } from "../../core/config/letter-topics.js"
import { type QueueRules, queueRulesOf } from "../../core/config/queue-rules.js"

export type ShareOffsetReset =
  { readonly type: "earliest" | "latest" } | { readonly type: "duration"; readonly durationMs: number }

export interface ShareSettings {
  /** `share.record.lock.duration.ms` */
  readonly lockMs: number
  /** `share.delivery.count.limit`, and in a queue more than its attempts. */
  readonly deliveryLimit: number
  /** `share.partition.max.record.locks` */
  readonly maxLocks: number
  /** `share.renew.acknowledge.enable` */
  readonly renewEnabled: boolean
  /** `share.isolation.level` */
  readonly isolation: "read_committed" | "read_uncommitted"
  /** `share.auto.offset.reset` */
  readonly offsetReset: ShareOffsetReset
  /** Undefined: the group is no queue, and behaves as in Kafka. */
  readonly queue: { readonly deadLetterTopic: string | undefined; readonly choosesLetterTopics?: boolean } | undefined
  readonly rules?: QueueRules | undefined
  /** `errors.deadletterqueue.topic.name` */
  readonly kafkaLetterTopic?: string | undefined
}

/** With a partition, `offsetReset` is the one for this partition. Such a result is not kept. */
export type ShareSettingsOf = (groupId: string, partition?: NamedPartition) => ShareSettings

export function shareSettings(configs: ConfigView, image: () => MetadataImage): ShareSettingsOf {
  // By the group's own values. Groups without such values have the same key, so the metadata limits the size.
  const known = new Map<ReadonlyMap<string, string>, ShareSettings>()
  let knownOf: MetadataImage["configs"] | undefined
  return (groupId, partition) => {
    const current = image()
    if (current.configs !== knownOf) known.clear()
    knownOf = current.configs
    const own = configOverrides(current, resourceTypes.group, groupId)
    let settings = known.get(own)
    if (settings === undefined) known.set(own, (settings = settingsOf(configs, own)))
    const isYounger = partition !== undefined && isYoungerThanQueue(own, partition)
    return isYounger ? { ...settings, offsetReset: { type: "earliest" } } : settings
  }
}

function settingsOf(configs: ConfigView, own: ReadonlyMap<string, string>): ShareSettings {
  const text = (name: string): string => own.get(name)?.trim().toLowerCase() ?? ""
  const isQueue = own.get(topicsSetting) !== undefined
  const attempts = isQueue ? Number(text(attemptsSetting)) : 0
  const rules = isQueue ? queueRulesOf(text) : undefined
  const choosesLetterTopics = text(letterFunctionSetting) === "true"
  const letterTopic = kafkaLetterTopic(own)
  return {
    lockMs: groupNumber(configs, own, "share.record.lock.duration.ms"),
    deliveryLimit: Math.max(groupNumber(configs, own, "share.delivery.count.limit"), attempts + 1),
    maxLocks: groupNumber(configs, own, "share.partition.max.record.locks"),
    renewEnabled: text("share.renew.acknowledge.enable") !== "false",
    isolation:
      rules?.unique || text("share.isolation.level") === "read_committed" ? "read_committed" : "read_uncommitted",
    offsetReset: offsetResetOf(text("share.auto.offset.reset")),
    queue: isQueue ? { deadLetterTopic: own.get(lettersSetting), choosesLetterTopics } : undefined,
    ...(rules && { rules }),
    ...(letterTopic && { kafkaLetterTopic: letterTopic }),
  }
}

function offsetResetOf(text: string): ShareOffsetReset {
  const ms = isoDurationMs(text.slice("by_duration:".length))
  return ms === undefined ? { type: text === "earliest" ? text : "latest" } : { type: "duration", durationMs: ms }
}
