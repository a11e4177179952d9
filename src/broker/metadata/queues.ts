/**
 * Reads the definitions of queues from the settings of groups.
 *
 * Each topic of a queue has a `QueueSource` in a setting of its own. AlterConfigs and DescribeConfigs do not know these
 * settings, so only DefineQueue, which checks the permissions on the topic, can set them.
 */
import type { Uuid } from "../../core/base/ids.js"
import { isRetryTopic } from "../../core/config/letter-topics.js"
import { hasLimit, queueRulesOf } from "../../core/config/queue-rules.js"
import type { Identity } from "../../core/security/identity.js"
import { type ConfigOverrides, configKey, configOverrides, type MetadataImage, resourceTypes } from "./image.js"

export const queueSettingPrefix = "ottla.queue."
export const topicsSetting = "ottla.queue.topics"
export const attemptsSetting = "ottla.queue.attempts"
export const sourceSetting = (topic: string): string => `ottla.queue.source.${topic}`

/** Stored as JSON. */
export interface QueueSource {
  readonly version: 1
  /** Wall time at which a worker has used the topic. It is renewed about once a day. */
  readonly sinceMs: number
  /** The topic when it was added to the queue. Null: all its partitions are read from their start. */
  readonly older: { readonly topicId: Uuid; readonly partitions: number } | null
  readonly deadLetterTopic: string
  /** The broker stores letters with the permissions of this worker. */
  readonly author: Identity
}

export interface NamedPartition {
  readonly topic: string
  readonly topicId: Uuid
  readonly partition: number
}

export const groupOverrides = (image: MetadataImage, groupId: string): ConfigOverrides =>
  configOverrides(image, resourceTypes.group, groupId)

export const queueTopics = (own: ConfigOverrides): string[] => own.get(topicsSetting)?.match(/[^\s,]+/g) ?? []

export function queueSource(own: ConfigOverrides, topic: string): QueueSource | undefined {
  const text = own.has(topicsSetting) ? own.get(sourceSetting(topic)) : undefined
  return text === undefined ? undefined : (JSON.parse(text) as QueueSource)
}

/** Whether the partition came into being after its topic's name was added to the queue. */
export function isYoungerThanQueue(own: ConfigOverrides, { topic, topicId, partition }: NamedPartition): boolean {
  const older = queueSource(own, topic)?.older
  return older !== undefined && (older?.topicId !== topicId || partition >= older.partitions)
}

const indexes = new WeakMap<MetadataImage["configs"], ReadonlyMap<string, readonly string[]>>()

/** The ids of the queues that keep the records of each topic. It is computed once after a change of any setting. */
export function queuesByTopic({ configs }: MetadataImage): ReadonlyMap<string, readonly string[]> {
  const known = indexes.get(configs)
  if (known !== undefined) return known
  const index = new Map<string, string[]>()
  const prefix = configKey(resourceTypes.group, "")
  for (const [key, own] of configs)
    for (const topic of key.startsWith(prefix) ? queueTopics(own) : []) {
      if (!own.has(sourceSetting(topic))) continue
      if (!index.has(topic)) index.set(topic, [])
      index.get(topic)!.push(key.slice(prefix.length))
    }
  indexes.set(configs, index)
  return index
}

/** Whether a queue with a limit may deliver the jobs of this topic. */
export function suitsLimit(image: MetadataImage, groupId: string, topic: string): boolean {
  const first = queueTopics(groupOverrides(image, groupId)).find((name) => !isRetryTopic(groupId, name))
  return (topic === first || isRetryTopic(groupId, topic)) && image.topics.get(topic)?.partitions.length === 1
}

export const limitedQueueOf = (image: MetadataImage, topic: string): string | undefined =>
  queuesByTopic(image)
    .get(topic)
    ?.find((groupId) => hasLimit(queueRulesOf((name) => groupOverrides(image, groupId).get(name))))
