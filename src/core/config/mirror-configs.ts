/**
 * Lists and checks the settings of a mirror: those of a Kafka client for its source, and `mirror.*`.
 *
 * Lists of patterns have the type `string`, because a pattern can contain a comma.
 */
import { type ConfigEntry, define, required } from "./config-entry.js"
import { type ConfigValue, parseConfig } from "./parse.js"

const all = (type: "string" | "password", names: readonly string[]): ConfigEntry[] =>
  names.map((name) => define(name, type, null))

const positive = { valid: "[1,...]" }

export const mirrorConfigs: readonly ConfigEntry[] = [
  define("bootstrap.servers", "list", required, { emptyAllowed: false }),
  define("request.timeout.ms", "int", "30000", positive),
  define("security.protocol", "string", "PLAINTEXT", { valid: "[PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL]" }),
  define("ssl.endpoint.identification.algorithm", "string", "https"),
  define("sasl.mechanism", "string", null, { valid: "[PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER]" }),
  ...all("string", [
    "sasl.username",
    "sasl.login.callback.handler.class",
    "sasl.login.read.timeout.ms",
    "sasl.oauthbearer.token.endpoint.url",
    "sasl.oauthbearer.client.credentials.client.id",
    "sasl.oauthbearer.client.id",
    "sasl.oauthbearer.extensions",
    "sasl.oauthbearer.header.urlencode",
    "sasl.oauthbearer.scope",
    "ssl.cipher.suites",
    "ssl.enabled.protocols",
    "ssl.protocol",
    "ssl.keystore.location",
    "ssl.keystore.type",
    "ssl.truststore.location",
    "ssl.truststore.type",
  ]),
  ...all("password", [
    "sasl.jaas.config",
    "sasl.password",
    "sasl.oauthbearer.client.credentials.client.secret",
    "sasl.oauthbearer.client.secret",
    "ssl.key.password",
    "ssl.keystore.certificate.chain",
    "ssl.keystore.key",
    "ssl.keystore.password",
    "ssl.truststore.certificates",
    "ssl.truststore.password",
  ]),

  // What is copied besides records.
  define("mirror.topics.include", "string", ""),
  define("mirror.topics.exclude", "string", ""),
  define("mirror.topic.properties.exclude", "string", ""),
  define("mirror.groups.include", "string", ".*"),
  define("mirror.groups.exclude", "string", "console-consumer-.*,__.*"),
  define("mirror.acl.include", "string", "*"),
  define("mirror.replication.factor", "short", "-1", { valid: "[1,...,32767] or -1" }),
  define("mirror.metadata.refresh.interval.ms", "int", "30000", positive),
  define("mirror.groups.refresh.interval.ms", "int", "30000", positive),

  // How records are copied.
  define("mirror.replication.throttled.rate", "long", "9223372036854775807", positive),
  define("mirror.fetch.min.bytes", "int", "1", positive),
  define("mirror.fetch.max.bytes", "int", "5242880", positive),
  define("mirror.fetch.response.max.bytes", "int", "20971520", { valid: "[1,...,268435456]" }),
  define("mirror.fetch.wait.max.ms", "int", "500", { valid: "[1,...,30000]" }),
  define("mirror.failed.retry.initial.backoff.ms", "int", "100", positive),
  define("mirror.failed.retry.max.backoff.ms", "int", "300000", positive),
  define("mirror.failed.retry.max.attempts", "int", "20", { valid: "[0,...]" }),
  // A compacted partition is copied again if its lag exceeds both this and `delete.retention.ms`.
  define("mirror.compaction.lag.min.ms", "long", "600000", { valid: "[0,...]" }),
]

const byName = new Map(mirrorConfigs.map((entry) => [entry.name, entry]))

export type MirrorSettings = ReadonlyMap<string, string>

/** The value of a secret never leaves the brokers. A setting of a later version may be one. */
export const isMirrorSecret = (name: string): boolean => (byName.get(name)?.type ?? "password") === "password"

const credentials = /^(sasl\..*(jaas\.config|password|secret)|ssl\.(key\.password|keystore\.(key|password)))$/
/** The other settings of the connection decide who gets the credentials. */
const connection = /^(bootstrap\.servers$|security\.protocol$|ssl\.|sasl\.(mechanism|.*\.url|.*\.class)$)/

/** The `ssl.*` options of a login decide which identity provider is trusted. */
const hasProviderTls = (name: string, value: string | null | undefined): boolean =>
  name === "sasl.jaas.config" && (value ?? "").includes("ssl.")

/** Why these changes would let stored credentials go to a server that their owner has not chosen. */
export function redirectionProblem(
  before: MirrorSettings,
  changes: ReadonlyMap<string, string | null>,
): string | undefined {
  const choosesServer = (name: string, value: string | null): boolean =>
    credentials.test(name)
      ? hasProviderTls(name, value) || hasProviderTls(name, before.get(name))
      : connection.test(name)
  const [moved] =
    [...changes].find(([name, value]) => choosesServer(name, value) && value !== (before.get(name) ?? null)) ?? []
  const kept = [...before.keys()].filter((name) => credentials.test(name) && !changes.has(name))
  if (moved === undefined || kept.length === 0) return undefined
  return `When ${moved} changes, ${kept.join(" and ")} must be given again or removed, for example with --source-config.`
}

/** The given value or the default, in the type of the setting. Null: there is none. */
export function mirrorSetting(settings: MirrorSettings, name: string): ConfigValue {
  const entry = byName.get(name)!
  const parsed = parseConfig(entry, settings.get(name) ?? entry.default ?? null)
  return parsed.ok ? parsed.value : null
}

export const mirrorNumber = (settings: MirrorSettings, name: string): number => Number(mirrorSetting(settings, name))

export const mirrorText = (settings: MirrorSettings, name: string): string =>
  String(mirrorSetting(settings, name) ?? "")

/** The addresses in `bootstrap.servers`. Entries that are not addresses are left out. */
export function sourceAddresses(settings: MirrorSettings): { host: string; port: number }[] {
  return servers(settings).flatMap((text) => {
    const match = /^(?:\w+:\/\/)?(?:\[([^\]]+)\]|([^:;[\]/\s]+)):(\d{1,5})$/.exec(text)
    const port = Number(match?.[3])
    return match !== null && port >= 1 && port <= 65535 ? [{ host: match[1] ?? match[2]!, port }] : []
  })
}

const servers = (settings: MirrorSettings) => (mirrorSetting(settings, "bootstrap.servers") ?? []) as readonly string[]

/** Why a mirror cannot have these settings. The text contains no secret. Undefined: they are valid. */
export function mirrorSettingsProblem(settings: MirrorSettings): string | undefined {
  for (const [name, value] of settings) {
    const entry = byName.get(name)
    if (entry === undefined) return `Unknown mirror config name: ${name}`
    const parsed = parseConfig(entry, value)
    if (!parsed.ok) return parsed.message
  }
  if (!settings.has("bootstrap.servers")) return "A mirror needs bootstrap.servers: the address of its source."
  if (sourceAddresses(settings).length < servers(settings).length)
    return "bootstrap.servers must be a list of addresses in the form host:port."
  if (mirrorText(settings, "security.protocol").startsWith("SASL") && !settings.has("sasl.mechanism"))
    return "A security.protocol with SASL needs sasl.mechanism."
  // The broker would send the content of any of its files to the source.
  if (/^file:/i.test(mirrorText(settings, "sasl.oauthbearer.token.endpoint.url")))
    return "sasl.oauthbearer.token.endpoint.url of a mirror cannot be a file. Use the URL of the identity provider."
  return undefined
}
