/** Finds the groups whose open dead letters a topic keeps, and tells whether the user has set its retention. */
import { isOn, kafkaLetterSettings } from "../../core/config/kafka-letters.js"
import { letterRetentionMsMin, lettersSetting, lettersSuffix } from "../../core/config/letter-topics.js"
import { configKey, configOverrides, type MetadataImage, resourceTypes } from "../metadata/image.js"
import { groupOverrides, queueSource, queueTopics } from "../metadata/queues.js"
import type { NodeServices } from "../requests/services.js"

type GroupsByTopic = ReadonlyMap<string, ReadonlySet<string>>

const indexes = new WeakMap<MetadataImage["configs"], GroupsByTopic>()

/** The groups whose settings name each dead-letter topic. It is computed once after a change of any setting. */
function namingGroups({ configs }: MetadataImage): GroupsByTopic {
  const known = indexes.get(configs)
  if (known !== undefined) return known
  const index = new Map<string, Set<string>>()
  const prefix = configKey(resourceTypes.group, "")
  for (const [key, own] of configs) {
    if (!key.startsWith(prefix)) continue
    const named = [own.get(lettersSetting), ...queueTopics(own).map((name) => queueSource(own, name)?.deadLetterTopic)]
    for (const topic of named)
      if (topic) index.set(topic, (index.get(topic) ?? new Set<string>()).add(key.slice(prefix.length)))
  }
  indexes.set(configs, index)
  return index
}

/** The queues and consumer groups that can have dead letters in the topic. A consumer does not store the usual name. */
export function letterOwners(image: MetadataImage, topic: string): readonly string[] | undefined {
  const named = namingGroups(image).get(topic)
  const byName = topic.endsWith(lettersSuffix) ? topic.slice(0, -lettersSuffix.length) : ""
  return byName === "" ? named && [...named] : [...new Set(named).add(byName)]
}

/** Also true for a topic with Kafka's letters. These have no owner: other programs read them, and close none. */
export const hasLetters = (image: MetadataImage, topic: string): boolean =>
  letterOwners(image, topic) !== undefined ||
  isOn(configOverrides(image, resourceTypes.topic, topic).get(kafkaLetterSettings.isEnabled))

/** No topic stores who has set a value. So all values count as the user's that `letterTopicFor` would not choose. */
export function hasUserRetention({ image, configs }: NodeServices, topic: string, groups: readonly string[]): boolean {
  const { retentionMs, retentionBytes, cleanupPolicy } = configs.logConfig(topic)
  if (cleanupPolicy.compact || retentionBytes >= 0) return true
  const own = configOverrides(image(), resourceTypes.topic, topic)
  if (!own.has("retention.ms")) return false
  if (!own.has("retention.bytes") || retentionMs < letterRetentionMsMin) return true
  if (retentionMs === letterRetentionMsMin) return false
  const ofQueues = groups.flatMap((groupId) => queueTopics(groupOverrides(image(), groupId)))
  // Only its coordinator knows the topics of a consumer group.
  const sources =
    ofQueues.length > 0 ? ofQueues : [...image().topics.keys()].filter((name) => !letterOwners(image(), name))
  return !sources.some((name) => configs.logConfig(name).retentionMs === retentionMs)
}
