/** Converts the options `ssl` and `sasl` of kafkajs to the steps that secure a connection of Ottla's client. */
import { checkTls, connectionSecurity, renewedEncryption, type TlsOptions } from "../options/security-options.js"
import type { Env } from "../../core/env/env.js"
import type { ConnectionSecurity } from "../../core/security/connection-security.js"
import { renewedLogin, type SaslOptions } from "../../core/security/sasl/logins.js"
import { customLogin, type Mechanism } from "./custom-mechanism.js"
import { KafkaJSNotImplemented, KafkaJSSASLAuthenticationError } from "./errors.js"
import type { Logger } from "./logger.js"
import { optionNames } from "../options/option-names.js"

export interface OauthbearerProviderResponse {
  value: string
  extensions?: Record<string, string>
}

type WithPassword<Name> = { mechanism: Name; username: string; password: string; authorizationIdentity?: string }

export type SASLOptions =
  | WithPassword<"plain">
  | WithPassword<"scram-sha-256">
  | WithPassword<"scram-sha-512">
  | {
      mechanism: "aws"
      authorizationIdentity: string
      accessKeyId: string
      secretAccessKey: string
      sessionToken?: string
    }
  | { mechanism: "oauthbearer"; oauthBearerProvider: () => Promise<OauthbearerProviderResponse> }

export type SASLMechanism = SASLOptions["mechanism"]

/** The options of Node's `tls.connect`. */
export type SslOptions = TlsOptions | object

/** They decide whom the client trusts, so they must not be ignored. */
const refusedTlsOptions = ["crl", "secureContext", "pskCallback"]

/** They are read by name, because the getters of a class are no own properties. */
const saslNames = [
  ...["username", "password", "isDelegationToken", "authorizationIdentity"],
  ...["accessKeyId", "secretAccessKey", "sessionToken", "oauthBearerProvider"],
]

/**
 * Reads the fields of `ssl` for each connection and those of `sasl` for each login, as kafkajs does. Errors:
 * KafkaJSNotImplemented; KafkaJSSASLAuthenticationError; ConfigError.
 */
export function securityOf(
  env: Env,
  ssl: SslOptions | boolean | null | undefined,
  sasl: SASLOptions | Mechanism | null | undefined,
  logger: Logger,
): ConnectionSecurity {
  const mechanism = String(sasl?.mechanism).toLowerCase()
  const { encrypt, login } = connectionSecurity(env, { tls: tlsOf(ssl), sasl: saslOf(sasl, mechanism, logger) })
  const readTls = (): TlsOptions => {
    const options = tlsOf(ssl) as TlsOptions
    checkTls(options)
    return options
  }
  return {
    encrypt: encrypt && typeof ssl === "object" ? renewedEncryption(env, readTls) : encrypt,
    login: login && renewedLogin(env, login.mechanism, () => saslOf(sasl, mechanism, logger)!),
  }
}

/** Errors: KafkaJSNotImplemented. */
function tlsOf(ssl: SslOptions | boolean | null | undefined): TlsOptions | boolean {
  if (!ssl || typeof ssl !== "object") return Boolean(ssl)
  const options: Record<string, unknown> = {}
  let ownPassphrase: unknown
  for (const [name, value] of Object.entries(ssl)) {
    if (value === undefined || value === null || value === "") continue
    if (refusedTlsOptions.includes(name)) throw new KafkaJSNotImplemented(`ssl.${name}: it is not supported`)
    if (!Object.hasOwn(optionNames.tls, name)) continue
    if (name === "ca" || !Array.isArray(value)) options[name] = value
    else if (value.length > 1) throw new KafkaJSNotImplemented(`ssl.${name}: only one client certificate is supported`)
    else {
      options[name] = value[0]?.pem ?? value[0]?.buf ?? value[0]
      ownPassphrase ??= value[0]?.passphrase
    }
  }
  return { ...options, passphrase: ownPassphrase ?? options.passphrase } as TlsOptions
}

/** Errors: KafkaJSSASLAuthenticationError. */
function saslOf(
  given: SASLOptions | Mechanism | null | undefined,
  mechanism: string,
  logger: Logger,
): SaslOptions | undefined {
  if (!given) return undefined
  if ("authenticationProvider" in given && typeof given.authenticationProvider === "function")
    return customLogin(given, logger)
  const fields = Object.fromEntries(saslNames.map((name) => [name, Reflect.get(given, name)]))
  const sasl = { ...fields, mechanism } as SASLOptions
  const need = <T>(options: T, ...names: (keyof T & string)[]): void => {
    const missing = names.find((name) => !options[name])
    if (missing) throw new KafkaJSSASLAuthenticationError(`SASL ${sasl.mechanism.toUpperCase()}: Missing ${missing}`)
  }
  switch (sasl.mechanism) {
    case "oauthbearer":
      need(sasl, "oauthBearerProvider")
      return { mechanism: "oauthbearer", token: sasl.oauthBearerProvider }
    case "aws": {
      need(sasl, "authorizationIdentity", "accessKeyId", "secretAccessKey")
      const text = [sasl.authorizationIdentity, sasl.accessKeyId, sasl.secretAccessKey, sasl.sessionToken].join("\0")
      return { mechanism: "AWS", begin: () => ({ next: (challenge) => (challenge ? undefined : Buffer.from(text)) }) }
    }
    default: {
      need(sasl, "username", "password")
      const { username, password, authorizationIdentity } = sasl
      return { mechanism: sasl.mechanism, username, password, authorizationId: authorizationIdentity ?? undefined }
    }
  }
}
