/**
 * Finds the known setting whose name is closest to a misspelt one, or the kind of resource that has the setting.
 *
 * Used only after the cluster has refused the name, because the cluster may be newer and know more settings.
 */
import { closestName } from "../../../core/base/closest-name.js"
import type { ConfigResource } from "../../../client/index.js"
import { configEntry, configTables } from "../../../core/config/config-tables.js"

const owners = ["topic", "group", "broker"] as const

/** A clause for the end of a sentence, or an empty text. */
export function meantSetting(type: ConfigResource["type"], name: string): string {
  if (type === "broker-logger") return ""
  const names = configTables[type].map((entry) => entry.name)
  if (names.includes(name)) return ""
  const near = closestName(name, names)
  const owner = owners.find((each) => configEntry(each, name) !== undefined)
  if (owner === undefined || owner === type) return near === undefined ? "" : `; did you mean ${near}?`
  // Many settings of topics have a default of brokers with the prefix `log.`.
  const twin = names.find((each) => each === `log.${name}` || `log.${each}` === name)
  const kind = type === "client-metrics" ? "client" : type
  return ` for ${kind}s; it is a setting of ${owner}s${twin === undefined ? "" : `; did you mean ${twin}?`}`
}
