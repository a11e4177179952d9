/**
 * DeleteShareGroupOffsets: deletes the progress of a share group without members in whole topics (KIP-932).
 *
 * Behaviour: the next member starts these topics at `share.auto.offset.reset`.
 */
import { zeroUuid } from "../../base/ids.js"
import { Errors } from "../../protocol/errors.js"
import { deleteShareGroupOffsets } from "../../protocol/messages/share-group-offsets.js"
import { accessOf } from "../access/access.js"
import { refusals } from "../access/refusals.js"
import { handler } from "../services.js"

export const deleteShareGroupOffsetsHandler = handler(deleteShareGroupOffsets, async (services, request, context) => {
  const access = accessOf(services, context)
  const hidden = new Set(request.topics.filter(({ topicName }) => !access.may("read", "topic", topicName)))
  const topics = request.topics.filter((topic) => !hidden.has(topic))
  const response = await services.groups.share.deleteOffsets({ ...request, topics })
  if (response.errorCode !== Errors.NONE) return response
  const error = refusals.topic
  const refused = [...hidden].map(({ topicName }) => ({ topicName, topicId: zeroUuid, ...error }))
  return { ...response, responses: [...refused, ...response.responses] }
})
