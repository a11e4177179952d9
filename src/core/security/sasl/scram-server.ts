/**
 * Checks logins with SCRAM (RFC 5802), without channel binding.
 *
 * An unknown user goes through the same steps and computations as a known one, and is refused at the end.
 */
import { type Accepted, otherAuthorizationId, type Refused, type SaslServer, type SaslStep } from "./sasl-server.js"
import { digest, hmac, isSameKey, type ScramCredential, type ScramMechanism, unescapeName, xor } from "./scram.js"

export interface ScramAccount {
  /** A made-up one if the name cannot log in. */
  readonly credential: ScramCredential
  /** The result of a right proof, or the reason why the name cannot log in. */
  readonly login: Omit<Accepted, "kind" | "bytes"> | string
}

/** `isToken`: the name is the id of a delegation token. */
export type FindScramAccount = (name: string, isToken: boolean) => ScramAccount

const saslName = "(?:[^=,\\0]|=2C|=3D)+"
const extensions = "(?:,[A-Za-z]+=[^,]+)*"
const firstPattern = new RegExp(`^([ny],(?:a=(${saslName}))?,)(n=(${saslName}),r=([!-+\\--~]+)(${extensions}))$`)
const finalPattern = new RegExp(`^(c=([^,]*),r=([^,]+)${extensions}),p=([A-Za-z0-9+/]+={0,2})$`)

export function scramServer(mechanism: ScramMechanism, find: FindScramAccount, serverNonce: string): SaslServer {
  let next = (text: string): SaslStep => {
    const first = firstPattern.exec(text)
    if (first === null) return { kind: "refused", reason: "the first SCRAM message is malformed" }
    const [, header = "", authorizationId, bare, escaped = "", clientNonce, extra = ""] = first
    const user = unescapeName(escaped)
    if (authorizationId !== undefined && authorizationId !== escaped) return otherAuthorizationId(user)
    const { credential, login } = find(user, /,tokenauth=true(,|$)/i.test(extra))
    const nonce = `${clientNonce}${serverNonce}`
    const challenge = `r=${nonce},s=${credential.salt.toString("base64")},i=${credential.iterations}`
    const refused = (reason: string): Refused => ({ kind: "refused", user, reason })

    next = (finalText) => {
      const final = finalPattern.exec(finalText)
      if (final === null) return refused("the final SCRAM message is malformed")
      const [, withoutProof, binding, finalNonce, proof = ""] = final
      // librdkafka before 2.6.1 repeats its own nonce. The proof still depends on the nonce of this login.
      if (finalNonce !== nonce && finalNonce !== `${clientNonce}${nonce}`) return refused("wrong nonce")
      if (binding !== Buffer.from(header).toString("base64")) return refused("wrong channel binding")
      const signed = `${bare},${challenge},${withoutProof}`
      const clientKey = xor(Buffer.from(proof, "base64"), hmac(mechanism, credential.storedKey, signed))
      const isRight = isSameKey(digest(mechanism, clientKey), credential.storedKey)
      if (typeof login === "string") return refused(login)
      if (!isRight) return refused("wrong password")
      const signature = hmac(mechanism, credential.serverKey, signed)
      return { kind: "accepted", bytes: Buffer.from(`v=${signature.toString("base64")}`), ...login }
    }
    return { kind: "challenge", bytes: Buffer.from(challenge) }
  }
  return (message) => next(message.toString())
}
