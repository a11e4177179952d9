/**
 * ShareAcknowledge: accepts, releases or rejects records of a member of a share group, or renews their locks (KIP-932).
 *
 * Behaviour: the acknowledgements of a partition succeed or fail together. The response is sent when they are stored.
 *            The last request of a session releases the member's other records.
 * Versions: v2+ renewal of locks (KIP-1222).
 */
import { Errors } from "../../../core/protocol/errors.js"
import { shareAcknowledge } from "../../../core/protocol/messages/share-acknowledge.js"
import { accessOf } from "../access/access.js"
import { handler } from "../services.js"
import { acknowledge, memberOf, PartitionAnswers } from "../../share/member-requests.js"
import { finalEpoch, firstEpoch } from "../../share/share-sessions.js"

export const shareAcknowledgeHandler = handler(shareAcknowledge, async (services, request, context) => {
  const member = memberOf(services, request)
  if ("errorCode" in member) return shareAcknowledge.response.create(member)
  const { sessions } = services.shares
  const epoch = request.shareSessionEpoch
  const session =
    epoch === firstEpoch
      ? Errors.INVALID_SHARE_SESSION_EPOCH
      : sessions.continue(member.groupId, member.memberId, epoch)
  if (typeof session === "number") return shareAcknowledge.response.create({ errorCode: session })
  const acknowledging = acknowledge(services, request, session, accessOf(services, context))
  if (epoch === finalEpoch) sessions.end(session)
  const answers = new PartitionAnswers(services, context, (partitionIndex) => ({
    partitionIndex,
    errorCode: Errors.NONE,
    currentLeader: { leaderId: 0, leaderEpoch: 0 },
  }))
  for (const { topicId, partition, refusal } of await acknowledging)
    Object.assign(answers.of(topicId, partition, refusal), refusal)
  return answers.fields(member.groupId)
})
