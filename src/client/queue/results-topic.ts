/** Prepares the topic for the outcomes of a queue, so that a worker does not start if they could not be stored. */
import {
  foreignResultsText,
  resultsOfSetting,
  resultsTopicFor,
  resultsTopicOf,
} from "../../core/config/results-topics.js"
import type { Admin } from "../admin/admin.js"
import type { Cluster } from "../cluster/cluster.js"
import { ClientError, ConfigError } from "../errors.js"
import { createTopicFor } from "./letter-topic.js"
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
}
