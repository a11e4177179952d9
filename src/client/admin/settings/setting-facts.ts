/**
 * Describes the settings of a topic or a broker as they apply: value, source, default, and the effect of a change.
 *
 * DescribeConfigs alone misleads. It has stored values that Ottla never uses, and names of one setting in other units.
 */
import { type ChangeEffect, changeEffectOf } from "../../../core/config/change-effects.js"
import { ignoresStoredValue } from "../../../core/config/config-entry.js"
import { brokerConfigFamily } from "../../../core/config/config-layers.js"
import { configEntry } from "../../../core/config/config-tables.js"
import { describeCluster } from "../../../core/protocol/messages/describe-cluster.js"
import type { Admin } from "../admin.js"
import type { ConfigEntry, ConfigResource, ConfigSource, DescribeConfigsOptions } from "../configs.js"
import { allows, answerMsMax, askAny, inquirerOf, withoutResult } from "../diagnosis/inquirer.js"

export interface SourcedValue {
  readonly value: string | null
  readonly source: ConfigSource
}

/** `value` and `source` are those that apply. */
export interface SettingFacts extends ConfigEntry {
  /** What each source has, in order of precedence and in the unit of this setting. */
  readonly layers: readonly SourcedValue[]
  /** The cluster stores this value, and the broker does not use it. */
  readonly ignored: SourcedValue | undefined
  /** Undefined: a change takes effect at once, as far as it is known. */
  readonly effect: ChangeEffect | undefined
}

const unitsMs: Readonly<Record<string, bigint>> = { ms: 1n, minutes: 60_000n, hours: 3_600_000n }
const unitMsOf = (name: string): bigint => unitsMs[name.slice(name.lastIndexOf(".") + 1)] ?? 1n

/** A negative time means no limit, which is -1 in every unit. */
function inUnitOf(name: string, from: string, value: string | null): string | null {
  if (value === null || unitMsOf(from) === unitMsOf(name)) return value
  return BigInt(value) < 0n ? "-1" : String((BigInt(value) * unitMsOf(from)) / unitMsOf(name))
}

/** The names that have the value of a broker setting if this one has none. */
function laterNames(name: string): readonly string[] {
  const family = brokerConfigFamily(name)
  return family.slice(family.indexOf(name) + 1)
}

const brokerNameOf = (type: ConfigResource["type"], name: string): string | undefined =>
  type === "broker" ? name : type === "topic" ? configEntry("topic", name)?.serverDefault : undefined

const isStored = ({ source }: SourcedValue): boolean => source.startsWith("dynamic-")

function layersOf(type: ConfigResource["type"], entry: ConfigEntry, ofBroker: readonly ConfigEntry[]): SourcedValue[] {
  const { name, synonyms } = entry
  const brokerName = brokerNameOf(type, name) ?? name
  const family = brokerConfigFamily(brokerName)
  const inOtherUnits = laterNames(brokerName).flatMap((other) => {
    const known = ofBroker.find((each) => each.name === other)?.synonyms ?? synonyms
    return known.filter((each) => each.name === other)
  })
  return [...synonyms.filter((each) => each.name === brokerName || !family.includes(each.name)), ...inOtherUnits].map(
    (each) => ({ value: family.length > 1 ? inUnitOf(name, each.name, each.value) : each.value, source: each.source }),
  )
}

function factsOf(resource: ConfigResource, entry: ConfigEntry, ofBroker: readonly ConfigEntry[], isOttla: boolean) {
  const { type, name } = resource
  const setting = isOttla && type !== "broker-logger" ? configEntry(type, entry.name) : undefined
  const layers = layersOf(type, entry, ofBroker)
  const ignores = name !== "" && setting !== undefined && ignoresStoredValue(setting) && isStored(entry)
  const ignored = ignores ? { value: entry.value, source: entry.source } : undefined
  const own = { value: null, source: "default" } as const
  // A topic has the value of a setting in another unit, but not its source.
  const inherited = type === "topic" && entry.isDefault ? layers.find(({ value }) => value === entry.value) : undefined
  const { value, source } = ignores ? (layers.find((each) => !isStored(each)) ?? own) : (inherited ?? entry)
  return { ...entry, value, source, isDefault: source === "default", layers, ignored, effect: changeEffectOf(setting) }
}

/** The value that applies without that of `source`. Null: there is none, or it is not known. */
export const valueWithout = ({ layers }: SettingFacts, source: ConfigSource): string | null =>
  layers.find((each) => each.source !== source)?.value ?? null

/** Some settings of any broker. None if the user may not read them, so that no refusal is in the audit log. */
async function ofAnyBroker(admin: Admin, keys: readonly string[], options: DescribeConfigsOptions) {
  if (keys.length === 0) return []
  const request = { includeClusterAuthorizedOperations: true, includeFencedBrokers: false }
  const cluster = await askAny(inquirerOf(admin), describeCluster, request).catch(withoutResult)
  const id = cluster?.brokers[0]?.brokerId
  if (id === undefined || !allows(cluster!.clusterAuthorizedOperations, "describeConfigs")) return []
  const resource = { type: "broker", name: String(id), keys } as const
  const [described] = await admin.describeConfigs([resource], { ...options, timeout: answerMsMax })
  return described!.error === undefined ? described!.configs : []
}

/** Without `keys`: all settings. Errors: ClientError. */
export async function describeSettings(
  admin: Admin,
  { type, name }: ConfigResource,
  keys?: readonly string[],
  more: DescribeConfigsOptions = {},
): Promise<SettingFacts[]> {
  const options = { ...more, includeSynonyms: true }
  const asked = type === "broker" ? keys?.flatMap((key) => [key, ...laterNames(key)]) : keys
  const [described] = await admin.describeConfigs([{ type, name, keys: asked }], options)
  if (described!.error !== undefined) throw described!.error
  const entries = described!.configs.filter((each) => keys?.includes(each.name) ?? true)
  const others = entries.flatMap((each) => laterNames(brokerNameOf(type, each.name) ?? ""))
  const ofBroker = type === "broker" ? described!.configs : await ofAnyBroker(admin, others, options)
  const { isOttla = false } = (await admin.capabilities().catch(withoutResult)) ?? {}
  return entries.map((entry) => factsOf({ type, name }, entry, ofBroker, isOttla))
}
