/** Converts the options that name the source of a mirror to its settings. */
import type { Env, WebTls } from "../../../core/env/env.js"
import { formatJaas, parseJaas } from "../../../core/security/sasl/jaas.js"
import { providerTls } from "../../../core/security/sasl/provider-tls.js"
import { SecuritySettingError } from "../../../core/security/settings.js"
import { bootstrapOf } from "../../command/connection/connection.js"
import { readProfile } from "../../command/connection/profiles.js"
import { protocolOf, securityOptionsOf } from "../../command/connection/security-properties.js"
import { UsageError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { isKnown, propertiesFile, withProvided } from "../../command/connection/client-properties.js"
import { parseSetting, settingValue } from "../units.js"

export interface SourceFlags {
  readonly source?: string
  readonly sourceConfig?: string
  readonly sourceProfile?: string
  readonly set?: readonly string[]
}

export const isSecuritySetting = (name: string): boolean => /^(security\.protocol$|(enable\.)?ssl\.|sasl\.)/.test(name)

/** The default profile and `OTTLA_BOOTSTRAP` address the destination, so they are not used. Errors: CommandError. */
export function sourceProperties(
  io: Io,
  { source, sourceConfig, sourceProfile, set = [] }: SourceFlags,
): Map<string, string> {
  if (sourceConfig !== undefined && sourceProfile !== undefined)
    throw new UsageError("use either --source-config or --source-profile")
  const written = sourceProfile === undefined ? propertiesFile(sourceConfig) : readProfile(io, sourceProfile)
  const saved = withProvided(io, written, (name) => isKnown(name) || name.startsWith("mirror."))
  // A saved file also has settings of producers and consumers.
  const properties = new Map([...saved].filter(([name]) => isSecuritySetting(name) || name.startsWith("mirror.")))
  const bootstrap = source ?? bootstrapOf(saved)
  if (bootstrap !== undefined) properties.set("bootstrap.servers", bootstrap)
  for (const [name, value] of set.map(parseSetting)) properties.set(name, settingValue(name, value))
  return properties
}

const loginSettings = /^sasl\.(jaas\.config|username|password|oauthbearer\.(?!method$|config$).*)$/

/**
 * Returns settings that need no file of this machine: certificates and keys become PEM text, and librdkafka's names
 * become Java's. Errors: CommandError.
 */
export async function portableSettings(
  env: Env,
  properties: ReadonlyMap<string, string>,
): Promise<Record<string, string>> {
  const settings = Object.fromEntries([...properties].filter(([name]) => !isSecuritySetting(name)))
  if (!properties.has("security.protocol")) {
    const name = [...properties.keys()].find(isSecuritySetting)
    if (name !== undefined) throw new UsageError(`${name} needs security.protocol, such as SASL_SSL`)
    return settings
  }
  const { tls, sasl } = await securityOptionsOf(env, properties)
  const put = (name: string, value: unknown): void => {
    if (value !== undefined) settings[name] = [value].flat().join("")
  }
  put("security.protocol", protocolOf(properties))
  if (typeof tls === "object") {
    if (tls.rejectUnauthorized === false)
      throw new UsageError("a mirror verifies the certificates of its source: set ssl.ca.location instead")
    for (const [name, pem] of pemSettings(tls)) put(name, pem)
    if (tls.checkServerIdentity !== undefined) put("ssl.endpoint.identification.algorithm", "")
    for (const name of ["ssl.enabled.protocols", "ssl.cipher.suites"]) put(name, properties.get(name))
  }
  if (sasl !== undefined) {
    put("sasl.mechanism", (properties.get("sasl.mechanism") ?? properties.get("sasl.mechanisms"))?.trim().toUpperCase())
    for (const [name, value] of properties) if (loginSettings.test(name)) put(name, value.trim())
    if (settings["sasl.mechanism"] === "OAUTHBEARER") put("sasl.jaas.config", await portableJaas(env, settings))
  }
  return settings
}

function pemSettings({ ca, cert, key }: Partial<Record<"ca" | "cert" | "key", unknown>>): [string, string][] {
  const all = { "ssl.truststore.certificates": ca, "ssl.keystore.certificate.chain": cert, "ssl.keystore.key": key }
  return Object.entries(all).flatMap(([name, pem]) => (pem === undefined ? [] : [[name, [pem].flat().join("")]]))
}

/** Replaces the stores for the identity provider by their content. Undefined: there are none. */
async function portableJaas(env: Env, settings: Readonly<Record<string, string>>): Promise<string | undefined> {
  const read = providerTls(env, settings["sasl.oauthbearer.token.endpoint.url"] ?? "", (name) => settings[name])
  if (read === undefined) return undefined
  const tls: WebTls = await read().catch((error: unknown) => {
    throw error instanceof SecuritySettingError ? new UsageError(error.message) : error
  })
  const { module, options } = parseJaas(settings["sasl.jaas.config"]!)
  const others = [...options].filter(([name]) => !/^ssl\.(key|keystore|truststore)\./.test(name))
  return formatJaas({ module, options: new Map([...others, ...pemSettings(tls)]) })
}
