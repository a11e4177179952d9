/**
 * DeleteShareGroupOffsets: deletes the progress of a share group without members in whole topics (KIP-932).
 *
 * Behaviour: the next member starts these topics at `share.auto.offset.reset`. They leave the group's queue.
 */
import { zeroUuid } from "../../../core/base/ids.js"
import { Errors } from "../../../core/protocol/errors.js"
import { deleteShareGroupOffsets } from "../../../core/protocol/messages/share-group-offsets.js"
import { accessOf } from "../access/access.js"
import { refusals } from "../access/refusals.js"
import { withoutTopics } from "../../queues/definition-changes.js"
import { handler } from "../services.js"

export const deleteShareGroupOffsetsHandler = handler(deleteShareGroupOffsets, async (services, request, context) => {
  const access = accessOf(services, context)
  const hidden = new Set(request.topics.filter(({ topicName }) => !access.may("read", "topic", topicName)))
  const topics = request.topics.filter((topic) => !hidden.has(topic))
  const response = await services.groups.share.deleteOffsets({ ...request, topics })
  if (response.errorCode !== Errors.NONE) return response
  const gone = response.responses.filter(
    ({ errorCode }) => errorCode === Errors.NONE || errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION,
  )
  const names = new Set(gone.map(({ topicName }) => topicName))
  const changed = await services.queues.change(request.groupId, (own) => withoutTopics(own, names))
  if (changed !== Errors.NONE) return { errorCode: Errors.COORDINATOR_NOT_AVAILABLE, responses: [] }
  const error = refusals.topic
  const refused = [...hidden].map(({ topicName }) => ({ topicName, topicId: zeroUuid, ...error }))
  return { ...response, responses: [...refused, ...response.responses] }
})
