/** Converts the security properties of Kafka's Java client, or those of librdkafka, to the options `tls` and `sasl`. */
import type { RegistryOptions } from "../../../client/schema/transport.js"
import type { SecurityOptions, TlsOptions } from "../../../client/options/security-options.js"
import type { Env } from "../../../core/env/env.js"
import { saslLoginOf, saslOptionsOf } from "../../../core/security/sasl/login-settings.js"
import { readTokenFile, TokenEndpoint } from "../../../core/security/sasl/token-sources.js"
import { SecuritySettingError, type Settings } from "../../../core/security/settings.js"
import { UsageError } from "../errors.js"
import { type ClientProperties, readText } from "./client-properties.js"

const protocols = ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"]

/** librdkafka's names by Java's name. `file` is the path of a file that contains the value. */
const otherNames = new Map<string, { readonly text: string; readonly file?: string }>([
  ["sasl.mechanism", { text: "sasl.mechanisms" }],
  ["ssl.truststore.location", { text: "ssl.ca.location" }],
  ["ssl.truststore.certificates", { text: "ssl.ca.pem" }],
  ["ssl.keystore.key", { text: "ssl.key.pem", file: "ssl.key.location" }],
  ["ssl.keystore.certificate.chain", { text: "ssl.certificate.pem", file: "ssl.certificate.location" }],
])

const settingsOf =
  (properties: ClientProperties): Settings =>
  (name) => {
    const { text = name, file } = otherNames.get(name) ?? {}
    const value = (properties.get(name) ?? properties.get(text))?.trim()
    // librdkafka's word for the authorities of the system.
    if (text === "ssl.ca.location" && value === "probe") return undefined
    const path = file && properties.get(file)?.trim()
    if (path?.includes("-----BEGIN")) throw new UsageError(`${file}: this must be a path; use ${text} for PEM text`)
    return value ?? (path ? readText(path) : undefined)
  }

export const protocolOf = (properties: ClientProperties): string =>
  properties.get("security.protocol")?.trim().toUpperCase() ?? "PLAINTEXT"

/** Reads the files that the properties name. Errors: CommandError. */
export async function securityOptionsOf(env: Env, properties: ClientProperties): Promise<SecurityOptions> {
  const settings = settingsOf(properties)
  const protocol = protocolOf(properties)
  if (!protocols.includes(protocol))
    throw new UsageError(`security.protocol ${protocol}: use one of ${protocols.join(", ")}`)
  try {
    const tls = protocol.endsWith("SSL") && (await tlsOptionsOf(env, settings))
    if (!protocol.startsWith("SASL")) return { tls }
    const mechanism = settings("sasl.mechanism")
    if (!mechanism) throw new UsageError(`security.protocol ${protocol} needs sasl.mechanism, such as SCRAM-SHA-512`)
    return { tls, sasl: saslLoginOf(env, mechanism, settings) }
  } catch (error) {
    throw error instanceof SecuritySettingError ? new UsageError(error.message) : error
  }
}

/** The same login, for HTTP. Errors: UsageError. */
export function httpLoginOf(
  env: Env,
  properties: ClientProperties,
): Pick<RegistryOptions, "username" | "password" | "token"> {
  if (!protocolOf(properties).startsWith("SASL")) return {}
  const settings = settingsOf(properties)
  try {
    const login = saslOptionsOf(env, settings("sasl.mechanism") ?? "", settings)
    if ("username" in login) return { username: login.username, password: login.password }
    if ("tokenFile" in login) return { token: () => readTokenFile(env, login.tokenFile) }
    if ("tokenEndpoint" in login) {
      const endpoint = new TokenEndpoint(env, login)
      return { token: () => endpoint.token() }
    }
    const token = async (): Promise<string> => {
      const given = typeof login.token === "function" ? await login.token() : login.token
      return typeof given === "string" ? given : given.value
    }
    return { token }
  } catch (error) {
    throw error instanceof SecuritySettingError ? new UsageError(error.message) : error
  }
}

async function tlsOptionsOf({ disk }: Env, settings: Settings): Promise<TlsOptions> {
  const { readTlsMaterial } = await import("../../../core/security/tls/material.js")
  const algorithm = settings("ssl.endpoint.identification.algorithm")?.toLowerCase()
  return {
    ...(await readTlsMaterial(disk, settings)),
    rejectUnauthorized: settings("enable.ssl.certificate.verification")?.toLowerCase() !== "false",
    checkServerIdentity: algorithm === "" || algorithm === "none" ? () => undefined : undefined,
  }
}
