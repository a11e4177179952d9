/** ExpireDelegationToken: sets the end of a delegation token, or removes the token (KIP-48). */
import { bytes, int16, int32, int64 } from "../field.js"
import { api } from "../message.js"

export const expireDelegationToken = api({
  name: "ExpireDelegationToken",
  key: 40,
  versions: "1-2",
  flexible: "2+",
  listeners: ["broker", "controller"],
  request: {
    hmac: bytes(),
    expiryTimePeriodMs: int64(),
  },
  response: {
    errorCode: int16(),
    expiryTimestampMs: int64(),
    throttleTimeMs: int32({ default: 0 }),
  },
})
