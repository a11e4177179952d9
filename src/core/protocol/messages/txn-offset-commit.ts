/**
 * TxnOffsetCommit: commits offsets as part of a transaction (KIP-98).
 *
 * New in v2: leader epochs (KIP-320); v3: the member that commits (KIP-447); v5: the group is added to the transaction
 * automatically (KIP-890); v6: topic ids, and the errors GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH (KIP-1319).
 */
import { zeroUuid } from "../../base/ids.js"
import { array, int16, int32, int64, string, uuid } from "../field.js"
import { api } from "../message.js"

const topic = {
  name: string({ versions: "0-5", default: "", ignorable: true }),
  topicId: uuid({ versions: "6+", default: zeroUuid, ignorable: true }),
} as const

export const txnOffsetCommit = api({
  name: "TxnOffsetCommit",
  key: 28,
  versions: "0-6",
  flexible: "3+",
  request: {
    transactionalId: string(),
    groupId: string(),
    producerId: int64(),
    producerEpoch: int16(),
    generationIdOrMemberEpoch: int32({ versions: "3+", default: -1 }),
    memberId: string({ versions: "3+" }),
    groupInstanceId: string({ versions: "3+", nullableVersions: "3+", default: null }),
    topics: array({
      ...topic,
      partitions: array({
        partitionIndex: int32(),
        committedOffset: int64(),
        committedLeaderEpoch: int32({ versions: "2+", default: -1, ignorable: true }),
        committedMetadata: string({ nullableVersions: "0+" }),
      }),
    }),
  },
  response: {
    throttleTimeMs: int32(),
    topics: array({ ...topic, partitions: array({ partitionIndex: int32(), errorCode: int16() }) }),
  },
})
