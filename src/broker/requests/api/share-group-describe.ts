/**
 * ShareGroupDescribe: describes share groups (KIP-932).
 *
 * Behaviour: a missing group, or one of another type, is an error with the reason. A repeated group is described once.
 *            The sender must be allowed to describe all assigned topics.
 */
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { ResponseInputOf } from "../../../core/protocol/message.js"
import { shareGroupDescribe } from "../../../core/protocol/messages/share-group-describe.js"
import { accessOf } from "../access/access.js"
import { handler } from "../services.js"
import { hiddenTopicMessage, notDescribed, whyNotDescribed } from "./consumer-group-describe.js"

type Answer = ResponseInputOf<typeof shareGroupDescribe>["groups"][number]

export const shareGroupDescribeHandler = handler(shareGroupDescribe, async (services, request, context) => {
  const access = accessOf(services, context)
  return {
    groups: await services.env.longWork.map([...new Set(request.groupIds)], async (groupId): Promise<Answer> => {
      const failed = (errorCode: ErrorCode, message: string | null = null) => notDescribed(groupId, errorCode, message)
      if (!access.may("describe", "group", groupId)) return failed(Errors.GROUP_AUTHORIZATION_FAILED)
      const found = await services.groups.share.describe(groupId)
      if (typeof found === "number") return failed(found, await whyNotDescribed(services, groupId, found, "share"))
      const topics = found.members.flatMap(({ assignment }) => assignment.topicPartitions)
      if (topics.some(({ topicName }) => !access.may("describe", "topic", topicName)))
        return failed(Errors.TOPIC_AUTHORIZATION_FAILED, hiddenTopicMessage)
      if (!request.includeAuthorizedOperations) return found
      return { ...found, authorizedOperations: access.authorizedOperations("group", groupId) }
    }),
  }
})
