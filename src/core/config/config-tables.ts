/**
 * The tables of settings, one for each scope (broker, topic, group, client metrics), and the search for a name in one
 * of them.
 */
import type { Setting } from "./config-entry.js"
import { accessSettings } from "./settings/access.js"
import { clientMetricSettings } from "./settings/client-metrics.js"
import { controllerSettings } from "./settings/controllers.js"
import { groupSettings } from "./settings/groups.js"
import { httpSettings } from "./settings/http.js"
import { loginSettings } from "./settings/logins.js"
import { logSettings } from "./settings/logs.js"
import { networkSettings } from "./settings/network.js"
import { nodeSettings } from "./settings/node.js"
import { perGroupSettings } from "./settings/per-group.js"
import { perTopicSettings } from "./settings/per-topic.js"
import { replicationSettings } from "./settings/replication.js"
import { shareGroupSettings } from "./settings/share-groups.js"
import { tieredStorageSettings } from "./settings/tiered-storage.js"
import { tlsSettings } from "./settings/tls.js"
import { transactionSettings } from "./settings/transactions.js"

const brokerSettings = [
  ...accessSettings,
  ...controllerSettings,
  ...groupSettings,
  ...httpSettings,
  ...loginSettings,
  ...logSettings,
  ...networkSettings,
  ...nodeSettings,
  ...replicationSettings,
  ...shareGroupSettings,
  ...tieredStorageSettings,
  ...tlsSettings,
  ...transactionSettings,
]

type LiveName = Extract<(typeof brokerSettings)[number], { effect: "live" }>["name"]
/** Accepts every name except that of a broker setting that can change while the node runs. */
export type FixedName<Name extends string> = Name extends LiveName ? never : Name

export type ConfigScope = "broker" | "topic" | "group" | "client-metrics"

export const configTables: Readonly<Record<ConfigScope, readonly Setting[]>> = {
  broker: brokerSettings.sort((a, b) => (a.name < b.name ? -1 : 1)),
  topic: perTopicSettings,
  group: perGroupSettings,
  "client-metrics": clientMetricSettings,
}

const byName = (entries: readonly Setting[]): ReadonlyMap<string, Setting> =>
  new Map(entries.map((entry) => [entry.name, entry]))

const tablesByName: Readonly<Record<ConfigScope, ReadonlyMap<string, Setting>>> = {
  broker: byName(brokerSettings),
  topic: byName(perTopicSettings),
  group: byName(perGroupSettings),
  "client-metrics": byName(clientMetricSettings),
}

export const listenerPrefix = "listener.name."

/** The broker setting in `listener.name.LISTENER.SETTING` or `listener.name.LISTENER.MECHANISM.SETTING`. */
export function withoutListener(name: string): string | undefined {
  if (!name.startsWith(listenerPrefix)) return undefined
  for (let dot = name.indexOf(".", listenerPrefix.length); dot >= 0; dot = name.indexOf(".", dot + 1))
    if (tablesByName.broker.has(name.slice(dot + 1))) return name.slice(dot + 1)
  return undefined
}

/** Of the security settings of a listener, only its keys and certificates can change while the node runs. */
export const isKeySetting = (name: string): boolean => /^ssl\.(key|keystore|truststore)\./.test(name)

/** Settings that a listener can have for itself. */
const ofListeners = /^(ssl\.|sasl\.|connections\.max\.reauth\.ms$)/

export function configEntry(scope: ConfigScope, name: string): Setting | undefined {
  const entry = tablesByName[scope].get(name)
  const general = entry === undefined && scope === "broker" ? withoutListener(name) : undefined
  if (general === undefined) return entry
  const shared = tablesByName.broker.get(general)!
  if (general === "max.connections") return { ...shared, name }
  const effect = ofListeners.test(general) ? shared.effect : "none"
  return { ...shared, name, effect, updateMode: isKeySetting(general) ? "per-broker" : "read-only" }
}

/** Whether a node does what this setting in its file asks for. */
export function isSupported(name: string): boolean {
  const entry = configEntry("broker", name)
  return entry !== undefined && !entry.dynamicOnly && (entry.effect !== "none" || entry.isDetected === true)
}
