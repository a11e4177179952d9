/**
 * Handles DefineQueue on the coordinator of a group, and the AlterQueue that it sends to the controller.
 *
 * Behaviour: see `queues/definition-changes.ts`. GROUP_ID_NOT_FOUND: a group of another type has the id.
 */
import { isValidTopicName } from "../../../core/base/ids.js"
import { failure } from "../../controller/rules/outcome.js"
import { resourceTypes } from "../../metadata/image.js"
import { groupOverrides, topicsSetting } from "../../metadata/queues.js"
import type { MetadataRecord } from "../../metadata/records.js"
import { Errors } from "../../../core/protocol/errors.js"
import { alterQueue, defineQueue, queueAttemptsMax } from "../../../core/protocol/messages/queue-definitions.js"
import { accessOf } from "../access/access.js"
import { isInternalTopic } from "../internal-topics.js"
import { withUse, withWorker } from "../../queues/definition-changes.js"
import { controllerHandler, handler } from "../services.js"

/** A queue must not delay the compaction of an internal topic, or write to one. */
const isOrdinaryTopic = (name: string): boolean => isValidTopicName(name) && !isInternalTopic(name)

export const defineQueueHandler = handler(defineQueue, async (services, request, context) => {
  const { groupId, deadLetterTopic, attempts, awaitedOffset } = request
  const { queues } = services
  if (awaitedOffset >= 0)
    return { errorCode: (await queues.reached(awaitedOffset)) ? Errors.NONE : Errors.REQUEST_TIMED_OUT }
  const topics = request.topics.filter(({ name }) => isOrdinaryTopic(name))
  if (attempts < 0 || attempts > queueAttemptsMax) return { errorCode: Errors.INVALID_REQUEST }
  if (deadLetterTopic !== "" && !isOrdinaryTopic(deadLetterTopic)) return { errorCode: Errors.INVALID_TOPIC_EXCEPTION }
  const problem = await services.groups.share.checkId(groupId)
  if (problem !== Errors.NONE) return { errorCode: problem }
  const before = groupOverrides(services.image(), groupId)
  const errorCode = await queues.change(groupId, (_, image) =>
    withWorker(image, { ...request, topics }, context, (identity) =>
      accessOf(services, { identity, api: defineQueue, clientId: context.clientId }),
    ),
  )
  const image = services.image()
  const after = groupOverrides(image, groupId)
  if (errorCode !== Errors.NONE) return { errorCode }
  if (!after.has(topicsSetting)) return { errorCode: Errors.TOPIC_AUTHORIZATION_FAILED }
  const access = accessOf(services, context)
  const used = topics.map(({ name }) => name).filter((name) => access.allows("read", "topic", name))
  const extraMs = services.configs.brokerNumber("ottla.queue.retention.extra.ms")
  // The worker does not wait for the controller. Its next request repeats a failed renewal.
  void queues.change(groupId, (own) => withUse(own, used, context.nowMs, extraMs))
  return { errorCode, isNew: !before.has(topicsSetting), metadataOffset: after === before ? -1 : image.offset }
})

export const alterQueueHandler = controllerHandler(alterQueue, async (services, { groupId, changes }) => {
  const [result] = await services.controller.submitEach<undefined>(1, (image) => {
    const own = groupOverrides(image, groupId)
    if (changes.some(({ name, expected }) => (own.get(name) ?? "") !== expected))
      return { records: [], results: [failure(Errors.INVALID_UPDATE_VERSION, "The settings have changed.")] }
    const records = changes.map(
      ({ name, value }): MetadataRecord => ({
        type: "ConfigRecord",
        value: { resourceType: resourceTypes.group, resourceName: groupId, name, value: value || null },
      }),
    )
    return { records, results: [{ ok: undefined }] }
  })
  const errorCode = "failure" in result! ? result.failure.errorCode : Errors.NONE
  return { errorCode, metadataOffset: services.image().offset }
})
