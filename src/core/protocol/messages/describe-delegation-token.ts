/** DescribeDelegationToken: returns the delegation tokens that the caller may see (KIP-48). */
import { array, bytes, int16, int32, int64, string } from "../field.js"
import { api } from "../message.js"

export const describeDelegationToken = api({
  name: "DescribeDelegationToken",
  key: 41,
  versions: "1-3",
  flexible: "2+",
  listeners: ["broker", "controller"],
  request: {
    owners: array(
      {
        principalType: string(),
        principalName: string(),
      },
      { nullableVersions: "0+" },
    ),
  },
  response: {
    errorCode: int16(),
    tokens: array({
      principalType: string(),
      principalName: string(),
      tokenRequesterPrincipalType: string({ versions: "3+" }),
      tokenRequesterPrincipalName: string({ versions: "3+" }),
      issueTimestamp: int64(),
      expiryTimestamp: int64(),
      maxTimestamp: int64(),
      tokenId: string(),
      hmac: bytes(),
      renewers: array({
        principalType: string(),
        principalName: string(),
      }),
    }),
    throttleTimeMs: int32({ default: 0 }),
  },
})
