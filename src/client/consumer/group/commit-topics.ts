/**
 * Asks a coordinator whether it has the topics that offsets belong to, for a commit that has only their names.
 *
 * The client's versions of TxnOffsetCommit have no topic ids, and neither has OffsetCommit before Apache Kafka 4.2. So
 * a coordinator would store the offset of a deleted topic for a new one with its name.
 */
import { zeroUuid } from "../../../core/base/ids.js"
import { Errors } from "../../../core/protocol/errors.js"
import { metadata } from "../../../core/protocol/messages/metadata.js"
import type { Coordinator } from "../../cluster/coordinator.js"
import type { TopicLife } from "../../positions/topic-life.js"

export const recreatedText = (topic: string): string =>
  `the topic ${topic} was created again, and the offset is one of the deleted topic`

/** Returns the topics that are deleted or have another id there. Errors: as `Coordinator.ask`. */
export async function missingTopics(
  coordinator: Coordinator,
  offsets: readonly { readonly topic: string; readonly life?: TopicLife | undefined }[],
  timeoutMs: number,
): Promise<string[]> {
  const ids = new Map<string, string>()
  for (const { topic, life } of offsets)
    if (life?.topicId !== undefined && life.topicId !== zeroUuid) ids.set(topic, life.topicId)
  if (ids.size === 0) return []
  const request = {
    topics: [...ids.keys()].map((name) => ({ topicId: zeroUuid, name })),
    allowAutoTopicCreation: false,
    includeClusterAuthorizedOperations: false,
    includeTopicAuthorizedOperations: false,
  }
  return coordinator.ask("offsets", metadata, request, timeoutMs, ({ topics }) =>
    topics.flatMap(({ name, topicId, errorCode }) => {
      const hasOtherId = topicId !== zeroUuid && topicId !== ids.get(name!)
      return hasOtherId || errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION ? name! : []
    }),
  )
}
