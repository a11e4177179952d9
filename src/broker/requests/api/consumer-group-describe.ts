/**
 * ConsumerGroupDescribe: describes groups with the consumer protocol (KIP-848).
 *
 * Behaviour: a missing group, or one with another protocol, is an error with the reason. A repeated group is described
 *            once. Versions: v1+ has the protocol of each member (KIP-1099).
 */
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { ResponseInputOf } from "../../../core/protocol/message.js"
import { consumerGroupDescribe } from "../../../core/protocol/messages/consumer-group-describe.js"
import { type Access, accessOf } from "../access/access.js"
import { handler, type Services } from "../services.js"

type Answer = ResponseInputOf<typeof consumerGroupDescribe>["groups"][number]

export const consumerGroupDescribeHandler = handler(consumerGroupDescribe, async (services, request, context) => {
  const access = accessOf(services, context)
  return {
    groups: await services.env.longWork.map([...new Set(request.groupIds)], async (groupId): Promise<Answer> => {
      if (!access.may("describe", "group", groupId))
        return notDescribed(groupId, Errors.GROUP_AUTHORIZATION_FAILED, null)
      if (groupId === "") return notDescribed(groupId, Errors.INVALID_GROUP_ID, null)
      const found = await services.groups.describeConsumerGroup(groupId)
      if (typeof found === "number")
        return notDescribed(groupId, found, await whyNotDescribed(services, groupId, found, "consumer"))
      if (hasHiddenTopic(access, found))
        return notDescribed(groupId, Errors.TOPIC_AUTHORIZATION_FAILED, hiddenTopicMessage)
      if (!request.includeAuthorizedOperations) return found
      return { ...found, authorizedOperations: access.authorizedOperations("group", groupId) }
    }),
  }
})

export const hiddenTopicMessage = "The group has described topic(s) that the client is not authorized to describe."

const hasHiddenTopic = (access: Access, { members }: Answer): boolean =>
  members
    .flatMap(({ assignment, targetAssignment }) => [...assignment.topicPartitions, ...targetAssignment.topicPartitions])
    .some(({ topicName }) => !access.may("describe", "topic", topicName))

export async function whyNotDescribed(
  services: Services,
  groupId: string,
  errorCode: ErrorCode,
  kind: "consumer" | "streams" | "share",
): Promise<string | null> {
  if (errorCode !== Errors.GROUP_ID_NOT_FOUND) return null
  const isOther = typeof (await services.groups.describeGroup(groupId)) !== "number"
  return isOther ? `Group ${groupId} is not a ${kind} group.` : `Group ${groupId} not found.`
}

export const notDescribed = (groupId: string, errorCode: ErrorCode, errorMessage: string | null) => ({
  errorCode,
  errorMessage,
  groupId,
  groupState: "",
  groupEpoch: 0,
  assignmentEpoch: 0,
  assignorName: "",
  members: [],
})
