/** Creates a SASL login from the option `sasl` of a client. The login keeps its secrets out of its properties. */
import type { Env } from "../../env/env.js"
import type { SaslLogin } from "../connection-security.js"
import { SecuritySettingError } from "../settings.js"
import { oauthLogin, type SaslExtensions, type TokenProvider } from "./oauth-client.js"
import { scramMechanismOf } from "./scram.js"
import { scramLogin } from "./scram-client.js"
import { type ClientCredentials, readTokenFile, TokenEndpoint } from "./token-sources.js"

export interface PasswordOptions {
  readonly mechanism: "plain" | "scram-sha-256" | "scram-sha-512"
  readonly username: string
  readonly password: string
  /** SCRAM only: `username` is the id of a delegation token, and `password` is its HMAC in base64. */
  readonly isDelegationToken?: boolean | undefined
  /** PLAIN only. Kafka accepts only the user's own name. */
  readonly authorizationId?: string | undefined
}

/** `token` is called, and `tokenFile` is read, for each login. */
export type OauthOptions = { readonly mechanism: "oauthbearer"; readonly extensions?: SaslExtensions | undefined } & (
  | { readonly token: string | TokenProvider }
  | { readonly tokenFile: string }
  | ClientCredentials
)

/** A `SaslLogin` implements any other mechanism. */
export type SaslOptions = PasswordOptions | OauthOptions | SaslLogin

/** Errors: SecuritySettingError. */
export function saslLogin(env: Env, options: SaslOptions): SaslLogin {
  requireTexts(options, "mechanism")
  if ("begin" in options) return { mechanism: options.mechanism, begin: (broker) => options.begin(broker) }
  const mechanism = options.mechanism.toUpperCase()
  if (mechanism === "OAUTHBEARER") return tokenLogin(env, options as OauthOptions)
  const scram = scramMechanismOf(mechanism)
  if (scram === undefined && mechanism !== "PLAIN")
    throw new SecuritySettingError(
      `sasl.mechanism: ${JSON.stringify(options.mechanism)} is not plain, scram-sha-256, scram-sha-512 or oauthbearer`,
    )
  const user = options as PasswordOptions
  requireTexts(user, "username", "password")
  return scram === undefined ? plainLogin(user) : scramLogin(env, scram, user)
}

function requireTexts<T>(options: T, ...names: (keyof T & string)[]): void {
  for (const name of names) {
    const value = options?.[name]
    if (typeof value !== "string" || value === "")
      throw new SecuritySettingError(`sasl.${name}: it is missing or empty`)
    if (value.includes("\0")) throw new SecuritySettingError(`sasl.${name}: it contains a zero byte`)
  }
}

/** RFC 4616. */
function plainLogin({ username, password, authorizationId = "", isDelegationToken }: PasswordOptions): SaslLogin {
  if (isDelegationToken) throw new SecuritySettingError("sasl.mechanism: a delegation token needs SCRAM")
  const next = (challenge: Buffer | undefined) =>
    challenge === undefined ? Buffer.from(`${authorizationId}\0${username}\0${password}`) : undefined
  return { mechanism: "PLAIN", begin: () => ({ next }) }
}

function tokenLogin(env: Env, options: OauthOptions): SaslLogin {
  const { extensions } = options
  if ("tokenEndpoint" in options) {
    requireTexts(options, "tokenEndpoint", "clientId", "clientSecret")
    const endpoint = new TokenEndpoint(env, options)
    return oauthLogin(
      () => endpoint.token(),
      extensions,
      () => endpoint.refused(),
    )
  }
  if ("tokenFile" in options) {
    requireTexts(options, "tokenFile")
    return oauthLogin(() => readTokenFile(env, options.tokenFile), extensions)
  }
  const { token } = options
  if (typeof token === "function") return oauthLogin(token, extensions)
  requireTexts(options, "token")
  return oauthLogin(() => token, extensions)
}
