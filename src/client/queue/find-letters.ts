/** Finds the dead-letter topic of a group, for the commands and the console. */
import { kafkaLetterSettings } from "../../core/config/kafka-letters.js"
import { lettersSetting } from "../../core/config/letter-topics.js"
import type { Admin } from "../admin/admin.js"
import { isNotFound } from "../cluster/routing.js"
import type { ClientCore } from "../core.js"
import type { DeadLetters } from "./dead-letters.js"

export interface FoundLetters {
  readonly letters: DeadLetters
  /** The settings of the group also name this topic. */
  readonly otherTopic?: string
}

/**
 * Without `deadLetterTopic`: GROUP.dead-letters if it exists, otherwise the topic that a worker has named last, or else
 * `errors.deadletterqueue.topic.name`.
 */
export async function findLetters(
  { client, admin }: { readonly client: ClientCore; readonly admin: Admin },
  group: string,
  deadLetterTopic: string | undefined,
): Promise<FoundLetters> {
  const letters = client.deadLetters({ group, deadLetterTopic })
  if (deadLetterTopic !== undefined) return { letters }
  const keys = [lettersSetting, kafkaLetterSettings.topic]
  const own = (await admin.describeConfigs([{ type: "group", name: group, keys }]))[0]!
  const configs = own.error === undefined ? own.configs : []
  const values = keys.map((key) => configs.find(({ name }) => name === key)?.value?.trim())
  const [named, otherTopic] = new Set(values.filter((topic) => topic && topic !== letters.topic))
  if (named === undefined) return { letters }
  const { error } = (await admin.describeTopics([letters.topic]))[0]!
  if (isNotFound(error))
    return { letters: client.deadLetters({ group, deadLetterTopic: named }), ...(otherTopic && { otherTopic }) }
  return { letters, otherTopic: named }
}
