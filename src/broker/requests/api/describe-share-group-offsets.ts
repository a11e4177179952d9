/**
 * DescribeShareGroupOffsets: returns the start offsets of share groups (KIP-932).
 *
 * Behaviour: a partition without a state has the start offset -1 and no error, also in a missing group or topic. The
 *            lag is the number of offsets from the start offset to the high watermark that are not finished, or -1
 *            if the leader does not respond. A queue also has the partitions that no member has fetched.
 * Versions: v1+ has the lag (KIP-1226).
 */
import { zeroUuid } from "../../../core/base/ids.js"
import { named } from "../../coordinator/group/consumer/describe.js"
import { failure, type ShareKey } from "../../coordinator/share/contract.js"
import { groupOverrides, queueTopics } from "../../metadata/queues.js"
import { type ErrorCode, Errors } from "../../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../../core/protocol/message.js"
import { describeShareGroupOffsets } from "../../../core/protocol/messages/share-group-offsets.js"
import { type Access, accessOf } from "../access/access.js"
import { refusals } from "../access/refusals.js"
import { hasShareGroups } from "../features.js"
import { unfinishedOffsets } from "../lag/group-lags.js"
import { handler, type Services } from "../services.js"

type Asked = RequestOf<typeof describeShareGroupOffsets>["groups"][number]
type Answer = ResponseInputOf<typeof describeShareGroupOffsets>["groups"][number]
type PartitionAnswer = Answer["topics"][number]["partitions"][number]

/** States that one request reads at the same time. */
const summariesMax = 1000

export const describeShareGroupOffsetsHandler = handler(
  describeShareGroupOffsets,
  async (services, request, context) => {
    const access = accessOf(services, context)
    const groups: Answer[] = []
    for (const group of request.groups) groups.push(await shareOffsets(services, access, group))
    return { groups }
  },
)

async function shareOffsets(services: Services, access: Access, { groupId, topics: asked }: Asked): Promise<Answer> {
  const failed = (errorCode: ErrorCode): Answer => ({ groupId, topics: [], ...failure(errorCode) })
  if (!hasShareGroups(services.image())) return failed(Errors.UNSUPPORTED_VERSION)
  if (!access.may("describe", "group", groupId))
    return { groupId, topics: [], errorCode: Errors.GROUP_AUTHORIZATION_FAILED }
  const stored = await services.groups.share.partitions(groupId)
  if (typeof stored === "number") return failed(stored)
  const image = services.image()
  const initialized = new Map(stored)
  const ofQueue = new Set(queueTopics(groupOverrides(image, groupId)))
  for (const { topicId, partitions } of [...ofQueue].flatMap((name) => image.topics.get(name) ?? []))
    initialized.set(topicId, [...partitions.keys()])
  const wanted =
    asked ?? named(image, initialized).filter(({ topicName }) => access.allows("describe", "topic", topicName))
  const unread: { readonly topic: string; readonly key: ShareKey; readonly answer: PartitionAnswer }[] = []
  const topics = wanted.map(({ topicName, partitions }) => {
    const isAllowed = access.may("describe", "topic", topicName)
    const topicId = (isAllowed && image.topics.get(topicName)?.topicId) || zeroUuid
    const withState = new Set(initialized.get(topicId))
    const answers = partitions.map((partition) => {
      const error = isAllowed ? { errorCode: Errors.NONE } : refusals.topic
      const answer = { partitionIndex: partition, startOffset: -1, leaderEpoch: 0, lag: -1, ...error }
      if (withState.has(partition)) unread.push({ topic: topicName, key: { groupId, topicId, partition }, answer })
      return answer
    })
    return { topicName, topicId, partitions: answers }
  })
  for (let at = 0; at < unread.length; at += summariesMax) {
    const some = unread.slice(at, at + summariesMax)
    const summaries = await Promise.all(some.map(({ key }) => services.shareState.summary(key)))
    const logs = await services.leaders.describe(
      some.map(({ topic, key }) => ({ topic, partition: key.partition, offset: -1 })),
    )
    some.forEach(({ topic, key, answer }, index) => {
      let summary = summaries[index]!
      const isFromStart = services.shareSettings(groupId, { ...key, topic }).offsetReset.type === "earliest"
      if (summary.startOffset < 0 && ofQueue.has(topic) && isFromStart)
        summary = { ...summary, startOffset: logs[index]!.start, deliveryCompleteCount: 0 }
      const { errorCode, errorMessage, startOffset, leaderEpoch } = summary
      const lag = unfinishedOffsets(summary, logs[index]!.end)
      Object.assign(answer, errorCode === Errors.NONE ? { startOffset, leaderEpoch, lag } : { errorCode, errorMessage })
    })
  }
  return { groupId, topics, errorCode: Errors.NONE }
}
