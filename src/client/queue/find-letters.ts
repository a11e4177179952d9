/** Finds the dead-letter topic of a group, for the commands and the console. */
import { lettersSetting } from "../../core/config/letter-topics.js"
import type { Admin } from "../admin/admin.js"
import { isNotFound } from "../admin/routing.js"
import type { ClientCore } from "../core.js"
import type { DeadLetters } from "./dead-letters.js"

export interface FoundLetters {
  readonly letters: DeadLetters
  /** The newest worker stores its letters in this topic instead. */
  readonly otherTopic?: string
}

/** Without `deadLetterTopic`: GROUP.dead-letters if it exists, otherwise the topic that a worker has named last. */
export async function findLetters(
  { client, admin }: { readonly client: ClientCore; readonly admin: Admin },
  group: string,
  deadLetterTopic: string | undefined,
): Promise<FoundLetters> {
  const letters = client.deadLetters({ group, deadLetterTopic })
  if (deadLetterTopic !== undefined) return { letters }
  const own = (await admin.describeConfigs([{ type: "group", name: group, keys: [lettersSetting] }]))[0]!
  const named = own.error === undefined ? own.configs[0]?.value : undefined
  if (!named || named === letters.topic) return { letters }
  const { error } = (await admin.describeTopics([letters.topic]))[0]!
  if (isNotFound(error)) return { letters: client.deadLetters({ group, deadLetterTopic: named }) }
  return { letters, otherTopic: named }
}
