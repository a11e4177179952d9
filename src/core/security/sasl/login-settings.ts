/**
 * Creates a SASL login from the settings of a Kafka client: `sasl.jaas.config` and `sasl.oauthbearer.*`, or the names
 * of librdkafka (`sasl.username`, `sasl.password`, ...). No class is loaded: the given settings select the source of a
 * token.
 */
import { fileURLToPath } from "node:url"
import type { Env } from "../../env/env.js"
import type { SaslLogin } from "../connection-security.js"
import { SecuritySettingError, type Settings } from "../settings.js"
import { parseJaas } from "./jaas.js"
import { type OauthOptions, type PasswordOptions, saslLogin } from "./logins.js"
import { providerTls } from "./provider-tls.js"

type JaasOptions = ReadonlyMap<string, string>

const passwordMechanisms: readonly PasswordOptions["mechanism"][] = ["plain", "scram-sha-256", "scram-sha-512"]
const unsecuredLifetimeSeconds = 3600

/** Errors: SecuritySettingError. */
export const saslLoginOf = (env: Env, mechanism: string, settings: Settings): SaslLogin =>
  saslLogin(env, saslOptionsOf(env, mechanism, settings))

/** Errors: SecuritySettingError. */
export function saslOptionsOf(env: Env, mechanism: string, settings: Settings): PasswordOptions | OauthOptions {
  const text = settings("sasl.jaas.config")
  const jaas: JaasOptions = text ? parseJaas(text).options : new Map()
  if (mechanism.toLowerCase() === "oauthbearer") return oauthOptions(env, settings, jaas)
  const known = passwordMechanisms.find((name) => name === mechanism.toLowerCase())
  if (known === undefined)
    throw new SecuritySettingError(
      `the SASL mechanism ${mechanism} is not supported; use SCRAM-SHA-256, SCRAM-SHA-512, PLAIN or OAUTHBEARER`,
    )
  const username = jaas.get("username") ?? settings("sasl.username")
  const password = jaas.get("password") ?? settings("sasl.password")
  if (!username || !password)
    throw new SecuritySettingError(`sasl.jaas.config: a login with ${mechanism} needs username="..." password="..."`)
  const isDelegationToken = jaas.get("tokenauth")?.toLowerCase() === "true"
  return { mechanism: known, username, password, isDelegationToken }
}

/** Returns the options whose names have the prefix, without the prefix. */
const withPrefix = (jaas: JaasOptions, prefix: string): [string, string][] =>
  [...jaas].filter(([name]) => name.startsWith(prefix)).map(([name, value]) => [name.slice(prefix.length), value])

function oauthOptions(env: Env, settings: Settings, jaas: JaasOptions): OauthOptions {
  const setting = (name: string) => settings(`sasl.oauthbearer.${name}`) || undefined
  const extensions = Object.fromEntries([
    ...[...(setting("extensions") ?? "").matchAll(/([^,=\s]+)=([^,]*)/g)].map((match) => match.slice(1)),
    ...withPrefix(jaas, "extension_"),
    ...withPrefix(jaas, "unsecuredLoginExtension_"),
  ])
  const common = { mechanism: "oauthbearer", extensions } as const
  const url = setting("token.endpoint.url")
  if (url === undefined) return { ...common, token: unsecuredTokens(env, jaas) }
  if (url.startsWith("file:")) return { ...common, tokenFile: pathOf(url) }
  const id = setting("client.credentials.client.id") ?? setting("client.id") ?? jaas.get("clientId")
  const secret = setting("client.credentials.client.secret") ?? setting("client.secret") ?? jaas.get("clientSecret")
  if (!id || !secret)
    throw new SecuritySettingError(
      "sasl.oauthbearer.token.endpoint.url: it needs sasl.oauthbearer.client.credentials.client.id and .client.secret; assertions are not supported",
    )
  const encode = setting("header.urlencode")?.toLowerCase() === "true" ? encodeURIComponent : String
  return {
    ...common,
    tokenEndpoint: url,
    tls: providerTls(env, url, settings),
    clientId: encode(id),
    clientSecret: encode(secret),
    scope: setting("scope") ?? jaas.get("scope"),
    timeoutMs: Number(settings("sasl.login.read.timeout.ms")) || undefined,
  }
}

function pathOf(url: string): string {
  try {
    return fileURLToPath(url)
  } catch {
    throw new SecuritySettingError("sasl.oauthbearer.token.endpoint.url: write a file as file:///path/to/token")
  }
}

/** Tokens without a signature, which Kafka uses for development (KIP-255). */
function unsecuredTokens({ clock }: Env, jaas: JaasOptions): () => string {
  const claims = Object.fromEntries([
    ...withPrefix(jaas, "unsecuredLoginStringClaim_"),
    ...withPrefix(jaas, "unsecuredLoginNumberClaim_").map(([name, value]) => [name, Number(value)]),
    // The first character is the separator.
    ...withPrefix(jaas, "unsecuredLoginListClaim_").map(([name, list]) => [name, list.split(list.charAt(0)).slice(1)]),
  ])
  if (Object.keys(claims).length === 0)
    throw new SecuritySettingError(
      "sasl.oauthbearer.token.endpoint.url: OAUTHBEARER needs the URL of the identity provider or of a token file",
    )
  const seconds = Number(jaas.get("unsecuredLoginLifetimeSeconds") ?? unsecuredLifetimeSeconds)
  if (!Number.isFinite(seconds))
    throw new SecuritySettingError("sasl.jaas.config: unsecuredLoginLifetimeSeconds is not a number")
  const part = (fields: object) => Buffer.from(JSON.stringify(fields)).toString("base64url")
  return () => {
    const iat = Math.floor(clock.wallMs() / 1000)
    return `${part({ alg: "none" })}.${part({ ...claims, iat, exp: iat + seconds })}.`
  }
}
