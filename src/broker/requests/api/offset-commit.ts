/**
 * OffsetCommit: stores offsets of a group.
 *
 * Behaviour: missing topics and partitions are refused, and the others are passed to the coordinator. The connection's
 *            next request does not wait until this commit is on the disk, only until its place in the order of commits
 *            is decided. So several commits of a connection can share one sync of the disk. Versions: v10+ has topic
 *            ids (KIP-848).
 */
import { zeroUuid } from "../../../core/base/ids.js"
import { topicById, type TopicImage } from "../../metadata/image.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../../core/protocol/message.js"
import { offsetCommit } from "../../../core/protocol/messages/offset-commit.js"
import { accessOf } from "../access/access.js"
import { isLateCopy } from "../mirror-client.js"
import { handler } from "../services.js"

type Topic = RequestOf<typeof offsetCommit>["topics"][number]
type Answer = ResponseInputOf<typeof offsetCommit>["topics"][number]

const topicIdsSince = 10

export const offsetCommitHandler = handler(offsetCommit, (services, request, context) => {
  const { version } = context
  const access = accessOf(services, context)
  const image = services.image()
  const known: Topic[] = []
  const refused: Answer[] = []
  for (const topic of request.topics) {
    const found = version >= topicIdsSince ? topicById(image, topic.topicId) : image.topics.get(topic.name)
    const name = version >= topicIdsSince ? found?.name : topic.name
    if (name !== undefined && !access.may("read", "topic", name)) {
      refused.push(refusal(topic, topic.partitions, Errors.TOPIC_AUTHORIZATION_FAILED))
      continue
    }
    if (found !== undefined && isLateCopy(image, context.clientId, found.topicId)) {
      refused.push(refusal(topic, topic.partitions, Errors.INVALID_REQUEST))
      continue
    }
    const missing = partitionsMissing(topic, found)
    if (missing.length > 0) {
      const isUnknownId = found === undefined && version >= topicIdsSince
      const errorCode = isUnknownId ? Errors.UNKNOWN_TOPIC_ID : Errors.UNKNOWN_TOPIC_OR_PARTITION
      refused.push(refusal(topic, missing, errorCode))
    }
    if (found === undefined || missing.length === topic.partitions.length) continue
    const partitions =
      missing.length === 0
        ? topic.partitions
        : topic.partitions.filter(({ partitionIndex }) => found.partitions[partitionIndex] !== undefined)
    known.push({ name: found.name, topicId: found.topicId, partitions })
  }
  if (known.length === 0) return { topics: refused }
  const reply = services.groups
    .commitOffsets({ ...request, topics: known }, version)
    .then((response) => (refused.length === 0 ? response : { topics: merged(refused, response.topics, version) }))
  return { accepted: true as const, reply }
})

const partitionsMissing = ({ partitions }: Topic, found: TopicImage | undefined): Topic["partitions"] =>
  found === undefined
    ? partitions
    : partitions.filter(({ partitionIndex }) => found.partitions[partitionIndex] === undefined)

const refusal = ({ name, topicId }: Topic, partitions: Topic["partitions"], errorCode: ErrorCode): Answer => ({
  name,
  topicId,
  partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
})

/** One result for each topic, with refused partitions first, as in Kafka. */
function merged(refused: readonly Answer[], answered: readonly Answer[], version: number): Answer[] {
  const keyOf = ({ name = "", topicId = zeroUuid }: Answer) => (version >= topicIdsSince ? topicId : name)
  const topics = new Map<string, Answer>()
  for (const topic of [...refused, ...answered]) {
    const before = topics.get(keyOf(topic))
    topics.set(
      keyOf(topic),
      before === undefined ? topic : { ...before, partitions: [...before.partitions, ...topic.partitions] },
    )
  }
  return [...topics.values()]
}
