/** Reads the values that a user types for settings, and says what a stricter cleanup deletes. */
import { plural } from "../../../core/base/format.js"
import { durationMs, plainSettingValue } from "../../../core/base/units.js"

const unitsMs = { day: 86_400_000, hour: 3_600_000, minute: 60_000, second: 1000, millisecond: 1 } as const
/** Kafka's defaults for "never" are the largest 64-bit number. */
export const endless = 9e18

/** The milliseconds in one unit of a setting. Undefined: it is not a duration. */
export function unitMsOf(name: string): number | undefined {
  if (/\.ms(?:\.max)?$/.test(name)) return 1
  return Object.entries(unitsMs).find(([unit]) => name.endsWith(`.${unit}s`))?.[1]
}

/** Exact, such as "1 day 12 hours". `typedValue` reads it. */
export function durationWords(ms: number): string {
  const parts = Object.entries(unitsMs).flatMap(([unit, size], at, all) => {
    const count = Math.floor((ms % (all[at - 1]?.[1] ?? Infinity)) / size)
    return count === 0 ? [] : plural(count, unit).replaceAll(",", "")
  })
  return parts.join(" ") || "0 seconds"
}

/** Numbers may contain spaces. Undefined: the unit is wrong, or a duration has none. */
export function typedValue(name: string, text: string): string | undefined {
  const [unitMs, compact] = [unitMsOf(name), text.replaceAll(" ", "")]
  if (unitMs === undefined) return plainSettingValue(name, name.endsWith(".bytes") ? compact : text)
  // These numbers mean the same in every unit.
  if (/^-?\d+$/.test(compact)) return Number(compact) <= 0 || Number(compact) >= endless ? compact : undefined
  const years = /^(\d+(?:\.\d+)?)(?:y|years?)$/i.exec(compact)?.[1]
  const ms = years === undefined ? durationMs(compact) : Number(years) * 365 * unitsMs.day
  const count = Number(ms?.toFixed(3)) / unitMs
  return Number.isSafeInteger(count) ? String(count) : undefined
}

/** What a stricter value of a setting for the cleanup deletes. */
export function lossOf(name: string, after: string | null): string {
  if (name.endsWith(".bytes")) return "The oldest records above the new size are deleted."
  if (!name.endsWith("cleanup.policy")) return "Records older than the new limit are deleted."
  return [
    after?.includes("compact") !== false &&
      "Compaction keeps only the newest record of each key, and refuses records without a key.",
    after?.includes("delete") !== false && "Records beyond the retention are deleted, also the newest record of a key.",
  ]
    .filter(Boolean)
    .join(" ")
}
