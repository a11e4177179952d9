/** Creates the topic of a copy, or prepares an existing one, before the first record is written. */
import type { ListedTopic } from "../../../client/admin/topics.js"
import { replicaCounts } from "../replica-counts.js"
import { isAboutValue } from "../setting-changes.js"
import { sourceSettings } from "../source-settings.js"
import type { Link } from "./link.js"
import { anyTimestamp, only, storeFinalSettings } from "./record-settings.js"
import { all } from "./side.js"
import { copySettingsOf } from "./topic-rules.js"

/** Returns the id of the topic `name` in the destination. */
export async function provideTopic(
  link: Link,
  source: ListedTopic,
  name: string,
  existing: ListedTopic | undefined,
): Promise<string> {
  if (existing === undefined) return create(link, source, name)
  if (existing.partitions < source.partitions)
    all(await link.destination.admin.createPartitions([{ name, count: source.partitions }]))
  // The task for settings reports the other errors.
  const { errors } = await copySettingsOf(link, new Map([[source.name, name]]))
  for (const error of errors) if (error.retriable) throw error
  return existing.topicId
}

async function create(link: Link, source: ListedTopic, name: string): Promise<string> {
  const { admin } = link.destination
  const { ownedSettings, letterSettings, recordSettings } = link.settings
  const asked = [...ownedSettings, ...letterSettings, ...recordSettings]
  const described = (await sourceSettings(link.source.admin, [source.name], asked))[0]!
  if (described.error !== undefined) throw described.error
  const { values } = described
  await storeFinalSettings(link, [{ topic: name, sourceTopic: source.name, values }])
  const given = link.definition.settings["mirror.replication.factor"]
  const replicationFactor = (await replicaCounts(admin, [{ ...source, name }], given)).get(name) ?? -1
  const topic = { name, partitions: source.partitions, replicationFactor }
  const configs = { ...only(values, ownedSettings), "message.timestamp.type": "CreateTime" }
  const withLimits = { ...configs, ...only(anyTimestamp, recordSettings) }
  let results = await admin.createTopics([{ ...topic, configs: { ...withLimits, ...only(values, letterSettings) } }])
  // Apache Kafka knows the settings of letters since 4.4, and the limits since 3.6. A managed service may refuse them.
  for (const fewer of [withLimits, configs])
    if (isAboutValue(results[0]!.error)) results = await admin.createTopics([{ ...topic, configs: fewer }])
  return all(results)[0]!.topicId
}
