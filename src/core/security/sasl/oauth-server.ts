/**
 * Checks logins with SASL/OAUTHBEARER (RFC 7628): the token must be a JWT that an identity provider has signed.
 *
 * Import it only when it is needed, because it loads `jose`. Source: Kafka's BrokerJwtValidator; KIP-768.
 */
import { errors, type JWTPayload, jwtVerify, type JWTVerifyOptions } from "jose"
import type { Env } from "../../env/env.js"
import { SecuritySettingError, type Settings } from "../settings.js"
import { providerTls } from "./provider-tls.js"
import { noBytes, otherAuthorizationId, type Refused, type SaslServer } from "./sasl-server.js"
import { unescapeName } from "./scram.js"
import { keysSetting, SigningKeys } from "./signing-keys.js"

/** Only signatures with public keys: neither `none` nor a shared secret. */
const algorithms = ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA", "Ed25519"]

const invalid = (reason: string): Refused => ({
  kind: "refused",
  reason: `invalid token: ${reason}`,
  message: '{"status":"invalid_token"}',
  isChallenge: true,
})

/** Errors: SecuritySettingError. */
export async function openOauthServer(env: Env, settings: Settings): Promise<{ server: SaslServer; close(): void }> {
  const url = settings(keysSetting)
  if (!url)
    throw new SecuritySettingError(
      `${keysSetting}: OAUTHBEARER needs the keys of the identity provider, because tokens without a signature are not accepted`,
    )
  const keys = await SigningKeys.open(
    env,
    url,
    Number(settings("sasl.oauthbearer.jwks.endpoint.refresh.ms") ?? 3_600_000),
    providerTls(env, url, settings),
  )
  const audience = settings("sasl.oauthbearer.expected.audience")
  const issuer = settings("sasl.oauthbearer.expected.issuer")
  const userClaim = settings("sasl.oauthbearer.sub.claim.name") ?? "sub"
  const skewSeconds = Number(settings("sasl.oauthbearer.clock.skew.seconds") ?? 30)
  const rules: JWTVerifyOptions = {
    algorithms,
    requiredClaims: ["exp", "iat"],
    clockTolerance: skewSeconds,
    ...(audience && { audience: audience.split(",") }),
    ...(issuer && { issuer }),
  }
  const server: SaslServer = async (message) => {
    const [header = "", ...pairs] = message.toString().split("\x01")
    const start = /^[ny],(?:a=([^,]+))?,$/.exec(header)
    const token = pairs.map((pair) => /^auth=bearer +(\S+)$/i.exec(pair)?.[1]).find(Boolean)
    if (start === null || token === undefined)
      return { kind: "refused", reason: "the OAUTHBEARER message is malformed" }
    let claims: JWTPayload
    try {
      claims = await verify(token, keys, { ...rules, currentDate: new Date(env.clock.wallMs()) })
    } catch (error) {
      return invalid(error instanceof errors.JWTExpired ? "it has expired" : (error as Error).message)
    }
    if (!audience && claims.aud !== undefined)
      return invalid("it has an audience, but sasl.oauthbearer.expected.audience is not set")
    const claimed = claims[userClaim]
    const user = typeof claimed === "string" ? claimed.trim() : ""
    if (user === "") return invalid(`the claim ${userClaim} has no name`)
    if (start[1] !== undefined && unescapeName(start[1]) !== user) return otherAuthorizationId(user)
    return { kind: "accepted", user, bytes: noBytes, expiresMs: claims.exp! * 1000 }
  }
  return { server, close: () => keys.close() }
}

async function verify(token: string, keys: SigningKeys, rules: JWTVerifyOptions): Promise<JWTPayload> {
  try {
    return (await jwtVerify(token, keys.find, rules)).payload
  } catch (error) {
    if (!(error instanceof errors.JWKSMultipleMatchingKeys)) throw error
    // The token has no key id.
    for await (const key of error) {
      try {
        return (await jwtVerify(token, key, rules)).payload
      } catch (refusal) {
        if (!(refusal instanceof errors.JWSSignatureVerificationFailed)) throw refusal
      }
    }
    throw new errors.JWSSignatureVerificationFailed()
  }
}
