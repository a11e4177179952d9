/** CreateDelegationToken: creates a token with which a program logs in as its owner (KIP-48, KIP-373). */
import { array, bytes, int16, int32, int64, string } from "../field.js"
import { api } from "../message.js"

export const createDelegationToken = api({
  name: "CreateDelegationToken",
  key: 38,
  versions: "1-3",
  flexible: "2+",
  listeners: ["broker", "controller"],
  request: {
    ownerPrincipalType: string({ versions: "3+", nullableVersions: "3+" }),
    ownerPrincipalName: string({ versions: "3+", nullableVersions: "3+" }),
    renewers: array({
      principalType: string(),
      principalName: string(),
    }),
    maxLifetimeMs: int64(),
  },
  response: {
    errorCode: int16(),
    principalType: string(),
    principalName: string(),
    tokenRequesterPrincipalType: string({ versions: "3+" }),
    tokenRequesterPrincipalName: string({ versions: "3+" }),
    issueTimestampMs: int64(),
    expiryTimestampMs: int64(),
    maxTimestampMs: int64(),
    tokenId: string(),
    hmac: bytes(),
    throttleTimeMs: int32({ default: 0 }),
  },
})
