/**
 * DescribeGroups: returns the state and members of classic groups.
 *
 * New in v3: authorized operations (KIP-430); v4: static members (KIP-345); v6: the error GROUP_ID_NOT_FOUND for a
 * group that does not exist (KIP-1043). Older versions return the state Dead.
 */
import { array, bool, bytes, int16, int32, string } from "../field.js"
import { api } from "../message.js"

export const describeGroups = api({
  name: "DescribeGroups",
  key: 15,
  versions: "0-6",
  flexible: "5+",
  request: {
    groups: array(string()),
    includeAuthorizedOperations: bool({ versions: "3+" }),
  },
  response: {
    throttleTimeMs: int32({ versions: "1+", default: 0, ignorable: true }),
    groups: array({
      errorCode: int16(),
      errorMessage: string({ versions: "6+", nullableVersions: "6+", default: null }),
      groupId: string(),
      // empty if there is an error
      groupState: string(),
      protocolType: string(),
      // name of the chosen protocol, only if the group is stable
      protocolData: string(),
      members: array({
        memberId: string(),
        groupInstanceId: string({ versions: "4+", nullableVersions: "4+", default: null, ignorable: true }),
        clientId: string(),
        clientHost: string(),
        // both for the chosen protocol, only if the group is stable
        memberMetadata: bytes(),
        memberAssignment: bytes(),
      }),
      // bit set; the smallest int32: not requested
      authorizedOperations: int32({ versions: "3+", default: -2147483648 }),
    }),
  },
})
