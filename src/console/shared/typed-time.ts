/** Reads the times that users type or paste. */
import { durationMs } from "../../base/units.js"

const pattern = /^(\d{4}-\d\d-\d\d)?[T ]*(?:(\d\d?):(\d\d(?::\d\d(?:[.,]\d+)?)?))? *(Z|[+-]\d\d:?\d\d)?$/

/** `1 h 30 minutes` becomes `1h30m`. */
export const withShortUnits = (text: string): string =>
  text.replace(/(day|hour|min(?:ute)?|sec(?:ond)?)s?\b/g, (word) => word[0]!).replaceAll(" ", "")

const dayOf = (ms: number): string =>
  new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 10)

/** `Date.parse` reads 31 November as 1 December. */
const exists = (day: string): boolean => new Date(Date.parse(day) || 0).toISOString().startsWith(day)

/**
 * Reads a date, a time of today, or both, with an optional zone (default: the local one); a duration before now, such
 * as `1h`; or the time since 1970, in seconds if it has ten digits and otherwise in milliseconds.
 */
export function typedTime(text: string, nowMs: number): number | undefined {
  const trimmed = text.trim()
  if (/^\d{1,16}$/.test(trimmed)) return Number(trimmed) * (trimmed.length === 10 ? 1000 : 1)
  const agoMs = durationMs(withShortUnits(trimmed.replace(/ago$/, "")))
  if (agoMs !== undefined) return Math.max(0, Math.round(nowMs - agoMs))
  const [, day, hour, rest = "00", zone = ""] = pattern.exec(trimmed) ?? []
  if (day === undefined ? hour === undefined : !exists(day)) return undefined
  const time = `${(hour ?? "0").padStart(2, "0")}:${rest.replace(",", ".")}`
  const ms = Date.parse(`${day ?? dayOf(nowMs)}T${time}${zone.replace(/(\d\d):?(\d\d)/, "$1:$2")}`)
  return ms >= 0 ? ms : undefined
}
