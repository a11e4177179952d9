/**
 * SaslHandshake: the client chooses the mechanism for authentication.
 *
 * After version 0 the tokens follow as frames without headers, after version 1 in SaslAuthenticate requests (KIP-152).
 */
import { array, int16, string } from "../field.js"
import { api } from "../message.js"

export const saslHandshake = api({
  name: "SaslHandshake",
  key: 17,
  versions: "0-1",
  flexible: "none",
  listeners: ["broker", "controller"],
  request: { mechanism: string() },
  response: {
    errorCode: int16(),
    // mechanisms that the broker supports
    mechanisms: array(string()),
  },
})
