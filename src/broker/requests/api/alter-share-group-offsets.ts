/**
 * AlterShareGroupOffsets: sets the start offsets of a share group without members (KIP-932).
 *
 * Behaviour: a missing group is created. The group forgets which records of these partitions it has received.
 */
import { zeroUuid } from "../../../core/base/ids.js"
import { Errors } from "../../../core/protocol/errors.js"
import { alterShareGroupOffsets } from "../../../core/protocol/messages/share-group-offsets.js"
import { accessOf } from "../access/access.js"
import { refusals } from "../access/refusals.js"
import { handler } from "../services.js"

export const alterShareGroupOffsetsHandler = handler(alterShareGroupOffsets, async (services, request, context) => {
  const access = accessOf(services, context)
  const hidden = new Set(request.topics.filter(({ topicName }) => !access.may("read", "topic", topicName)))
  const topics = request.topics.filter((topic) => !hidden.has(topic))
  const response = await services.groups.share.alterOffsets({ ...request, topics })
  if (response.errorCode !== Errors.NONE) return response
  const refused = [...hidden].map(({ topicName, partitions }) => ({
    topicName,
    topicId: zeroUuid,
    partitions: partitions.map(({ partitionIndex }) => ({
      partitionIndex,
      ...refusals.topic,
    })),
  }))
  return { ...response, responses: [...refused, ...response.responses] }
})
