/**
 * StreamsGroupHeartbeat: passes the heartbeat of a member to the group coordinator, and creates the internal topics of
 * its topology (KIP-1071).
 *
 * Behaviour: the member must be allowed to describe all topics of its topology. The status of the response says why
 *            an internal topic was not created.
 */
import { knownTexts } from "../../../core/protocol/known-texts.js"
import type { InternalTopic } from "../../../core/assignment/streams-topology.js"
import { isValidTopicName } from "../../../core/base/ids.js"
import { type HeartbeatResponse, noTasksResponse } from "../../coordinator/group/streams/heartbeat-request.js"
import { topicsOfTopology } from "../../coordinator/group/streams/topology.js"
import { Errors } from "../../../core/protocol/errors.js"
import { StreamsStatus, streamsGroupHeartbeat } from "../../../core/protocol/messages/streams-group-heartbeat.js"
import { type Access, accessOf } from "../access/access.js"
import { joiningEpoch } from "../../coordinator/group/consumer/consumer-member.js"
import { groupClient } from "../group-client.js"
import { clusterMetadataTopic, isInternalTopic } from "../internal-topics.js"
import { handler, type RequestContext, type Services } from "../services.js"

/** Limit for the topics that a message names. */
const namedTopicsMax = 10
const namedFailuresMax = 3

export const streamsGroupHeartbeatHandler = handler(streamsGroupHeartbeat, async (services, request, context) => {
  const access = accessOf(services, context)
  const refusal = request.topology && refusedTopics(topicsOfTopology(request.topology.subtopologies), access)
  if (refusal) return refusal
  services.groups.reloads?.seen(
    request.groupId,
    request.memberId,
    context.connection,
    request.memberEpoch === joiningEpoch,
  )
  const { response, missing } = await services.groups.streamsGroupHeartbeat(request, groupClient(context))
  if (missing === undefined) return response
  const problems = create(services, missing, access, context)
  return {
    ...response,
    status: response.status!.map(({ statusCode, statusDetail }) => ({
      statusCode,
      statusDetail: [statusDetail, ...(statusCode === StreamsStatus.MISSING_INTERNAL_TOPICS ? problems : [])].join(
        "; ",
      ),
    })),
  }
})

/** A name that is not valid can have any length. */
const listed = (names: readonly string[], separator = ","): string =>
  names
    .slice(0, namedTopicsMax)
    .map((name) => name.slice(0, 300))
    .join(separator)

function refusedTopics(all: readonly string[], access: Access): HeartbeatResponse | undefined {
  const topics = [...new Set(all)]
  const invalid = (message: string) => noTasksResponse(Errors.STREAMS_INVALID_TOPOLOGY, message)
  const reserved = topics.filter((name) => isInternalTopic(name) || name === clusterMetadataTopic)
  if (reserved.length > 0)
    return invalid(`Use of Kafka internal topics ${listed(reserved)} in a Kafka Streams topology is prohibited.`)
  const malformed = topics.filter((name) => !isValidTopicName(name))
  if (malformed.length > 0) return invalid(`Topic names ${listed(malformed)} are not valid topic names.`)
  const isHidden = topics.some((name) => !access.may("describe", "topic", name))
  return isHidden ? noTasksResponse(Errors.TOPIC_AUTHORIZATION_FAILED) : undefined
}

/** Returns why topics are not created. */
function create(
  services: Services,
  missing: readonly InternalTopic[],
  access: Access,
  { identity, clientId }: RequestContext,
): string[] {
  const mayCreate = (name: string) => access.allowsCluster("create") || access.may("create", "topic", name)
  const forbidden = missing.map(({ name }) => name).filter((name) => !mayCreate(name))
  if (forbidden.length > 0) return [`${knownTexts.creationIsDenied} on topics ${listed(forbidden, ", ")}.`]
  const failures = services.streamsTopics.ensure(missing, { identity, clientId })
  if (failures.length === 0) return []
  const more = failures.length > namedFailuresMax ? ` and ${failures.length - namedFailuresMax} more` : ""
  return [`Creation failed: ${failures.slice(0, namedFailuresMax).join(", ")}${more}.`]
}
