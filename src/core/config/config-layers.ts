/**
 * Finds the effective value of a broker or topic setting, and all sources of a broker setting.
 *
 * Priority: topic, broker, cluster, settings file and command line, default. Some settings have several names with
 * different units. Values were validated before. `describe.ts` finds the values of groups. Source: Kafka's
 * DynamicBrokerConfig, ConfigHelper.
 */
import { configEntry } from "./config-tables.js"

/** Codes of DescribeConfigs. */
export const configSources = {
  topic: 1,
  dynamicBroker: 2,
  dynamicDefaultBroker: 3,
  staticBroker: 4,
  default: 5,
  brokerLogger: 6,
  clientMetrics: 7,
  group: 8,
} as const
export type ConfigSource = (typeof configSources)[keyof typeof configSources]

/** Explicitly set values by name. */
export type ConfigValues = ReadonlyMap<string, string>

export interface BrokerLayers {
  readonly dynamicBroker: ConfigValues
  readonly dynamicDefaultBroker: ConfigValues
  /** The settings file and the command line. */
  readonly static: ConfigValues
}

export interface ConfigSynonym {
  readonly name: string
  readonly value: string
  readonly source: ConfigSource
}

/** Names of the same setting, in order of priority. */
const families: readonly (readonly string[])[] = [
  ["log.retention.ms", "log.retention.minutes", "log.retention.hours"],
  ["log.roll.ms", "log.roll.hours"],
  ["log.roll.jitter.ms", "log.roll.jitter.hours"],
  ["log.flush.interval.ms", "log.flush.scheduler.interval.ms"],
]

export const brokerConfigFamily = (name: string): readonly string[] =>
  families.find((family) => family.includes(name)) ?? [name]

/** Whether `values` has the same setting under a name with priority, so that `name` has no effect. */
export function isOutranked(values: ConfigValues, name: string): boolean {
  const family = name === "log.dir" ? ["log.dirs", name] : brokerConfigFamily(name)
  return family.slice(0, family.indexOf(name)).some((member) => values.has(member))
}

/** The value of a broker setting under this name only. Null: not set, and no default. */
export const brokerConfigText = (layers: BrokerLayers, name: string): string | null =>
  layers.dynamicBroker.get(name) ??
  layers.dynamicDefaultBroker.get(name) ??
  layers.static.get(name) ??
  configEntry("broker", name)?.default ??
  null

/**
 * All sources of a broker setting, in order of priority.
 *
 * Sources before the first value of `name` itself are omitted, as in Kafka: if only log.retention.hours has a value,
 * log.retention.ms has no synonyms.
 */
export function brokerConfigSynonyms(layers: BrokerLayers, name: string): ConfigSynonym[] {
  const family = brokerConfigFamily(name)
  const found: ConfigSynonym[] = []
  const add = (source: ConfigSource, find: (name: string) => string | null | undefined) => {
    for (const member of family) {
      const value = find(member)
      if (value !== undefined && value !== null) found.push({ name: member, value, source })
    }
  }
  add(configSources.dynamicBroker, (member) => layers.dynamicBroker.get(member))
  add(configSources.dynamicDefaultBroker, (member) => layers.dynamicDefaultBroker.get(member))
  add(configSources.staticBroker, (member) => layers.static.get(member))
  add(configSources.default, (member) => configEntry("broker", member)?.default)
  const own = found.findIndex((synonym) => synonym.name === name)
  return own < 0 ? [] : found.slice(own)
}

/**
 * The effective value for a topic: its own value, the broker's value in the topic's unit, or the default. Null: no
 * value.
 */
export function topicConfigText(layers: BrokerLayers, overrides: ConfigValues, name: string): string | null {
  const own = overrides.get(name)
  if (own !== undefined) return own
  const entry = configEntry("topic", name)
  if (entry === undefined) return null
  const names = entry.synonyms ?? (entry.serverDefault === undefined ? [] : [entry.serverDefault])
  for (const synonym of names) {
    const [brokerName, factor] = synonym.split(" * ") as [string, string | undefined]
    const text = brokerConfigText(layers, brokerName)
    if (text === null) continue
    if (factor === undefined) return text
    // A negative number of hours means no limit, which is -1 in every unit.
    return BigInt(text) < 0n ? "-1" : (BigInt(text) * BigInt(factor)).toString()
  }
  return entry.default ?? null
}
