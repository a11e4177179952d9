/**
 * The entries that DescribeConfigs returns: settings with values, sources and synonyms.
 *
 * Source: Kafka's ConfigHelper in 4.3.1.
 */
import { keepsJobsSetting } from "../protocol/not-before.js"
import type { ConfigType, Setting } from "./config-entry.js"
import {
  type BrokerLayers,
  brokerConfigSynonyms,
  brokerConfigText,
  type ConfigSource,
  type ConfigSynonym,
  type ConfigValues,
  configSources,
  topicConfigText,
} from "./config-layers.js"
import { configEntry, configTables, withoutListener } from "./config-tables.js"

/** Codes of DescribeConfigs. */
export const configTypeCodes: Readonly<Record<ConfigType, number>> = {
  boolean: 1,
  string: 2,
  int: 3,
  short: 4,
  long: 5,
  double: 6,
  list: 7,
  class: 8,
  password: 9,
}

export interface DescribedConfig {
  readonly name: string
  /** Null: no value, or a password. */
  readonly value: string | null
  readonly readOnly: boolean
  readonly isSensitive: boolean
  readonly source: ConfigSource
  readonly type: number
  /** One sentence about the setting. */
  readonly documentation: string
  /** In order of priority. */
  readonly synonyms: readonly { readonly name: string; readonly value: string | null; readonly source: ConfigSource }[]
}

function described(
  entry: Setting,
  value: string | null,
  synonyms: readonly ConfigSynonym[],
  readOnly: boolean,
): DescribedConfig {
  const isSensitive = entry.type === "password"
  return {
    name: entry.name,
    value: isSensitive ? null : value,
    readOnly,
    isSensitive,
    source: synonyms[0]?.source ?? configSources.default,
    type: configTypeCodes[entry.type],
    documentation: entry.text,
    synonyms: isSensitive ? synonyms.map((synonym) => ({ ...synonym, value: null })) : synonyms,
  }
}

const isHidden = (entry: Setting): boolean => entry.internal === true || entry.dynamicOnly === true

/** The settings of a topic. `names` selects some of them; null selects all. */
export function describeTopic(
  layers: BrokerLayers,
  overrides: ConfigValues,
  names: readonly string[] | null = null,
): DescribedConfig[] {
  return configTables.topic
    .filter(
      (entry) => (names === null || names.includes(entry.name)) && (!isHidden(entry) || overrides.has(entry.name)),
    )
    .map((entry) => {
      const synonyms = entry.serverDefault === undefined ? [] : brokerConfigSynonyms(layers, entry.serverDefault)
      const own = overrides.get(entry.name)
      if (own !== undefined) synonyms.unshift({ name: entry.name, value: own, source: configSources.topic })
      return described(entry, topicConfigText(layers, overrides, entry.name), synonyms, false)
    })
}

/** Shown for a topic while it is mirrored (KIP-1279). It is not stored as a setting and cannot be changed. */
export const describeMirrorName = (mirror: string): DescribedConfig => ({
  name: "mirror.name",
  value: mirror,
  readOnly: true,
  isSensitive: false,
  source: configSources.topic,
  type: configTypeCodes.string,
  documentation: "The mirror that copies this topic from another cluster.",
  synonyms: [{ name: "mirror.name", value: mirror, source: configSources.topic }],
})

/** Shown for a topic with queues. As a default, so that tools do not copy it to other topics. */
export const keepsJobs: DescribedConfig = {
  name: keepsJobsSetting,
  value: "true",
  readOnly: true,
  isSensitive: false,
  source: configSources.default,
  type: configTypeCodes.boolean,
  documentation: "Retention and compaction wait for the unfinished jobs of queues.",
  synonyms: [],
}

/** Shown for a queue that an exact mirror has copied. As a default, so that tools do not copy it to other groups. */
export const describeCopiedTopics = (name: string, topics: string): DescribedConfig => ({
  ...keepsJobs,
  name,
  value: topics,
  type: configTypeCodes.list,
  documentation: "The topics that this queue reads in the source of a mirror. Their copies keep its unfinished jobs.",
})

/** All settings of one broker. */
export function describeBroker(layers: BrokerLayers, names: readonly string[] | null = null): DescribedConfig[] {
  const isSet = (name: string) =>
    layers.dynamicBroker.has(name) || layers.dynamicDefaultBroker.has(name) || layers.static.has(name)
  const ofListeners = [...new Set([...layers.static.keys(), ...layers.dynamicBroker.keys()])]
    .filter((name) => withoutListener(name) !== undefined)
    .map((name) => configEntry("broker", name)!)
  return [...configTables.broker, ...ofListeners]
    .filter((entry) => (names === null || names.includes(entry.name)) && (!isHidden(entry) || isSet(entry.name)))
    .map((entry) =>
      described(
        entry,
        brokerConfigText(layers, entry.name),
        brokerConfigSynonyms(layers, entry.name),
        entry.updateMode === "read-only",
      ),
    )
}

/** Replaces the default of a setting by a value that depends on the cluster. */
export const withDefault = (entries: readonly DescribedConfig[], name: string, value: string): DescribedConfig[] =>
  entries.map((each) =>
    each.name === name && each.source === configSources.default
      ? { ...each, value, synonyms: [{ name, value, source: each.source }] }
      : each,
  )

/** `names` have a default of Ottla, which ranks as a line of the file, but is none. */
export const withOwnDefaults = (entries: readonly DescribedConfig[], names: ReadonlySet<string>): DescribedConfig[] =>
  entries.map((each) => {
    if (!names.has(each.name)) return each
    const synonyms = each.synonyms
      .filter(({ source }) => source !== configSources.default)
      .map((one) => (one.source === configSources.staticBroker ? { ...one, source: configSources.default } : one))
    return { ...each, source: synonyms[0]?.source ?? configSources.default, synonyms }
  })

/** The cluster-wide values that are set, which Kafka returns for BROKER with an empty name. */
export function describeClusterDefault(
  layers: BrokerLayers,
  names: readonly string[] | null = null,
): DescribedConfig[] {
  const found: DescribedConfig[] = []
  for (const [name, value] of layers.dynamicDefaultBroker) {
    const entry = configEntry("broker", name)
    if (entry === undefined || (names !== null && !names.includes(name))) continue
    const synonyms = [{ name, value, source: configSources.dynamicDefaultBroker }]
    found.push(described(entry, value, synonyms, entry.updateMode === "read-only"))
  }
  return found
}

/** The settings of a group, whether or not it exists. */
export function describeGroup(
  layers: BrokerLayers,
  overrides: ConfigValues,
  names: readonly string[] | null = null,
): DescribedConfig[] {
  return configTables.group
    .filter(
      (entry) => (names === null || names.includes(entry.name)) && (!isHidden(entry) || overrides.has(entry.name)),
    )
    .map((entry) => {
      const synonyms =
        entry.serverDefault === undefined
          ? [{ name: entry.name, value: entry.default ?? "", source: configSources.default }]
          : brokerConfigSynonyms(layers, entry.serverDefault)
      const own = overrides.get(entry.name)
      if (own !== undefined) synonyms.unshift({ name: entry.name, value: own, source: configSources.group })
      const fallback = entry.serverDefault === undefined ? entry.default : brokerConfigText(layers, entry.serverDefault)
      return described(entry, own ?? fallback ?? null, synonyms, false)
    })
}

/** The settings of a client metrics subscription, whether or not it exists. */
export function describeClientMetrics(
  overrides: ConfigValues,
  names: readonly string[] | null = null,
): DescribedConfig[] {
  return configTables["client-metrics"]
    .filter((entry) => names === null || names.includes(entry.name))
    .map((entry) => {
      const own = overrides.get(entry.name)
      const synonyms = own === undefined ? [] : [{ name: entry.name, value: own, source: configSources.clientMetrics }]
      return described(entry, own ?? entry.default ?? null, synonyms, false)
    })
}

/** The only logger of a node. */
export const rootLogger = "root"

/** As in Kafka, the entry has no type. */
export const describeLogger = (level: string): DescribedConfig => ({
  name: rootLogger,
  value: level,
  readOnly: false,
  isSensitive: false,
  source: configSources.brokerLogger,
  type: 0,
  documentation: "The lowest level that the node logs, until it restarts.",
  synonyms: [],
})
