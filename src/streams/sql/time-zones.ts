/** Finds the offsets and the short names of time zones. */
import { memoized } from "./patterns.js"

export interface Zone {
  readonly id: string
  offsetMs(ms: number): number
  /** As in Java, a local time that is repeated or left out has the offset from before the change. */
  instantMs(localMs: number): number
  shortName(ms: number): string
}

const dayMs = 86_400_000
/** Each locale has short names only for the zones near it. */
const locales = ["en-US", "en-GB", "en-AU", "en-IN"]

const shortNames: Readonly<Record<string, readonly [standard: string, summer?: string]>> = {
  "America/Anchorage": ["AKST", "AKDT"],
  "America/Los_Angeles": ["PST", "PDT"],
  "America/Denver": ["MST", "MDT"],
  "America/Chicago": ["CST", "CDT"],
  "America/New_York": ["EST", "EDT"],
  "America/Halifax": ["AST", "ADT"],
  "America/St_Johns": ["NST", "NDT"],
  "Pacific/Honolulu": ["HST"],
  "Europe/Lisbon": ["WET", "WEST"],
  "Europe/Paris": ["CET", "CEST"],
  "Europe/Bucharest": ["EET", "EEST"],
  "Europe/Moscow": ["MSK"],
  "Africa/Maputo": ["CAT"],
  "Africa/Nairobi": ["EAT"],
  "Asia/Kolkata": ["IST"],
  "Asia/Singapore": ["SGT"],
  "Asia/Hong_Kong": ["HKT"],
  "Asia/Seoul": ["KST"],
  "Asia/Tokyo": ["JST"],
  "Australia/Perth": ["AWST"],
  "Australia/Adelaide": ["ACST", "ACDT"],
  "Australia/Sydney": ["AEST", "AEDT"],
  "Pacific/Auckland": ["NZST", "NZDT"],
}
const regions = new Map<string | undefined, string>([
  ...Object.entries(shortNames).flatMap(([region, names]) => names.map((name) => [name, region] as const)),
  ["BST", "Europe/London"],
])

function fixedOffsetMs(text: string): number | undefined {
  const match = /^(?:Z|UTC|GMT|(?:UTC|GMT)?([+-])([01]?\d)(?::?([0-5]\d)(?::?([0-5]\d))?)?)$/i.exec(text)
  if (match === null) return undefined
  const [, sign, hours = 0, minutes = 0, seconds = 0] = match
  return (sign === "-" ? -1000 : 1000) * (Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds))
}

/** Errors: RangeError, for an unknown zone. */
export const zoneOf = memoized((id): Zone => {
  const fixedMs = fixedOffsetMs(id)
  if (fixedMs !== undefined)
    return { id, offsetMs: () => fixedMs, instantMs: (ms) => ms - fixedMs, shortName: () => id }
  const offsets = new Intl.DateTimeFormat("en-US", { timeZone: id, timeZoneName: "longOffset" })
  const names = memoized((locale) => new Intl.DateTimeFormat(locale, { timeZone: id, timeZoneName: "short" }))
  const lastWord = (format: Intl.DateTimeFormat, ms: number): string => format.format(ms).split(" ").at(-1)!
  const offsetMs = (ms: number): number => fixedOffsetMs(lastWord(offsets, ms)) ?? 0
  return {
    id,
    offsetMs,
    instantMs: (localMs) => {
      const near = [offsetMs(localMs - dayMs), offsetMs(localMs + dayMs)]
      return localMs - (near.find((each) => offsetMs(localMs - each) === each) ?? near[0]!)
    },
    shortName: (ms) =>
      shortNames[id]?.length === 1
        ? shortNames[id][0]
        : lastWord(names(locales.find((each) => !/\d/.test(lastWord(names(each), ms))) ?? "en-US"), ms),
  }
})

/** Of a local time that is repeated, the second one is in standard time. */
const withLaterTimes = (zone: Zone): Zone => ({
  ...zone,
  instantMs: (localMs) => {
    const after = zone.offsetMs(localMs + dayMs)
    return zone.offsetMs(localMs - after) === after ? localMs - after : zone.instantMs(localMs)
  },
})

/** In a text, a short name stands for its region in all seasons, as in Java. */
export function zoneInText(name: string): Zone | undefined {
  const upper = name.toUpperCase()
  const region = regions.get(upper)
  // Intl knows further names of three letters, with unusual meanings.
  if (region === undefined && /^(?!UTC|GMT)[A-Z]{3}$/.test(upper)) return undefined
  try {
    const zone = zoneOf(region ?? name)
    return region !== undefined && shortNames[region]?.[0] === upper ? withLaterTimes(zone) : zone
  } catch (error) {
    if (error instanceof RangeError) return undefined
    throw error
  }
}
