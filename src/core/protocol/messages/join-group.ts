/**
 * JoinGroup: joins a classic group, or joins it again. The response is sent when the next generation starts.
 *
 * New in v1: rebalance timeout (KIP-62); v4: a new member first gets MEMBER_ID_REQUIRED (KIP-394); v5: static members
 * (KIP-345); v7: the protocol type in the response (KIP-559); v8: the reason for joining (KIP-800); v9: the response
 * can tell the leader to skip the assignment (KIP-814).
 */
import { array, bool, bytes, int16, int32, string } from "../field.js"
import { api } from "../message.js"

export const joinGroup = api({
  name: "JoinGroup",
  key: 11,
  versions: "0-9",
  flexible: "6+",
  request: {
    groupId: string(),
    sessionTimeoutMs: int32(),
    // -1: the session timeout is used instead
    rebalanceTimeoutMs: int32({ versions: "1+", default: -1, ignorable: true }),
    // empty for a new member
    memberId: string(),
    groupInstanceId: string({ versions: "5+", nullableVersions: "5+", default: null }),
    protocolType: string(),
    // in order of preference
    protocols: array({
      name: string({ mapKey: true }),
      metadata: bytes(),
    }),
    reason: string({ versions: "8+", nullableVersions: "8+", default: null, ignorable: true }),
  },
  response: {
    throttleTimeMs: int32({ versions: "2+", default: 0, ignorable: true }),
    errorCode: int16(),
    generationId: int32({ default: -1 }),
    protocolType: string({ versions: "7+", nullableVersions: "7+", default: null, ignorable: true }),
    protocolName: string({ nullableVersions: "7+" }),
    // member id
    leader: string(),
    skipAssignment: bool({ versions: "9+", default: false }),
    memberId: string(),
    // only for the leader
    members: array({
      memberId: string(),
      groupInstanceId: string({ versions: "5+", nullableVersions: "5+", default: null, ignorable: true }),
      metadata: bytes(),
    }),
  },
})
