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

function fixedOffsetMs(text: string): number | undefined {
  const match = /^(?:Z|UTC|GMT|(?:UTC|GMT)?([+-])([01]?\d)(?::?([0-5]\d)(?::\d\d)?)?)$/i.exec(text)
  if (match === null) return undefined
  const [, sign, hours = 0, minutes = 0] = match
  return (sign === "-" ? -60_000 : 60_000) * (Number(hours) * 60 + Number(minutes))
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
    shortName: (ms) => lastWord(names(locales.find((each) => !/\d/.test(lastWord(names(each), ms))) ?? "en-US"), ms),
  }
})

/** In a text, a short name stands for its region in all seasons, as in Java. */
const regions: readonly (readonly [RegExp, string])[] = [
  [/^P[SD]T$/i, "America/Los_Angeles"],
  [/^M[SD]T$/i, "America/Denver"],
  [/^C[SD]T$/i, "America/Chicago"],
  [/^E[SD]T$/i, "America/New_York"],
  [/^BST$/i, "Europe/London"],
  [/^WES?T$/i, "Europe/Lisbon"],
  [/^CES?T$/i, "Europe/Paris"],
  [/^EES?T$/i, "Europe/Bucharest"],
  [/^AE[SD]T$/i, "Australia/Sydney"],
]

export function zoneInText(name: string): Zone | undefined {
  try {
    return zoneOf(regions.find(([names]) => names.test(name))?.[1] ?? name)
  } catch (error) {
    if (error instanceof RangeError) return undefined
    throw error
  }
}
