/** Converts the options that name the source of a mirror to its settings. */
import type { Env } from "../../env/env.js"
import { bootstrapOf } from "../connection/connection.js"
import { readProfile } from "../connection/profiles.js"
import { protocolOf, securityOptionsOf } from "../connection/security-properties.js"
import { UsageError } from "../errors.js"
import { isKnown, propertiesFile, withProvided } from "../kafka/client-properties.js"
import { parseSetting, settingValue } from "../units.js"

export interface SourceFlags {
  readonly source?: string
  readonly sourceConfig?: string
  readonly sourceProfile?: string
  readonly set?: readonly string[]
}

export const isSecuritySetting = (name: string): boolean => /^(security\.protocol$|(enable\.)?ssl\.|sasl\.)/.test(name)

/** The default profile and `OTTLA_BOOTSTRAP` address the destination, so they are not used. Errors: CommandError. */
export function sourceProperties({ source, sourceConfig, sourceProfile, set = [] }: SourceFlags): Map<string, string> {
  if (sourceConfig !== undefined && sourceProfile !== undefined)
    throw new UsageError("use either --source-config or --source-profile")
  const written = sourceProfile === undefined ? propertiesFile(sourceConfig) : readProfile(sourceProfile)
  const saved = withProvided(written, (name) => isKnown(name) || name.startsWith("mirror."))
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
    put("ssl.truststore.certificates", tls.ca)
    put("ssl.keystore.certificate.chain", tls.cert)
    put("ssl.keystore.key", tls.key)
    if (tls.checkServerIdentity !== undefined) put("ssl.endpoint.identification.algorithm", "")
    for (const name of ["ssl.enabled.protocols", "ssl.cipher.suites"]) put(name, properties.get(name))
  }
  if (sasl !== undefined) {
    put("sasl.mechanism", (properties.get("sasl.mechanism") ?? properties.get("sasl.mechanisms"))?.trim().toUpperCase())
    for (const [name, value] of properties) if (loginSettings.test(name)) put(name, value.trim())
  }
  return settings
}
