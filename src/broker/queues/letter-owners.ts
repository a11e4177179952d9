/** Finds the queues whose open dead letters a topic keeps, and tells whether the user has set its retention. */
import { letterRetentionMsMin } from "../../core/config/letter-topics.js"
import { configOverrides, type MetadataImage, resourceTypes } from "../metadata/image.js"
import { groupOverrides, queueSource, queuesByTopic, queueTopics } from "../metadata/queues.js"
import type { NodeServices } from "../requests/services.js"

const indexes = new WeakMap<MetadataImage["configs"], ReadonlyMap<string, readonly string[]>>()

/** The ids of the queues by their dead-letter topic. It is computed once after a change of any setting. */
export function letterOwners(image: MetadataImage): ReadonlyMap<string, readonly string[]> {
  const known = indexes.get(image.configs)
  if (known !== undefined) return known
  const owners = new Map<string, Set<string>>()
  for (const [topic, queues] of queuesByTopic(image))
    for (const groupId of queues) {
      const { deadLetterTopic } = queueSource(groupOverrides(image, groupId), topic)!
      owners.set(deadLetterTopic, (owners.get(deadLetterTopic) ?? new Set<string>()).add(groupId))
    }
  const index = new Map([...owners].map(([topic, queues]) => [topic, [...queues]] as const))
  indexes.set(image.configs, index)
  return index
}

/** No topic stores who has set a value. So all values count as the user's that `letterTopicFor` would not choose. */
export function hasUserRetention({ image, configs }: NodeServices, topic: string, queues: readonly string[]): boolean {
  const { retentionMs, retentionBytes, cleanupPolicy } = configs.logConfig(topic)
  if (cleanupPolicy.compact || retentionBytes >= 0) return true
  const own = configOverrides(image(), resourceTypes.topic, topic)
  if (!own.has("retention.ms")) return false
  if (!own.has("retention.bytes") || retentionMs < letterRetentionMsMin) return true
  const sources = queues.flatMap((groupId) => queueTopics(groupOverrides(image(), groupId)))
  return ![letterRetentionMsMin, ...sources.map((name) => configs.logConfig(name).retentionMs)].includes(retentionMs)
}
