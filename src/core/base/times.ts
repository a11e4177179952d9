/** Reads the times that users type or paste. The results are milliseconds since 1970, or undefined for other texts. */
import { durationMs } from "./units.js"

/** The zone of a text that names none. */
export type Zone = "utc" | "local"

const dateTime =
  /^(\d{4})-(\d\d?)-(\d\d?)[T ]*(?:(\d\d?):(\d\d?)(?::(\d\d?)(?:[.,](\d+))?)?)?\s*(?:(Z)|([+-]\d\d):?(\d\d)?)?$/i

/** Reads "2026-01-31T10:00:00.000+01:00", of which the time and the zone may be missing. */
export function dateTimeMs(text: string, zone: Zone): number | undefined {
  const match = dateTime.exec(text.trim())
  if (match === null) return undefined
  const part = (index: number): string => (match[index] ?? "").padStart(2, "0")
  const day = `${part(1)}-${part(2)}-${part(3)}`
  // `Date.parse` reads 31 November as 1 December.
  if (!new Date(Date.parse(day) || 0).toISOString().startsWith(day)) return undefined
  const isLocal = zone === "local" && match[8] === undefined && match[9] === undefined
  const offset = isLocal ? "" : `${match[9] ?? "+00"}:${part(10)}`
  const ms = Date.parse(`${day}T${part(4)}:${part(5)}:${part(6)}.${`${match[7] ?? ""}000`.slice(0, 3)}${offset}`)
  return Number.isNaN(ms) ? undefined : ms
}

/** Reads a date with a time, a time of today, or a duration before now: "1h", "-1h", "1 hour ago". */
export function timeMs(text: string, nowMs: number, zone: Zone): number | undefined {
  const agoMs = durationMs(text.trim().replace(/^-|ago$/, ""))
  if (agoMs !== undefined) return Math.max(0, Math.round(nowMs - agoMs))
  if (!/^[T\s]*\d\d?:/.test(text)) return dateTimeMs(text, zone)
  const offsetMs = zone === "local" ? new Date(nowMs).getTimezoneOffset() * 60_000 : 0
  return dateTimeMs(`${new Date(nowMs - offsetMs).toISOString().slice(0, 10)} ${text.trim()}`, zone)
}
