/**
 * ShareAcknowledge: a member of a share group reports how it has processed its records (KIP-932).
 *
 * New in v2: the member can renew the lock of a record (KIP-1222).
 */
import { array, bool, int16, int32, int64, int8, string, struct, uuid } from "../field.js"
import { api } from "../message.js"

export const shareAcknowledge = api({
  name: "ShareAcknowledge",
  key: 79,
  versions: "1-2",
  flexible: "0+",
  request: {
    groupId: string({ nullableVersions: "0+", default: null }),
    memberId: string({ nullableVersions: "0+" }),
    shareSessionEpoch: int32(),
    isRenewAck: bool({ versions: "2+", default: false }),
    topics: array({
      topicId: uuid({ mapKey: true }),
      partitions: array({
        partitionIndex: int32({ mapKey: true }),
        acknowledgementBatches: array({ firstOffset: int64(), lastOffset: int64(), acknowledgeTypes: array(int8()) }),
      }),
    }),
  },
  response: {
    throttleTimeMs: int32(),
    errorCode: int16(),
    errorMessage: string({ nullableVersions: "0+", default: null }),
    acquisitionLockTimeoutMs: int32({ versions: "2+", ignorable: true }),
    responses: array({
      topicId: uuid({ mapKey: true }),
      partitions: array({
        partitionIndex: int32(),
        errorCode: int16(),
        errorMessage: string({ nullableVersions: "0+", default: null }),
        currentLeader: struct({ leaderId: int32(), leaderEpoch: int32() }),
      }),
    }),
    // of the leaders named in currentLeader
    nodeEndpoints: array({
      nodeId: int32({ mapKey: true }),
      host: string(),
      port: int32(),
      rack: string({ nullableVersions: "0+", default: null }),
    }),
  },
})
