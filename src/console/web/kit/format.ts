/** Formats numbers, sizes, durations and times for the reader. An unknown value is a dash. */
import { orDash } from "../../shared/format.js"

export { bytesText, countText, durationText, plural, rateText } from "../../shared/format.js"

const offsetMs = (date: Date): number => -date.getTimezoneOffset() * 60_000

/** In the reader's time zone, as `2026-01-31 10:00:00.000`. A number that is not a possible time stays a number. */
export const timeText = orDash((ms) => {
  const local = new Date(ms + offsetMs(new Date(ms)))
  return Number.isNaN(local.getTime()) ? String(ms) : local.toISOString().replace("T", " ").slice(0, -1)
})

/** Reads milliseconds since 1970, or a date with an optional time and zone. Default zone: the reader's. */
export function parseTime(text: string): number | undefined {
  const trimmed = text.trim()
  if (/^\d{1,16}$/.test(trimmed)) return Number(trimmed)
  const [, day, time = "00:00", zone = ""] =
    /^(\d{4}-\d\d-\d\d)(?:[T ]+(\d\d:\d\d(?::\d\d(?:\.\d+)?)?))? *(Z|[+-]\d\d:\d\d)?$/.exec(trimmed) ?? []
  const ms = Date.parse(`${day}T${time}${zone}`)
  return day === undefined || Number.isNaN(ms) || ms < 0 ? undefined : ms
}

export const timeZone: string = new Intl.DateTimeFormat().resolvedOptions().timeZone
