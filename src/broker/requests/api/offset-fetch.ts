/**
 * OffsetFetch: returns committed offsets.
 *
 * Behaviour: a partition without a committed offset has -1, also if the topic is missing. With
 *            `requireStable`, offsets that an open transaction may change have an error.
 * Versions: in v1 every partition has the error of the group; before v8 there is one group, at the top (KIP-709); v10+
 *           has topic ids (KIP-848), where unknown ids are errors, and offsets of deleted topics are omitted from
 *           "all".
 */
import { zeroUuid } from "../../../core/base/ids.js"
import { type MetadataImage, topicById } from "../../metadata/image.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../../core/protocol/message.js"
import { offsetFetch } from "../../../core/protocol/messages/offset-fetch.js"
import { type Access, accessOf } from "../access/access.js"
import { handler, type Services } from "../services.js"

type Group = RequestOf<typeof offsetFetch>["groups"][number]
type Topic = NonNullable<Group["topics"]>[number]
type GroupAnswer = ResponseInputOf<typeof offsetFetch>["groups"][number]
type TopicAnswer = GroupAnswer["topics"][number]

const topicIdsSince = 10

export const offsetFetchHandler = handler(offsetFetch, async (services, request, context) => {
  const { version } = context
  const access = accessOf(services, context)
  if (version >= 8) {
    const groups = await services.env.longWork.map(request.groups, (group) =>
      fetchGroup(services, access, group, version, request.requireStable),
    )
    return { topics: [], groups }
  }
  const group: Group = {
    groupId: request.groupId,
    memberId: null,
    memberEpoch: -1,
    topics: request.topics?.map((topic) => ({ ...topic, topicId: zeroUuid })) ?? null,
  }
  const { errorCode = Errors.NONE, topics } = await fetchGroup(services, access, group, version, request.requireStable)
  const hasGroupError = version >= 2 || errorCode === Errors.NONE
  return {
    topics: (hasGroupError ? topics : (group.topics ?? []).map((topic) => failed(topic, errorCode as ErrorCode))).map(
      ({ name = "", partitions }) => ({ name, partitions }),
    ),
    errorCode,
    groups: [],
  }
})

async function fetchGroup(
  services: Services,
  access: Access,
  group: Group,
  version: number,
  requireStable: boolean,
): Promise<GroupAnswer> {
  if (!access.may("describe", "group", group.groupId))
    return { groupId: group.groupId, errorCode: Errors.GROUP_AUTHORIZATION_FAILED, topics: [] }
  const byId = version >= topicIdsSince
  if (group.topics === null) {
    const response = await services.groups.fetchOffsets(group, requireStable)
    const topics = response.topics.filter(
      ({ name = "", topicId }) => (!byId || topicId !== zeroUuid) && access.allows("describe", "topic", name),
    )
    return { ...response, topics }
  }
  const image = services.image()
  const known: Topic[] = []
  const refused: TopicAnswer[] = []
  for (const topic of group.topics) {
    const named = byId ? nameOf(image, topic) : { ...topic, topicId: image.topics.get(topic.name)?.topicId ?? zeroUuid }
    if (named === undefined) refused.push(failed(topic, Errors.UNKNOWN_TOPIC_ID))
    else if (!access.may("describe", "topic", named.name))
      refused.push(failed(topic, Errors.TOPIC_AUTHORIZATION_FAILED))
    else known.push(named)
  }
  const response = await services.groups.fetchOffsets({ ...group, topics: known }, requireStable)
  return response.errorCode === Errors.NONE && refused.length > 0
    ? { ...response, topics: [...response.topics, ...refused] }
    : response
}

function nameOf(image: MetadataImage, topic: Topic): Topic | undefined {
  const found = topicById(image, topic.topicId)
  return found === undefined ? undefined : { ...topic, name: found.name }
}

const failed = ({ name, topicId, partitionIndexes }: Topic, errorCode: ErrorCode): TopicAnswer => ({
  name,
  topicId,
  partitions: partitionIndexes.map((partitionIndex) => ({
    partitionIndex,
    committedOffset: -1,
    metadata: "",
    errorCode,
  })),
})
