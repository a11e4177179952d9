/**
 * Decides whether a member with an epoch may commit or fetch offsets, in consumer groups and in streams groups.
 *
 * A commit with an older epoch is valid if the member already had all its partitions in that epoch (KIP-1251). Unlike
 * in a classic group, a commit does not extend the session.
 */
import { type ErrorCode, Errors } from "../../../../core/protocol/errors.js"
import type { CommitIdentity } from "../contract.js"
import type { MemberPosition } from "./consumer-member.js"

export interface MemberCommit extends CommitIdentity {
  readonly topics?: readonly {
    readonly name: string
    readonly partitions: readonly { readonly partitionIndex: number }[]
  }[]
}

/** `classic` is set for a member of a consumer group that uses the classic protocol. */
type Member = MemberPosition & { readonly classic?: object | null }

/** The first version of OffsetCommit that has member epochs. */
const epochCommitVersion = 9

/** `keyOf` returns the key under which the partitions of a topic are in the assignment of a member. */
export function checkMemberCommit(
  members: ReadonlyMap<string, Member>,
  commit: MemberCommit,
  keyOf: (topic: string) => string,
): ErrorCode {
  const { memberId, generationIdOrMemberEpoch: epoch, version, groupInstanceId, isTransactional = false } = commit
  if (epoch < 0 && members.size === 0) return Errors.NONE
  // Old versions of TxnOffsetCommit do not have the member.
  if (isTransactional && epoch < 0 && memberId === "" && groupInstanceId === null) return Errors.NONE
  const member = members.get(memberId)
  if (member === undefined) return Errors.UNKNOWN_MEMBER_ID
  if (!isTransactional && !member.classic && version < epochCommitVersion) return Errors.UNSUPPORTED_VERSION
  if (epoch === member.memberEpoch) return Errors.NONE
  if (epoch > member.memberEpoch || commit.topics === undefined) return staleEpoch(member)
  for (const { name, partitions } of commit.topics) {
    const key = keyOf(name)
    for (const { partitionIndex } of partitions) {
      const since =
        member.assigned.get(key)?.get(partitionIndex) ?? member.pendingRevocation.get(key)?.get(partitionIndex)
      if (since === undefined || since > epoch) return staleEpoch(member)
    }
  }
  return Errors.NONE
}

export function checkMemberFetch(
  members: ReadonlyMap<string, Member>,
  memberId: string | null,
  memberEpoch: number,
): ErrorCode {
  if (memberId === null && memberEpoch < 0) return Errors.NONE
  const member = members.get(memberId ?? "")
  if (member === undefined) return Errors.UNKNOWN_MEMBER_ID
  return member.memberEpoch === memberEpoch ? Errors.NONE : staleEpoch(member)
}

const staleEpoch = ({ classic }: Member): ErrorCode => (classic ? Errors.ILLEGAL_GENERATION : Errors.STALE_MEMBER_EPOCH)
