/** Creates a topic for the dead letters or the retries of a group, as durable as the topics that it reads. */
import { letterTopicFor, type TopicDurability, weaknesses } from "../../core/config/letter-topics.js"
import type { Env } from "../../core/env/env.js"
import type { Admin } from "./admin.js"
import { type GrowingTopic, mayGrow, type NewTopic } from "./topics.js"
import { aboutOption, ClientError } from "../errors.js"

/**
 * With `log`, it warns about a topic that is less durable than `sources`.
 * Errors: ClientError if the topic is missing and is not created; those of the admin client.
 */
export async function ensureDeadLetterTopic(
  admin: Admin,
  name: string,
  sources: readonly string[],
  mayCreate: boolean,
  signal: AbortSignal,
  log?: Env["log"],
): Promise<void> {
  let { error } = (await admin.describeTopics([name], { signal }))[0]!
  const isMissing = error?.code === "UNKNOWN_TOPIC_OR_PARTITION"
  if (isMissing && mayCreate) error = await createTopicFor(admin, { name }, sources, signal)
  if (error === undefined) return log && warnIfWeaker(admin, name, sources, signal, log)
  const what = `the dead-letter topic ${name} cannot be used: ${error.message.replace(/\.$/, "")}`
  if (error.retriable && !(isMissing && !mayCreate)) throw error
  const message = `${what}. Create it, or name another one in deadLetterTopic`
  throw aboutOption("deadLetterTopic", new ClientError(error.code, message, false, error))
}

/** The `configs` of `topic` replace the derived ones. Returns the error. A topic that exists already is none. */
export async function createTopicFor(
  admin: Admin,
  topic: Pick<NewTopic, "name" | "partitions" | "configs">,
  sources: readonly string[],
  signal: AbortSignal,
): Promise<ClientError | undefined> {
  const { replicas, settings } = letterTopicFor(await durabilities(admin, sources, signal))
  const replicationFactor = replicas > 0 ? replicas : undefined
  const configs = { ...settings, ...topic.configs }
  // Hosted clusters allow only some settings, and a source has more replicas while it moves.
  const replicated: GrowingTopic = { ...topic, replicationFactor, [mayGrow]: true }
  const choices: NewTopic[] = [{ ...replicated, configs }, replicated, topic]
  let error: ClientError | undefined
  for (const choice of choices) {
    error = (await admin.createTopics([choice], { signal }))[0]!.error
    if (!["POLICY_VIOLATION", "INVALID_CONFIG", "INVALID_REPLICATION_FACTOR"].includes(error?.code ?? "")) break
  }
  return error?.code === "TOPIC_ALREADY_EXISTS" ? undefined : error
}

const settingsIn = (configs: readonly { name: string; value: string | null }[]): Record<string, string> =>
  Object.fromEntries(configs.flatMap(({ name, value }) => (value === null ? [] : [[name, value]])))

/** Of the topics that exist. */
async function durabilities(admin: Admin, names: readonly string[], signal: AbortSignal): Promise<TopicDurability[]> {
  const resources = names.map((name) => ({ type: "topic", name }) as const)
  const [topics, described] = await Promise.all([
    admin.describeTopics(names, { signal }),
    admin.describeConfigs(resources, { signal }),
  ])
  for (const { error } of [...topics, ...described])
    if (error?.retriable && error.code !== "UNKNOWN_TOPIC_OR_PARTITION") throw error
  return topics.flatMap((topic, index) => {
    if (topic.error !== undefined) return []
    const found = described[index]!
    const replicas = Math.min(...new Set(topic.partitions.map((partition) => partition.replicas.length)))
    return { replicas, settings: found.error === undefined ? settingsIn(found.configs) : {} }
  })
}

async function warnIfWeaker(
  admin: Admin,
  name: string,
  sources: readonly string[],
  signal: AbortSignal,
  log: Env["log"],
): Promise<void> {
  const [topic] = await durabilities(admin, [name], signal)
  const found = topic === undefined ? [] : weaknesses(topic, await durabilities(admin, sources, signal))
  if (found.length > 0)
    log.log("warn", "dead letters are less safe than their jobs", { topic: name, reason: found.join("; ") })
}
