/** Recognises errors that mean that TLS or the login has failed. */
import { PeerError } from "../../core/net/peer.js"
import { AuthenticationError } from "../errors.js"

/** Pause of a consumer before its next attempt. A broker may block an address that has many failed logins. */
export const denialPauseMs = 1000

/** Returns a new error at each call, because a producer adds `stored` to it. Undefined: it is another error. */
export function denialOf(error: unknown): AuthenticationError | undefined {
  if (error instanceof AuthenticationError) return new AuthenticationError(error.code, error.message)
  if (!(error instanceof PeerError) || error.denial === undefined) return undefined
  return new AuthenticationError(error.denial, error.message)
}
