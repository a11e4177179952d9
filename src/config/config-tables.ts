/**
 * The tables of settings, one for each scope (broker, topic, group, client metrics), and the search for a name in one
 * of them.
 */
import { brokerConfigs } from "./broker-configs.js"
import { clientMetricsConfigs } from "./client-metrics-configs.js"
import type { ConfigEntry } from "./config-entry.js"
import { groupConfigs } from "./group-configs.js"
import { topicConfigs } from "./topic-configs.js"

export type ConfigScope = "broker" | "topic" | "group" | "client-metrics"

export const configTables: Readonly<Record<ConfigScope, readonly ConfigEntry[]>> = {
  broker: brokerConfigs,
  topic: topicConfigs,
  group: groupConfigs,
  "client-metrics": clientMetricsConfigs,
}

const byName = (entries: readonly ConfigEntry[]): ReadonlyMap<string, ConfigEntry> =>
  new Map(entries.map((entry) => [entry.name, entry]))

const tablesByName: Readonly<Record<ConfigScope, ReadonlyMap<string, ConfigEntry>>> = {
  broker: byName(brokerConfigs),
  topic: byName(topicConfigs),
  group: byName(groupConfigs),
  "client-metrics": byName(clientMetricsConfigs),
}

export const listenerPrefix = "listener.name."

/** The broker setting in `listener.name.LISTENER.SETTING` or `listener.name.LISTENER.MECHANISM.SETTING`. */
export function withoutListener(name: string): string | undefined {
  if (!name.startsWith(listenerPrefix)) return undefined
  for (let dot = name.indexOf(".", listenerPrefix.length); dot >= 0; dot = name.indexOf(".", dot + 1))
    if (tablesByName.broker.has(name.slice(dot + 1))) return name.slice(dot + 1)
  return undefined
}

/** Of the settings of a listener, only its keys and certificates can change while the node runs. */
export const isKeySetting = (name: string): boolean => /^ssl\.(key|keystore|truststore)\./.test(name)

export function configEntry(scope: ConfigScope, name: string): ConfigEntry | undefined {
  const entry = tablesByName[scope].get(name)
  const general = entry === undefined && scope === "broker" ? withoutListener(name) : undefined
  if (general === undefined) return entry
  return { ...tablesByName.broker.get(general)!, name, updateMode: isKeySetting(general) ? "per-broker" : "read-only" }
}
