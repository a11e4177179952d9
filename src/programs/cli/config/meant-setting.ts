/**
 * Finds the known setting whose name is closest to a misspelt one.
 *
 * Used only after the cluster has refused the name, because the cluster may be newer and know more settings.
 */
import { closestName } from "../../../core/base/closest-name.js"
import type { ConfigResource } from "../../../client/index.js"
import { configTables } from "../../../core/config/config-tables.js"

/** A clause for the end of a sentence, or an empty text. */
export function meantSetting(type: ConfigResource["type"], name: string): string {
  const names = (type === "broker-logger" ? [] : configTables[type]).map((entry) => entry.name)
  const near = names.includes(name) ? undefined : closestName(name, names)
  return near === undefined ? "" : `; did you mean ${near}?`
}
