/** Converts between milliseconds since 1970 and texts. */
import { dateTimeMs } from "../../base/times.js"
import { memoized } from "./patterns.js"

const iso =
  /^(\d{4})(?:-(\d\d)(?:-(\d\d)(?:[T ](?:(\d\d)(?::(\d\d)(?::(\d\d)(?:\.(\d{1,9}))?)?)?)?)?)?)?(Z|[+-]\d\d:?\d\d)?$/

/** ISO 8601, of which the end may be missing. The default zone is UTC. */
export function parseTime(text: string): number | undefined {
  const match = iso.exec(text)
  if (match === null) return undefined
  const [, year, month = "01", day = "01", hour = "00", minute = "00", second = "00", part = "0", zone = "Z"] = match
  return dateTimeMs(`${year}-${month}-${day}T${hour}:${minute}:${second}.${part}${zone}`, "utc")
}

const zoneFormat = memoized((timeZone) => new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" }))

function offsetMs(ms: number, zone: string): number {
  const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d\d):(\d\d)/.exec(zoneFormat(zone).format(ms)) ?? []
  return (sign === "-" ? -60_000 : 60_000) * (Number(hours) * 60 + Number(minutes))
}

/** Where `toISOString` has each part. */
const parts = new Map<string, readonly [number, number]>([
  ["yyyy", [0, 4]],
  ["yy", [2, 4]],
  ["MM", [5, 7]],
  ["dd", [8, 10]],
  ["HH", [11, 13]],
  ["mm", [14, 16]],
  ["ss", [17, 19]],
  ["SSS", [20, 23]],
])

const year10000 = 253_402_300_800_000

/** Null: the time is not in the years 1 to 9999. Throws for an unknown zone or part of the pattern. */
export function timeText(ms: number, pattern: string, zone?: string): string | null {
  if (!(ms > -62_135_510_400_000 && ms < year10000 - 86_400_000)) return null
  const text = new Date(ms + (zone === undefined ? 0 : offsetMs(ms, zone))).toISOString()
  return pattern.replace(/'([^']*)'|([a-zA-Z])\2*/g, (word, quoted: string | undefined) => {
    if (quoted !== undefined) return quoted || "'"
    const part = parts.get(word)
    if (part === undefined)
      throw new Error(`${word} is not supported in a pattern. Use ${[...parts.keys()].join(", ")}`)
    return text.slice(...part)
  })
}
