/** Creates a SASL login from the option `sasl` of a client. The login keeps its secrets out of its properties. */
import type { Env } from "../../env/env.js"
import type { SaslExchange, SaslLogin } from "../connection-security.js"
import { hasFunctions, madeOnChange, presentValues, type WithFunctions } from "../renewal.js"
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

const userNames = ["username", "password"] as const

type RenewablePassword = WithFunctions<PasswordOptions, (typeof userNames)[number]>

/** Errors: SecuritySettingError. */
export function saslLogin(env: Env, options: SaslOptions | RenewablePassword): SaslLogin {
  requireTexts(options, "mechanism")
  if ("begin" in options) return { mechanism: options.mechanism, begin: (broker) => options.begin(broker) }
  const mechanism = options.mechanism.toUpperCase()
  if (mechanism === "OAUTHBEARER") return tokenLogin(env, options as OauthOptions)
  const scram = scramMechanismOf(mechanism)
  if (scram === undefined && mechanism !== "PLAIN")
    throw new SecuritySettingError(
      `sasl.mechanism: ${JSON.stringify(options.mechanism)} is not plain, scram-sha-256, scram-sha-512 or oauthbearer`,
    )
  const { username, password, isDelegationToken, authorizationId } = options as RenewablePassword
  const user = {
    mechanism: options.mechanism,
    username,
    password,
    isDelegationToken,
    authorizationId,
  } as PasswordOptions
  requireTexts(user, ...userNames.filter((name) => typeof user[name] !== "function"))
  if (scram === undefined && isDelegationToken)
    throw new SecuritySettingError("sasl.mechanism: a delegation token needs SCRAM")
  if (hasFunctions(user, userNames)) return renewedLogin(env, mechanism, () => presentValues("sasl", user, userNames))
  return scram === undefined ? plainLogin(user) : scramLogin(env, scram, user)
}

/** Calls `read` for each login. While the options stay the same, SCRAM does not salt the password again. */
export function renewedLogin(env: Env, mechanism: string, read: () => SaslOptions | Promise<SaslOptions>): SaslLogin {
  const loginWith = madeOnChange((options: SaslOptions) => {
    try {
      return saslLogin(env, options)
    } catch (error) {
      // A wrong setting is final, but an empty password may come from a file that is being written.
      throw new Error((error as Error).message)
    }
  })
  return {
    mechanism,
    begin(broker) {
      let exchange: SaslExchange | undefined
      return {
        async next(challenge) {
          exchange ??= loginWith(await read()).begin(broker)
          return exchange.next(challenge)
        },
      }
    },
  }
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
function plainLogin({ username, password, authorizationId = "" }: PasswordOptions): SaslLogin {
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
