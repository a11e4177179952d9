/**
 * TxnOffsetCommit: commits offsets of a group as part of a transaction.
 *
 * Behaviour: the offsets count when the transaction is committed. Until then, OffsetFetch with `requireStable` returns
 *            UNSTABLE_OFFSET_COMMIT for these partitions. The transaction coordinator must confirm the group's
 *            partition
 *            of `__consumer_offsets` before the first commit of a transaction.
 * Versions: v3+ checks the member of the group (KIP-447), v5+ adds the group to the transaction (KIP-890), v6+ has
 *           topic ids and the errors of OffsetCommit v9 (KIP-1319).
 */
import { coordinatorPartition } from "../../../core/base/coordinator-key.js"
import { consumerOffsetsTopic } from "../../coordinator/group/group-coordinator.js"
import type { CommitRequest } from "../../coordinator/group/offset-requests.js"
import { topicById } from "../../metadata/image.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../../core/protocol/message.js"
import { txnOffsetCommit } from "../../../core/protocol/messages/txn-offset-commit.js"
import type { Confirmation, PartitionTransactions } from "../../replication/partition-transactions.js"
import { accessOf } from "../access/access.js"
import { handler, type Services } from "../services.js"

type Request = RequestOf<typeof txnOffsetCommit>
type Topics = ResponseInputOf<typeof txnOffsetCommit>["topics"]

/** From this version on, clients do not send AddOffsetsToTxn. */
const addsGroupSince = 5
/** From this version on, clients know the error TRANSACTION_ABORTABLE. */
const abortableSince = 4
const topicIdsSince = 6
/** From this version on, clients know the errors GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH. */
const groupErrorsSince = 6

export const txnOffsetCommitHandler = handler(txnOffsetCommit, async (services, request, context) => {
  const { version } = context
  const access = accessOf(services, context)
  const image = services.image()
  const hasIds = version >= topicIdsSince
  const judged = request.topics.map((topic) => {
    const found = hasIds ? topicById(image, topic.topicId) : image.topics.get(topic.name)
    const name = hasIds ? found?.name : topic.name
    const isAllowed = name !== undefined && access.may("read", "topic", name)
    const refusalOf = (index: number): ErrorCode | undefined => {
      if (name === undefined) return Errors.UNKNOWN_TOPIC_ID
      if (!isAllowed) return Errors.TOPIC_AUTHORIZATION_FAILED
      return found?.partitions[index] === undefined ? Errors.UNKNOWN_TOPIC_OR_PARTITION : undefined
    }
    return { topic, found, refusalOf }
  })
  const known = judged.flatMap(({ topic, found, refusalOf }) => {
    const partitions = topic.partitions.filter(({ partitionIndex }) => refusalOf(partitionIndex) === undefined)
    return found === undefined || partitions.length === 0
      ? []
      : { name: found.name, topicId: found.topicId, partitions }
  })
  const errors = known.length === 0 ? new Map<string, number>() : await commit(services, request, known, version)
  const answered: Topics = judged.map(({ topic, found, refusalOf }) => ({
    ...topic,
    partitions: topic.partitions.map(({ partitionIndex }) => ({
      partitionIndex,
      errorCode: refusalOf(partitionIndex) ?? errors.get(`${partitionIndex}/${found!.name}`) ?? Errors.NONE,
    })),
  }))
  return { throttleTimeMs: 0, topics: answered }
})

/** Returns the error codes by partition. */
async function commit(
  services: Services,
  request: Request,
  topics: CommitRequest["topics"],
  version: number,
): Promise<ReadonlyMap<string, number>> {
  const { producerId, producerEpoch, groupId, memberId, generationIdOrMemberEpoch, groupInstanceId } = request
  const all = (errorCode: number) =>
    new Map(topics.flatMap((each) => each.partitions.map((one) => [`${one.partitionIndex}/${each.name}`, errorCode])))
  if (groupId === "") return all(Errors.INVALID_GROUP_ID)
  const producer = { producerId, producerEpoch }
  const confirmed = await confirmGroup(services, request, version)
  if (typeof confirmed === "number") return all(confirmed)
  const { transactions, confirmation } = confirmed
  const response = await services.groups.commitOffsets(
    {
      groupId,
      generationIdOrMemberEpoch,
      memberId,
      groupInstanceId,
      retentionTimeMs: -1,
      topics,
    },
    offsetCommitVersion(version),
    producer,
    // A marker may have arrived since the confirmation.
    () => clientError(transactions.check(producer, confirmation), version),
  )
  if (confirmation !== undefined) transactions.endConfirmation(confirmation)
  return new Map(
    response.topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, errorCode }) => [
        `${partitionIndex}/${name}`,
        errorCode === Errors.STALE_MEMBER_EPOCH && version < groupErrorsSince ? Errors.ILLEGAL_GENERATION : errorCode,
      ]),
    ),
  )
}

/** The errors of the group are those of this version of OffsetCommit. */
const offsetCommitVersion = (version: number): number => (version < groupErrorsSince ? 8 : 9)

/** Clients send the request again with both errors, but old ones do not know the first one here. */
const clientError = (errorCode: ErrorCode, version: number): ErrorCode =>
  errorCode === Errors.CONCURRENT_TRANSACTIONS && version < addsGroupSince
    ? Errors.COORDINATOR_LOAD_IN_PROGRESS
    : errorCode

interface Confirmed {
  readonly transactions: PartitionTransactions
  /** Undefined: the transaction has offsets in this partition already. */
  readonly confirmation: Confirmation | undefined
}

async function confirmGroup(services: Services, request: Request, version: number): Promise<ErrorCode | Confirmed> {
  const { transactionalId, groupId, producerId, producerEpoch } = request
  const count = services.image().topics.get(consumerOffsetsTopic)?.partitions.length ?? 0
  const index = coordinatorPartition(groupId, Math.max(1, count))
  const partition = services.replicas.partition(consumerOffsetsTopic, index)
  if (partition?.servesAsLeader !== true) return count === 0 ? Errors.COORDINATOR_NOT_AVAILABLE : Errors.NOT_COORDINATOR
  const { transactions } = partition
  const producer = { producerId, producerEpoch }
  if (!transactions.needsConfirmation(producer)) return { transactions, confirmation: undefined }
  const confirmation = transactions.beginConfirmation(producer)
  const errorOf = await services.transactionConfirmations.confirm(
    transactionalId,
    producer,
    [{ topic: consumerOffsetsTopic, partitionIds: [index] }],
    { isAdding: version >= addsGroupSince, knowsAbortable: version >= abortableSince },
  )
  confirmation.errorCode = errorOf(consumerOffsetsTopic, index)
  return { transactions, confirmation }
}
