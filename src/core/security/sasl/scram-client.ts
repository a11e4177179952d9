/** Logs in with SCRAM (RFC 5802), as a user or with a delegation token (KIP-48). */
import type { Env } from "../../env/env.js"
import type { SaslLogin } from "../connection-security.js"
import {
  escapeName,
  hmac,
  isSameKey,
  iterationsMin,
  type ScramMechanism,
  saltPassword,
  scramKeys,
  xor,
} from "./scram.js"

/** Limits the work that a broker can demand. Other brokers allow more iterations than Kafka does. */
const demandedIterationsMax = 1_000_000
/** A user has one salt. A delegation token has another one on each of Kafka's brokers. */
const cachedSaltsMax = 64
const nonceBytes = 18

export interface ScramUser {
  readonly username: string
  readonly password: string
  readonly isDelegationToken?: boolean | undefined
}

/** Like `saltPassword`, but outside the event loop if the environment can do that. */
export const saltInBackground = async (
  env: Pick<Env, "pbkdf2">,
  mechanism: ScramMechanism,
  password: string,
  salt: Uint8Array,
  iterations: number,
): Promise<Buffer> =>
  env.pbkdf2?.(password, salt, iterations, mechanism.keyBytes, mechanism.hash) ??
  saltPassword(mechanism, password, salt, iterations)

export function scramLogin(
  env: Pick<Env, "random" | "pbkdf2">,
  mechanism: ScramMechanism,
  { username, password, isDelegationToken }: ScramUser,
): SaslLogin {
  const cache = new Map<string, Promise<Buffer>>()
  const salted = (salt: string, iterations: number): Promise<Buffer> => {
    const key = `${iterations},${salt}`
    const value = cache.get(key) ?? saltInBackground(env, mechanism, password, Buffer.from(salt, "base64"), iterations)
    if (cache.set(key, value).size > cachedSaltsMax) cache.delete(cache.keys().next().value!)
    return value
  }
  return {
    mechanism: mechanism.name,
    begin() {
      const ownNonce = env.random.bytes(nonceBytes).toString("base64url")
      const first = `n=${escapeName(username)},r=${ownNonce}${isDelegationToken ? ",tokenauth=true" : ""}`
      let signature: Buffer | undefined
      return {
        async next(challenge) {
          if (challenge === undefined) return Buffer.from(`n,,${first}`)
          if (signature !== undefined) return checkServerFinal(challenge.toString(), signature)
          const { nonce, salt, iterations } = parseServerFirst(challenge.toString(), ownNonce)
          const { clientKey, storedKey, serverKey } = scramKeys(mechanism, await salted(salt, iterations))
          const final = `c=biws,r=${nonce}`
          const signed = `${first},${challenge},${final}`
          signature = hmac(mechanism, serverKey, signed)
          return Buffer.from(`${final},p=${xor(clientKey, hmac(mechanism, storedKey, signed)).toString("base64")}`)
        },
      }
    },
  }
}

function parseServerFirst(text: string, ownNonce: string): { nonce: string; salt: string; iterations: number } {
  const [, nonce, salt, count] = /^r=([^,]+),s=([A-Za-z0-9+/=]*),i=(\d+)(?:,|$)/.exec(text) ?? []
  if (nonce === undefined || salt === undefined) throw new Error("the first message of the broker is invalid")
  if (!nonce.startsWith(ownNonce) || nonce === ownNonce) throw new Error("the broker has sent a wrong nonce")
  const iterations = Number(count)
  if (iterations < iterationsMin || iterations > demandedIterationsMax)
    throw new Error(`the broker wants ${iterations} iterations, not ${iterationsMin} to ${demandedIterationsMax}`)
  return { nonce, salt, iterations }
}

function checkServerFinal(text: string, signature: Buffer): undefined {
  const [, kind, value = ""] = /^([ev])=([^,]*)/.exec(text) ?? []
  if (kind === "e") throw new Error(`the broker reports ${value}`)
  if (!isSameKey(Buffer.from(value, "base64"), signature))
    throw new Error("the signature of the broker is wrong, so the broker does not know the password")
}
