/** Converts the options `ssl` and `sasl` of kafkajs to `tls` and `sasl` of Ottla's client. */
import { tlsOptionNames } from "../options/option-names.js"
import type { TlsOptions } from "../options/security-options.js"
import type { SaslOptions } from "../../core/security/sasl/logins.js"
import { customLogin, type Mechanism } from "./custom-mechanism.js"
import { KafkaJSNotImplemented, KafkaJSSASLAuthenticationError } from "./errors.js"
import type { Logger } from "./logger.js"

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

/** Errors: KafkaJSNotImplemented. */
export function tlsOf(ssl: SslOptions | boolean | null | undefined): TlsOptions | boolean {
  if (!ssl || typeof ssl !== "object") return Boolean(ssl)
  const options: Record<string, unknown> = {}
  let ownPassphrase: unknown
  for (const [name, value] of Object.entries(ssl)) {
    if (value === undefined || value === null || value === "") continue
    if (refusedTlsOptions.includes(name)) throw new KafkaJSNotImplemented(`ssl.${name}: it is not supported`)
    if (!Object.hasOwn(tlsOptionNames, name)) continue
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
export function saslOf(given: SASLOptions | Mechanism | null | undefined, logger: Logger): SaslOptions | undefined {
  if (!given) return undefined
  if ("authenticationProvider" in given && typeof given.authenticationProvider === "function")
    return customLogin(given, logger)
  const sasl = { ...given, mechanism: String(given.mechanism).toLowerCase() } as SASLOptions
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
    default:
      need(sasl, "username", "password")
      return { ...sasl, authorizationId: sasl.authorizationIdentity ?? undefined }
  }
}
