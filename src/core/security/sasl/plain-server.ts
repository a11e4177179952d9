/** Checks logins with SASL/PLAIN (RFC 4616) against the options `user_NAME="password"` of `sasl.jaas.config`. */
import { createHash } from "node:crypto"
import { noBytes, otherAuthorizationId, type Refused, type SaslServer } from "./sasl-server.js"
import { isSameKey } from "./scram.js"

const userPrefix = "user_"

/** Hashes are compared, so that the time does not depend on the length of the right password. */
const hashOf = (password: string): Buffer => createHash("sha256").update(password).digest()

const malformed = (message: string): Refused => ({ kind: "refused", reason: message, message })

export function plainServer(options: ReadonlyMap<string, string>): SaslServer {
  const hashes = new Map<string, Buffer>()
  for (const [name, password] of options)
    if (name.startsWith(userPrefix)) hashes.set(name.slice(userPrefix.length), hashOf(password))
  const noHash = Buffer.alloc(32)
  return (message) => {
    const parts = message.toString().split("\0", 4)
    if (parts.length !== 3) return malformed(`Invalid SASL/PLAIN response: expected 3 tokens, got ${parts.length}`)
    const [authorizationId, user, password] = parts as [string, string, string]
    if (user === "") return malformed("Authentication failed: username not specified")
    if (password === "") return malformed("Authentication failed: password not specified")
    if (!isSameKey(hashOf(password), hashes.get(user) ?? noHash)) {
      const reason = hashes.has(user) ? "wrong password" : "unknown user"
      return { kind: "refused", user, reason, message: "Authentication failed: Invalid username or password" }
    }
    if (authorizationId !== "" && authorizationId !== user) return otherAuthorizationId(user)
    return { kind: "accepted", user, bytes: noBytes }
  }
}
