/**
 * TxnOffsetCommit: commits offsets of a group as part of a transaction.
 *
 * Behaviour: the offsets count when the transaction is committed. Until then, OffsetFetch with `requireStable` returns
 *            UNSTABLE_OFFSET_COMMIT for these partitions. The transaction coordinator must confirm the group's
 *            partition
 *            of `__consumer_offsets` before the first commit of a transaction.
 * Versions: v3+ checks the member of the group (KIP-447), v5+ adds the group to the transaction (KIP-890).
 */
import { zeroUuid } from "../../../core/base/ids.js"
import { coordinatorPartition } from "../../../core/base/coordinator-key.js"
import { consumerOffsetsTopic } from "../../coordinator/group/group-coordinator.js"
import type { CommitRequest } from "../../coordinator/group/offset-requests.js"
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

export const txnOffsetCommitHandler = handler(txnOffsetCommit, async (services, request, context) => {
  const { version } = context
  const access = accessOf(services, context)
  const { topics } = services.image()
  const exists = (name: string, index: number) => topics.get(name)?.partitions[index] !== undefined
  const forbidden = new Set(request.topics.map(({ name }) => name).filter((name) => !access.may("read", "topic", name)))
  const known = request.topics.flatMap(({ name, partitions }) => {
    const found = partitions.filter(({ partitionIndex }) => exists(name, partitionIndex))
    return found.length === 0 || forbidden.has(name)
      ? []
      : { name, topicId: topics.get(name)!.topicId ?? zeroUuid, partitions: found }
  })
  const errors = known.length === 0 ? new Map<string, number>() : await commit(services, request, known, version)
  const errorOf = (name: string, index: number) =>
    exists(name, index) ? (errors.get(`${index}/${name}`) ?? Errors.NONE) : Errors.UNKNOWN_TOPIC_OR_PARTITION
  const answered: Topics = request.topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map(({ partitionIndex }) => ({
      partitionIndex,
      errorCode: forbidden.has(name) ? Errors.TOPIC_AUTHORIZATION_FAILED : errorOf(name, partitionIndex),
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
  const { producerId, producerEpoch, groupId, memberId, generationId, groupInstanceId } = request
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
      generationIdOrMemberEpoch: generationId,
      memberId,
      groupInstanceId,
      retentionTimeMs: -1,
      topics,
    },
    offsetCommitVersion,
    producer,
    // A marker may have arrived since the confirmation.
    () => clientError(transactions.check(producer, confirmation), version),
  )
  if (confirmation !== undefined) transactions.endConfirmation(confirmation)
  return new Map(
    response.topics.flatMap(({ name, partitions }) =>
      partitions.map(({ partitionIndex, errorCode }) => [
        `${partitionIndex}/${name}`,
        errorCode === Errors.STALE_MEMBER_EPOCH ? Errors.ILLEGAL_GENERATION : errorCode,
      ]),
    ),
  )
}

/** The errors of the group are those of this version of OffsetCommit. */
const offsetCommitVersion = 8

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
