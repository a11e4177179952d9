/** Prepares the topic for the outcomes of a queue, so that a worker does not start if they could not be stored. */
import {
  foreignResultsText,
  resultsOfSetting,
  resultsTopicFor,
  resultsTopicOf,
} from "../../core/config/results-topics.js"
import { queueRulesOf, ruleSettings } from "../../core/config/queue-rules.js"
import type { Admin } from "../admin/admin.js"
import type { Cluster } from "../cluster/cluster.js"
import { ClientError, ConfigError } from "../errors.js"
import { readGroupSettings } from "./group-settings.js"
import { createTopicFor } from "../admin/letter-topic.js"
import { hasOwn } from "./new-queue.js"
import type { CheckedQueueConfig } from "./options.js"
import { mayWrite, permitted } from "./retry-topics.js"

/** Errors: ConfigError; ClientError if a permission is missing; those of the admin client. */
export async function ensureResultsTopic(
  cluster: Cluster,
  admin: Admin,
  { group, topics }: CheckedQueueConfig,
  signal: AbortSignal,
): Promise<void> {
  const name = resultsTopicOf(group)
  if ((await permitted(cluster, [name], mayWrite)).length === 0)
    throw new ClientError("TOPIC_AUTHORIZATION_FAILED", `results: the worker needs an ACL with Write on ${name}`, false)
  let { error } = (await admin.describeTopics([name], { signal }))[0]!
  if (error?.code === "UNKNOWN_TOPIC_OR_PARTITION")
    error = await createTopicFor(admin, { name, ...resultsTopicFor(group) }, topics, signal)
  if (error?.retriable) throw error
  if (error !== undefined) {
    const what = `results: the topic ${name} cannot be created: ${error.message.replace(/\.$/, "")}`
    throw new ClientError(error.code, `${what}. Create it with ${resultsOfSetting}=${group}`, false, error)
  }
  // The brokers check it too, so a worker that may not read the setting starts.
  const [found] = await admin.describeConfigs([{ type: "topic", name, keys: [resultsOfSetting] }], { signal })
  if (
    found!.error === undefined &&
    !found!.configs.some((each) => each.name === resultsOfSetting && each.value === group)
  )
    throw new ConfigError(`results: ${foreignResultsText(group)}`)
  if (!(await wereResultsEnded(admin, group, signal))) return
  const [trimmed] = await admin.deleteRecords([{ topic: name, partition: 0, before: "latest" }], { signal })
  if (trimmed!.error === undefined) return
  const why = `results: they were off, so the outcomes in ${name} may be outdated. They cannot be deleted`
  throw new ClientError(trimmed!.error.code, `${why}: ${trimmed!.error.message}`, trimmed!.error.retriable)
}

/** A group without the setting is new, or has moved here together with its outcomes. */
async function wereResultsEnded(admin: Admin, group: string, signal: AbortSignal): Promise<boolean> {
  if (!(await hasOwn(admin, group, ruleSettings.hasResults, signal))) return false
  const stored = await readGroupSettings(admin, group, [ruleSettings.hasResults, ruleSettings.unique], signal)
  return queueRulesOf((name) => stored[name])?.hasResults !== true
}
