/** Creates the topics of a redrive, as durable as the dead-letter topic and `sources`. */
import { isNotFound } from "../../cluster/routing.js"
import { ClientError } from "../../errors.js"
import { createTopicFor } from "../../admin/letter-topic.js"
import { mayRead, mayWrite, permitted } from "../retry-topics.js"
import type { LetterTopic } from "./letters.js"

/** Errors: those of the admin client; `TOPIC_AUTHORIZATION_FAILED` also if the user may not read or write it. */
export async function ensureOwnTopic(
  { client, admin, topic }: LetterTopic,
  name: string,
  configs: Readonly<Record<string, string>> = {},
  sources: readonly string[] = [],
): Promise<void> {
  if ((await permitted(client.cluster, [name], mayRead | mayWrite)).length === 0)
    throw new ClientError("TOPIC_AUTHORIZATION_FAILED", `the user needs Read and Write on the topic ${name}`, false)
  let { error } = (await admin.describeTopics([name]))[0]!
  if (isNotFound(error))
    error = await createTopicFor(
      admin,
      { name, partitions: 1, configs },
      [topic, ...sources],
      new AbortController().signal,
    )
  if (error !== undefined) throw error
}
