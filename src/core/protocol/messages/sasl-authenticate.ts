/**
 * SaslAuthenticate: contains one token of the mechanism, and the response to it (KIP-152).
 *
 * New in v1: the lifetime of the session (KIP-368).
 */
import { bytes, int16, int64, string } from "../field.js"
import { api } from "../message.js"

export const saslAuthenticate = api({
  name: "SaslAuthenticate",
  key: 36,
  versions: "0-2",
  flexible: "2+",
  listeners: ["broker", "controller"],
  // may contain a password in plain text
  request: { authBytes: bytes() },
  response: {
    errorCode: int16(),
    errorMessage: string({ nullableVersions: "0+" }),
    authBytes: bytes(),
    // 0: no limit
    sessionLifetimeMs: int64({ versions: "1+", default: 0, ignorable: true }),
  },
})
