/**
 * ShareFetch: applies the acknowledgements of a member of a share group, and gives it locked records (KIP-932).
 *
 * Behaviour: the response has whole batches, and the offsets in them that the member has acquired. It is sent when the
 *            acknowledgements and the new delivery counts are stored. It names a partition without records only if it
 *            is new in the session, has an error, or had one before. The last request of a session fetches nothing, and
 *            releases the member's records.
 * Versions: v2+ a strict limit of records (KIP-1206), and renewal of locks (KIP-1222).
 */
import { Errors } from "../../protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../protocol/message.js"
import { shareFetch } from "../../protocol/messages/share-fetch.js"
import { accessOf } from "../access/access.js"
import { handler, type RequestContext, type Services } from "../services.js"
import type { Refusal } from "../share/delivery-window.js"
import { acknowledge, invalidRequest, memberOf, PartitionAnswers } from "../share/member-requests.js"
import { ShareFetchRound } from "../share/share-fetch-round.js"
import {
  finalEpoch,
  firstEpoch,
  partitionKey,
  type ShareSession,
  sessionPartitionsMax,
} from "../share/share-sessions.js"

type Request = RequestOf<typeof shareFetch>
type Response = ResponseInputOf<typeof shareFetch>
type Answer = { -readonly [Key in keyof PartitionOf]: PartitionOf[Key] }
type PartitionOf = Response["responses"][number]["partitions"][number]

const noRecords = Buffer.alloc(0)

export const shareFetchHandler = handler(shareFetch, (services, request, context) => ({
  // The next request of the session starts at once and ends the wait, so that an acknowledgement is not delayed.
  accepted: true,
  reply: respond(services, request, context),
}))

async function respond(services: Services, request: Request, context: RequestContext): Promise<Response> {
  const member = memberOf(services, request)
  if ("errorCode" in member) return refused(member)
  const { sessions } = services.shares
  const { shareSessionEpoch: epoch, isRenewAck } = request
  if (isRenewAck && [request.maxBytes, request.minBytes, request.maxRecords, request.maxWaitMs].some(Boolean))
    return refused(invalidRequest("maxBytes, minBytes, maxRecords and maxWaitMs must be 0 if isRenewAck is true."))
  const acknowledges = request.topics.some(({ partitions }) =>
    partitions.some(({ acknowledgementBatches }) => acknowledgementBatches.length > 0),
  )
  if (epoch === firstEpoch && acknowledges)
    return refused(invalidRequest("The first request of a session cannot acknowledge records."))
  const session =
    epoch === firstEpoch
      ? sessions.open(member.groupId, member.memberId, context.connection)
      : sessions.continue(member.groupId, member.memberId, epoch)
  if (typeof session === "number") {
    // The client tries again at once.
    if (session === Errors.SHARE_SESSION_LIMIT_REACHED)
      await new Promise<void>((resolve) =>
        services.env.timers.after(Math.min(request.maxWaitMs, refusalMsMax), resolve),
      )
    return refused({ errorCode: session, errorMessage: null })
  }
  if (!update(session, request)) {
    sessions.end(session)
    return refused(invalidRequest(`A share session can have ${sessionPartitionsMax} partitions.`))
  }
  const access = accessOf(services, context)
  const acknowledging = acknowledges ? acknowledge(services, request, session, access) : []
  if (epoch === finalEpoch) sessions.end(session)
  const fetches = !isRenewAck && sessions.isOpen(session)
  const targets = fetches ? await new ShareFetchRound(services, request, session, access).run() : []

  const answers = new PartitionAnswers<Answer>(services, context, emptyAnswer)
  for (const { entry, shared, refusal, delivery } of targets) {
    if (!entry.mustReport && refusal === undefined && delivery === undefined) continue
    entry.mustReport = refusal !== undefined
    const answer = Object.assign(answers.of(entry.topicId, entry.partition, refusal), refusal)
    if (delivery === undefined) continue
    answer.records = delivery.records
    answer.acquiredRecords = delivery.ranges
    shared!.partition.traffic.bytesOut += delivery.records.length
  }
  for (const { topicId, partition, refusal } of await acknowledging) {
    const answer = answers.of(topicId, partition, refusal)
    if (refusal === undefined) continue
    answer.acknowledgeErrorCode = refusal.errorCode
    answer.acknowledgeErrorMessage = refusal.errorMessage
  }
  return answers.fields(member.groupId)
}

/** The longest wait before a session is refused. */
const refusalMsMax = 5000

const refused = (refusal: Refusal): Response => shareFetch.response.create(refusal)

const emptyAnswer = (partitionIndex: number): Answer => ({
  partitionIndex,
  errorCode: Errors.NONE,
  acknowledgeErrorCode: Errors.NONE,
  currentLeader: { leaderId: 0, leaderEpoch: 0 },
  records: noRecords,
  acquiredRecords: [],
})

/** False: the session has too many partitions. */
function update({ partitions: known }: ShareSession, request: Request): boolean {
  for (const { topicId, partitions } of request.topics) {
    for (const { partitionIndex: partition } of partitions) {
      const key = partitionKey(topicId, partition)
      if (!known.has(key)) known.set(key, { topicId, partition, mustReport: true })
      if (known.size > sessionPartitionsMax) return false
    }
  }
  for (const { topicId, partitions } of request.forgottenTopicsData)
    for (const partition of partitions) known.delete(partitionKey(topicId, partition))
  return true
}
