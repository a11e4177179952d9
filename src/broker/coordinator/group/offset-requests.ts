/**
 * Handles committed offsets: commit, fetch, delete and expiry.
 *
 * The rules of the group's protocol decide whether the member is valid. An offset is returned only after its record is
 * committed.
 * Source: Kafka's OffsetMetadataManager; KIP-98 (metadata), KIP-211 (expiry), KIP-447 (requireStable), KIP-496
 *         (delete).
 */
import { zeroUuid } from "../../../core/base/ids.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../../core/protocol/message.js"
import type { ProducerIdentity } from "../../replication/partition-transactions.js"
import type { offsetCommit } from "../../../core/protocol/messages/offset-commit.js"
import type { offsetDelete } from "../../../core/protocol/messages/offset-delete.js"
import type { offsetFetch } from "../../../core/protocol/messages/offset-fetch.js"
import type { GroupBase, GroupProtocol, GroupRecord, Now, GroupOutcome, Respond, ShardContext } from "./contract.js"
import { type CommittedOffset, type OffsetStore, offsetTombstone, offsetTombstones } from "./offset-store.js"
import type { PendingOffsets } from "./pending-offsets.js"
import { crowdedRetentionMs, type EmptyGroups } from "./empty-groups.js"

export type CommitRequest = RequestOf<typeof offsetCommit>
export type CommitResponse = ResponseInputOf<typeof offsetCommit>
export type FetchGroupRequest = RequestOf<typeof offsetFetch>["groups"][number]
export type FetchGroupResponse = NonNullable<ResponseInputOf<typeof offsetFetch>["groups"]>[number]
export type DeleteRequest = RequestOf<typeof offsetDelete>
export type DeleteResponse = ResponseInputOf<typeof offsetDelete>

/** A group with the rules of its protocol. */
export interface GroupWithRules {
  readonly group: GroupBase
  readonly rules: GroupProtocol<GroupBase>
}

type CommittedPartition = CommitRequest["topics"][number]["partitions"][number]

const answerEach = (request: CommitRequest, errorOf: (partition: CommittedPartition) => ErrorCode): CommitResponse => ({
  topics: request.topics.map(({ name, topicId, partitions }) => ({
    name,
    topicId,
    partitions: partitions.map((each) => ({ partitionIndex: each.partitionIndex, errorCode: errorOf(each) })),
  })),
})

const answerAll = (request: CommitRequest, errorCode: ErrorCode): CommitResponse => answerEach(request, () => errorCode)

/**
 * Returns the error code of a commit whose records could not be written. Source: Kafka's OffsetMetadataManager, through
 * GroupCoordinatorService.
 */
function commitError(error: ErrorCode): ErrorCode {
  return error === Errors.RECORD_LIST_TOO_LARGE || error === Errors.MESSAGE_TOO_LARGE
    ? Errors.INVALID_COMMIT_OFFSET_SIZE
    : error
}

/** Limit for one commit. Its records are written in one batch, which by default holds less than half this number. */
export const commitPartitionsMax = 30_000

export class OffsetRequests {
  constructor(
    private readonly context: ShardContext,
    private readonly offsets: OffsetStore,
    private readonly pending: PendingOffsets,
    private readonly find: (groupId: string) => GroupWithRules | undefined,
  ) {}

  /** `producer`: the offsets are part of its transaction, and count when it is committed. */
  commit(
    request: CommitRequest,
    version: number,
    respond: Respond<CommitResponse>,
    now: Now,
    producer?: ProducerIdentity,
  ): GroupOutcome {
    const refused = this.#checkCommit(request, version, now, producer !== undefined)
    if (refused !== Errors.NONE) {
      respond(answerAll(request, refused))
      return { records: [] }
    }
    const { groupId, topics } = request
    if (topics.reduce((count, { partitions }) => count + partitions.length, 0) > commitPartitionsMax) {
      respond(answerAll(request, Errors.INVALID_COMMIT_OFFSET_SIZE))
      return { records: [] }
    }
    const expireTimestamp = request.retentionTimeMs < 0 ? -1 : now.wallMs + request.retentionTimeMs
    const records: GroupRecord[] = []
    let hasTooLarge = false
    for (const { name, topicId, partitions } of topics)
      for (const partition of partitions) {
        if (this.#isTooLarge(partition)) {
          hasTooLarge = true
          continue
        }
        records.push({
          type: "OffsetCommit",
          key: { group: groupId, topic: name, partition: partition.partitionIndex },
          value: {
            offset: partition.committedOffset,
            leaderEpoch: partition.committedLeaderEpoch,
            metadata: partition.committedMetadata ?? "",
            commitTimestamp: now.wallMs,
            expireTimestamp,
            topicId,
          },
        })
      }
    // The response is created only when it is needed, to save memory: thousands of commits can wait for the disk at the
    // same time.
    const answer = (error: ErrorCode): CommitResponse =>
      hasTooLarge
        ? answerEach(request, (each) => (this.#isTooLarge(each) ? Errors.OFFSET_METADATA_TOO_LARGE : error))
        : answerAll(request, error)
    if (records.length === 0) {
      respond(answer(Errors.NONE))
      return { records }
    }
    return {
      records,
      ...(producer !== undefined && { producer }),
      onWritten: (error) => respond(error === Errors.NONE ? answer(error) : answerAll(request, commitError(error))),
    }
  }

  #isTooLarge({ committedMetadata }: CommittedPartition): boolean {
    return committedMetadata !== null && committedMetadata.length > this.context.settings.offsetMetadataMaxBytes
  }

  #checkCommit(request: CommitRequest, version: number, now: Now, isTransactional: boolean): ErrorCode {
    const { groupId, generationIdOrMemberEpoch, memberId, groupInstanceId, topics } = request
    const found = this.find(groupId)
    if (found === undefined) {
      // The client is an administrator, or a consumer that assigns partitions to itself. The first offset creates the
      // group.
      if (generationIdOrMemberEpoch < 0) return Errors.NONE
      return version >= 9 ? Errors.GROUP_ID_NOT_FOUND : Errors.ILLEGAL_GENERATION
    }
    const commit = { memberId, groupInstanceId, generationIdOrMemberEpoch, version, topics, isTransactional }
    return found.rules.checkCommit(found.group, commit, now)
  }

  /** Handles one group of an OffsetFetch request. If `topics` is null, all offsets are returned. */
  fetch(request: FetchGroupRequest, requireStable: boolean, respond: Respond<FetchGroupResponse>): GroupOutcome {
    const { groupId, memberId, memberEpoch, topics } = request
    const found = this.find(groupId)
    const errorCode = found === undefined ? Errors.NONE : found.rules.checkFetch(found.group, memberId, memberEpoch)
    if (errorCode !== Errors.NONE) {
      respond({ groupId, topics: [], errorCode })
      return { records: [] }
    }
    const response: FetchGroupResponse = {
      groupId,
      topics: (topics === null ? this.#all(groupId) : topics.map((topic) => this.#some(groupId, topic))).map((topic) =>
        requireStable ? this.#withoutPending(groupId, topic) : topic,
      ),
      errorCode: Errors.NONE,
    }
    // The offsets may come from records that are not committed yet, so the response waits for them.
    return {
      records: [],
      onWritten: (error) => respond(error === Errors.NONE ? response : { groupId, topics: [], errorCode: error }),
    }
  }

  #all(groupId: string): FetchGroupResponse["topics"] {
    const { topics } = this.context.image()
    return [...this.offsets.of(groupId)].flatMap(([name, partitions]) => {
      const topicId = topics.get(name)?.topicId ?? zeroUuid
      const own = [...partitions].filter(([, offset]) => !isForeign(offset, topicId))
      if (own.length === 0) return []
      return { name, topicId, partitions: own.map(([index, offset]) => answered(index, offset)) }
    })
  }

  #some(
    groupId: string,
    { name, topicId, partitionIndexes }: NonNullable<FetchGroupRequest["topics"]>[number],
  ): FetchGroupResponse["topics"][number] {
    return {
      name,
      topicId,
      partitions: partitionIndexes.map((partitionIndex) => {
        const offset = this.offsets.get(groupId, name, partitionIndex)
        return answered(partitionIndex, offset === undefined || isForeign(offset, topicId) ? undefined : offset)
      }),
    }
  }

  /** Offsets that an open transaction may change are not returned. */
  #withoutPending(
    groupId: string,
    { name = "", topicId, partitions }: FetchGroupResponse["topics"][number],
  ): FetchGroupResponse["topics"][number] {
    return {
      name,
      topicId,
      partitions: partitions.map((partition) =>
        this.pending.has(groupId, name, partition.partitionIndex)
          ? { ...answered(partition.partitionIndex, undefined), errorCode: Errors.UNSTABLE_OFFSET_COMMIT }
          : partition,
      ),
    }
  }

  delete(request: DeleteRequest, respond: Respond<DeleteResponse>, now: Now): GroupOutcome {
    const { groupId, topics } = request
    const refuse = (errorCode: ErrorCode): GroupOutcome => {
      respond({ errorCode, topics: [] })
      return { records: [] }
    }
    const found = this.find(groupId)
    if (found === undefined) return refuse(Errors.GROUP_ID_NOT_FOUND)
    const { group, rules } = found
    const refused = rules.checkOffsetDelete(group)
    if (refused !== Errors.NONE) return refuse(refused)
    const records: GroupRecord[] = []
    const answers = topics.map(({ name, partitions }) => {
      const errorCode = rules.isSubscribedTo(group, name) ? Errors.GROUP_SUBSCRIBED_TO_TOPIC : Errors.NONE
      return {
        name,
        partitions: partitions.map(({ partitionIndex }) => {
          const hasOffset =
            this.offsets.get(groupId, name, partitionIndex) !== undefined ||
            this.pending.has(groupId, name, partitionIndex)
          if (errorCode === Errors.NONE && hasOffset) records.push(offsetTombstone(groupId, name, partitionIndex))
          return { partitionIndex, errorCode: errorCode as ErrorCode }
        }),
      }
    })
    if (records.length > 0)
      this.context.note(
        groupId,
        { type: "offsets-deleted", partitions: records.length, reason: "deleted by request" },
        now,
      )
    return {
      records,
      mayBeSplit: true,
      onWritten: (errorCode) => respond({ errorCode, topics: errorCode === Errors.NONE ? answers : [] }),
    }
  }

  /** The records that remove a group and its offsets, or the reason why the group cannot be removed. */
  deleteGroup(groupId: string): ErrorCode | readonly GroupRecord[] {
    const found = this.find(groupId)
    if (found === undefined) return Errors.GROUP_ID_NOT_FOUND
    const refused = found.rules.checkDelete(found.group)
    if (refused !== Errors.NONE) return refused
    const pending = this.pending.of(groupId).map(({ topic, partition }) => offsetTombstone(groupId, topic, partition))
    return [...offsetTombstones(groupId, this.offsets.of(groupId)), ...pending, ...found.rules.tombstones(found.group)]
  }

  /** The records that remove the expired offsets of a group. If no offset remains, they also remove the group. */
  expire(groupId: string, now: Now, emptyGroups: EmptyGroups): readonly GroupRecord[] {
    const found = this.find(groupId)
    if (found === undefined) return []
    const { group, rules } = found
    const emptySinceMs = rules.emptySinceMs(group)
    if (emptySinceMs === undefined) return []
    const wallMs = this.context.trustedWallMs()
    let usedMs = emptySinceMs
    for (const partitions of this.offsets.of(groupId).values())
      for (const { commitTimestamp } of partitions.values()) usedMs = Math.max(usedMs, commitTimestamp)
    const isCrowdedOut = emptyGroups.count(usedMs) && wallMs - usedMs >= crowdedRetentionMs
    const records: GroupRecord[] = []
    let kept = 0
    for (const [topic, partitions] of this.offsets.of(groupId)) {
      for (const [partition, offset] of partitions) {
        const hasExpired = isCrowdedOut || this.#hasExpired(offset, emptySinceMs, wallMs)
        if (this.pending.has(groupId, topic, partition) || !hasExpired) kept++
        else records.push(offsetTombstone(groupId, topic, partition))
      }
    }
    if (records.length > 0)
      this.context.note(
        groupId,
        {
          type: "offsets-expired",
          partitions: records.length,
          reason: isCrowdedOut
            ? "the group was unused for over a week, and its coordinator has too many groups without members"
            : "the group had no members, and these partitions no commit, for offsets.retention.minutes",
        },
        now,
      )
    if (records.length > 0 && isCrowdedOut) emptyGroups.expired++
    if (kept === 0 && rules.isRemovable(group) && this.pending.of(groupId).length === 0)
      records.push(...rules.tombstones(group))
    return records
  }

  #hasExpired({ commitTimestamp, expireTimestamp }: CommittedOffset, emptySinceMs: number, wallMs: number): boolean {
    // A commit of an old client can contain its own expiry time.
    return expireTimestamp >= 0
      ? wallMs >= expireTimestamp
      : wallMs - Math.max(emptySinceMs, commitTimestamp) >= this.context.settings.offsetsRetentionMs
  }
}

/**
 * Whether the offset was committed for a deleted topic with the same name. Its tombstone may be missing because of a
 * full disk or a crash.
 */
const isForeign = (offset: CommittedOffset, topicId: string): boolean =>
  topicId !== zeroUuid && offset.topicId !== zeroUuid && offset.topicId !== topicId

const answered = (
  partitionIndex: number,
  offset: CommittedOffset | undefined,
): FetchGroupResponse["topics"][number]["partitions"][number] => ({
  partitionIndex,
  committedOffset: offset?.offset ?? -1,
  committedLeaderEpoch: offset?.leaderEpoch ?? -1,
  metadata: offset?.metadata ?? "",
  errorCode: Errors.NONE,
})
