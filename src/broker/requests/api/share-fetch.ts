/**
 * ShareFetch: applies the acknowledgements of a member of a share group, and gives it locked records (KIP-932).
 *
 * Behaviour: the response has whole batches, and the offsets in them that the member has acquired. It is sent when the
 *            acknowledgements and the new delivery counts are stored. It names a partition without records only if it
 *            is new in the session, has an error, or had one before. The last request of a session fetches nothing, and
 *            releases the member's records. Ottla's workers in a queue get batches with only their records.
 * Versions: v2+ a strict limit of records (KIP-1206), and renewal of locks (KIP-1222).
 */
import { pause } from "../../../core/env/waiting.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../../core/protocol/message.js"
import { shareFetch } from "../../../core/protocol/messages/share-fetch.js"
import { accessOf } from "../access/access.js"
import { handler, type RequestContext, type Services } from "../services.js"
import type { Refusal } from "../../share/delivery-window.js"
import { acknowledge, invalidRequest, memberOf, PartitionAnswers } from "../../share/member-requests.js"
import { ShareFetchRound } from "../../share/share-fetch-round.js"
import { finalEpoch, firstEpoch } from "../../share/share-sessions.js"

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
  if (typeof session === "number") return refusedSession(services, request, { errorCode: session, errorMessage: null })
  session.keepLocksMs = Math.max(session.keepLocksMs, request.keepLocksMs)
  const tooMany = sessions.update(session, request)
  if (tooMany !== undefined) return refusedSession(services, request, tooMany)
  const access = accessOf(services, context)
  const acknowledging = acknowledges ? acknowledge(services, request, session, access) : []
  if (epoch === finalEpoch) sessions.end(session)
  const fetches = !isRenewAck && sessions.isOpen(session)
  if (fetches)
    session.partitions.wakeIfOutdated(services.image().acls, context.identity, services.env.clock.monotonicMs())
  const round = fetches ? new ShareFetchRound(services, request, session, access) : undefined
  const [targets, acknowledged] = await Promise.all([round?.run() ?? [], acknowledging]).finally(() =>
    round?.startLocks(),
  )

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
  for (const { topicId, partition, refusal } of acknowledged) {
    const answer = answers.of(topicId, partition, refusal)
    if (refusal === undefined) continue
    answer.acknowledgeErrorCode = refusal.errorCode
    answer.acknowledgeErrorMessage = refusal.errorMessage
  }
  const isQueue = session.keepLocksMs > 0 && services.shareSettings(member.groupId).queue !== undefined
  return { ...answers.fields(member.groupId), isQueue, tenants: round?.tenants() ?? [] }
}

/** The longest wait before a session is refused. */
const refusalMsMax = 5000

const refused = (refusal: Refusal): Response => shareFetch.response.create(refusal)

async function refusedSession({ env }: Services, { maxWaitMs }: Request, refusal: Refusal): Promise<Response> {
  // The client tries again at once.
  if (refusal.errorCode === Errors.SHARE_SESSION_LIMIT_REACHED)
    await pause(env.timers, Math.min(maxWaitMs, refusalMsMax))
  return refused(refusal)
}

const emptyAnswer = (partitionIndex: number): Answer => ({
  partitionIndex,
  errorCode: Errors.NONE,
  acknowledgeErrorCode: Errors.NONE,
  currentLeader: { leaderId: 0, leaderEpoch: 0 },
  records: noRecords,
  acquiredRecords: [],
})
