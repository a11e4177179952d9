/** Finds settings in a node's file that have no effect, because the cluster has another value. */
import { ignoresStoredValue } from "./config-entry.js"
import { type BrokerLayers, brokerConfigFamily } from "./config-layers.js"
import { configEntry } from "./config-tables.js"

export interface OverruledSetting {
  readonly name: string
  readonly fileValue: string
  /**
   * The effective setting. It has another name if that has priority, as log.retention.ms before log.retention.hours.
   */
  readonly by: { readonly name: string; readonly value: string; readonly isForAll: boolean }
}

export function overruledSettings(layers: BrokerLayers): OverruledSetting[] {
  const found: OverruledSetting[] = []
  for (const [name, fileValue] of layers.static) {
    const entry = configEntry("broker", name)
    if (entry !== undefined && (entry.type === "password" || ignoresStoredValue(entry))) continue
    const family = brokerConfigFamily(name)
    for (const member of family.slice(0, family.indexOf(name) + 1)) {
      const own = layers.dynamicBroker.get(member)
      const value = own ?? layers.dynamicDefaultBroker.get(member)
      if (value === undefined) continue
      if (member !== name || value !== fileValue)
        found.push({ name, fileValue, by: { name: member, value, isForAll: own === undefined } })
      break
    }
  }
  return found
}

/** One sentence with the command that changes the effective value. */
export function overruledText({ name, fileValue, by }: OverruledSetting, nodeId: number): string {
  const [whose, resource] = by.isForAll ? ["the cluster", "broker"] : [`broker ${nodeId}`, `broker/${nodeId}`]
  const remedy = by.name === name ? `set ${resource} ${name}=${fileValue}` : `unset ${resource} ${by.name}`
  return `${name}=${fileValue} in the settings of node ${nodeId} has no effect, because ${whose} has ${by.name}=${by.value}; to change that: ottla config ${remedy}`
}
