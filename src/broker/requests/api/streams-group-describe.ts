/**
 * StreamsGroupDescribe: describes streams groups (KIP-1071).
 *
 * Behaviour: a missing group, or one with another protocol, is an error with the reason. A repeated group is described
 *            once. The sender must be allowed to describe all topics of the topology. Descriptions of topologies
 *            (KIP-1331) are never stored, as in Kafka without a plugin.
 */
import { topicsOfTopology } from "../../coordinator/group/streams/topology.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { ResponseInputOf } from "../../../core/protocol/message.js"
import {
  streamsGroupDescribe,
  TopologyDescriptionStatus,
} from "../../../core/protocol/messages/streams-group-describe.js"
import { accessOf } from "../access/access.js"
import { handler } from "../services.js"
import { whyNotDescribed } from "./consumer-group-describe.js"

type Answer = ResponseInputOf<typeof streamsGroupDescribe>["groups"][number]

export const streamsGroupDescribeHandler = handler(streamsGroupDescribe, async (services, request, context) => {
  const access = accessOf(services, context)
  return {
    groups: await services.env.longWork.map([...new Set(request.groupIds)], async (groupId): Promise<Answer> => {
      if (!access.may("describe", "group", groupId)) return failed(groupId, Errors.GROUP_AUTHORIZATION_FAILED, null)
      if (groupId === "") return failed(groupId, Errors.INVALID_GROUP_ID, null)
      const found = await services.groups.describeStreamsGroup(groupId)
      if (typeof found === "number")
        return failed(groupId, found, await whyNotDescribed(services, groupId, found, "streams"))
      const topics = topicsOfTopology(found.topology?.subtopologies ?? [])
      if (topics.some((name) => !access.may("describe", "topic", name)))
        return failed(groupId, Errors.TOPIC_AUTHORIZATION_FAILED, hiddenTopicMessage)
      return {
        ...found,
        ...(request.includeTopologyDescription && { topologyDescriptionStatus: TopologyDescriptionStatus.NOT_STORED }),
        ...(request.includeAuthorizedOperations && {
          authorizedOperations: access.authorizedOperations("group", groupId),
        }),
      }
    }),
  }
})

const hiddenTopicMessage = "The described group uses topics that the client is not authorized to describe."

const failed = (groupId: string, errorCode: ErrorCode, errorMessage: string | null): Answer => ({
  errorCode,
  errorMessage,
  groupId,
  groupState: "",
  groupEpoch: 0,
  assignmentEpoch: 0,
  members: [],
})
