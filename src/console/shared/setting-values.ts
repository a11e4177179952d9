/** Reads the values that a user types for settings, and tells which changes delete records. */
import { plainSettingValue } from "../../base/units.js"

/** Numbers may contain spaces. Undefined: the unit is wrong. */
export const typedValue = (name: string, text: string): string | undefined =>
  plainSettingValue(name, /\.(?:ms|bytes)$/.test(name) ? text.replaceAll(" ", "") : text)

const retention = /^(?:log\.)?retention\.(?:ms|minutes|hours|bytes)$/
const limitOf = (value: string | null): number => (value === null || Number(value) < 0 ? Infinity : Number(value))

/** A warning if the change can delete records. Null: the value is not known. */
export function lossOf(name: string, before: string | null, after: string | null): string | undefined {
  if (after === "") return undefined
  if (retention.test(name)) {
    const what = name.endsWith(".bytes") ? "The oldest records above the new size" : "Records older than the new limit"
    if (after === null) return "If the inherited limit is lower, records are deleted. This cannot be undone."
    return limitOf(after) < limitOf(before) ? `${what} are deleted. This cannot be undone.` : undefined
  }
  if (!/^(?:log\.)?cleanup\.policy$/.test(name)) return undefined
  const adds = (policy: string) => (after ?? policy).includes(policy) && !before?.includes(policy)
  const losses = [
    adds("compact") && "Compaction keeps only the newest record of each key, and refuses records without a key.",
    adds("delete") && "Records beyond the retention are deleted, also the newest record of a key.",
  ].filter(Boolean)
  return losses.length > 0 ? `${losses.join(" ")} This cannot be undone.` : undefined
}
