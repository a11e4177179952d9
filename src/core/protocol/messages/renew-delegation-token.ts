/** RenewDelegationToken: extends the validity of a delegation token (KIP-48). */
import { bytes, int16, int32, int64 } from "../field.js"
import { api } from "../message.js"

export const renewDelegationToken = api({
  name: "RenewDelegationToken",
  key: 39,
  versions: "1-2",
  flexible: "2+",
  listeners: ["broker", "controller"],
  request: {
    hmac: bytes(),
    renewPeriodMs: int64(),
  },
  response: {
    errorCode: int16(),
    expiryTimestampMs: int64(),
    throttleTimeMs: int32({ default: 0 }),
  },
})
