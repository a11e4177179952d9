/**
 * SyncGroup: the leader of a classic group sends the assignment, and each member receives its part.
 *
 * New in v3: static members (KIP-345); v5: the protocol type and name, so that a mismatch is detected (KIP-559).
 */
import { array, bytes, int16, int32, string } from "../field.js"
import { api } from "../message.js"

export const syncGroup = api({
  name: "SyncGroup",
  key: 14,
  versions: "0-5",
  flexible: "4+",
  request: {
    groupId: string(),
    generationId: int32(),
    memberId: string(),
    groupInstanceId: string({ versions: "3+", nullableVersions: "3+", default: null }),
    protocolType: string({ versions: "5+", nullableVersions: "5+", default: null, ignorable: true }),
    protocolName: string({ versions: "5+", nullableVersions: "5+", default: null, ignorable: true }),
    // only sent by the leader
    assignments: array({
      memberId: string(),
      assignment: bytes(),
    }),
  },
  response: {
    throttleTimeMs: int32({ versions: "1+", default: 0, ignorable: true }),
    errorCode: int16(),
    protocolType: string({ versions: "5+", nullableVersions: "5+", default: null, ignorable: true }),
    protocolName: string({ versions: "5+", nullableVersions: "5+", default: null, ignorable: true }),
    assignment: bytes(),
  },
})
