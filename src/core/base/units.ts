/** Reads sizes and durations with units. All functions return undefined for a text of another form. */
import { ownValue } from "./own-value.js"

export const sizeUnits: Readonly<Record<string, number>> = {
  "": 1,
  b: 1,
  k: 1 << 10,
  kib: 1 << 10,
  kb: 1000,
  m: 1 << 20,
  mib: 1 << 20,
  mb: 1000 ** 2,
  g: 1 << 30,
  gib: 1 << 30,
  gb: 1000 ** 3,
  t: 2 ** 40,
  tib: 2 ** 40,
  tb: 1000 ** 4,
  pib: 2 ** 50,
  pb: 1000 ** 5,
}

/** Returns the bytes of 1048576, 64KiB, 2GiB, 10MB (decimal). */
export function sizeBytes(text: string): number | undefined {
  const match = /^(\d+(?:\.\d+)?)\s*([a-z]*)$/i.exec(text.trim())
  const unit = ownValue(sizeUnits, match?.[2]?.toLowerCase() ?? "?")
  return match === null || unit === undefined ? undefined : Math.round(Number(match[1]) * unit)
}

const durationUnits: readonly (readonly [RegExp, number])[] = [
  [/^(ms|millis|milliseconds?)$/i, 1],
  [/^(s|secs?|seconds?)$/i, 1000],
  // "1M" can mean a month, and a retention of one minute would delete records.
  [/^m$/, 60_000],
  [/^(mins?|minutes?)$/i, 60_000],
  [/^(h|hours?)$/i, 3_600_000],
  [/^(d|days?)$/i, 86_400_000],
  [/^(w|weeks?)$/i, 604_800_000],
]

const isoPattern =
  /^([+-]?)P(?:([+-]?\d+)D)?(?:T(?=.)(?:([+-]?\d+)H)?(?:([+-]?\d+)M)?(?:([+-]?\d+(?:[.,]\d{0,9})?)S)?)?$/i

/**
 * Returns the milliseconds of a text such as "P1DT2H30M10.5S", in the format of Java's Duration. Undefined if it has
 * another format.
 */
export function isoDurationMs(text: string): number | undefined {
  const match = isoPattern.exec(text.trim())
  if (match === null || match.slice(2).every((part) => part === undefined)) return undefined
  const [days, hours, minutes, seconds] = match.slice(2).map((part) => Number((part ?? "0").replace(",", ".")))
  return (match[1] === "-" ? -1 : 1) * (((days! * 24 + hours!) * 60 + minutes!) * 60 + seconds!) * 1000
}

/** Returns the milliseconds of 500ms, 1h30m, "8 days", "1 hour, 30 min", or PT1H30M as in Kafka's tools. */
export function durationMs(text: string): number | undefined {
  const iso = isoDurationMs(text)
  if (iso !== undefined && iso >= 0) return iso
  const trimmed = text.trim()
  const part = /\s*(\d+(?:\.\d+)?)\s*([a-z]+)\s*,?/iy
  let ms = 0
  do {
    const [, number, name = ""] = part.exec(trimmed) ?? []
    const unit = durationUnits.find(([pattern]) => pattern.test(name))
    if (unit === undefined) return undefined
    ms += Number(number) * unit[1]
  } while (part.lastIndex < trimmed.length)
  return ms
}

/** Converts a value with a unit to Kafka's format if the setting is a size or a duration. Other values stay. */
export function plainSettingValue(name: string, value: string): string | undefined {
  if (name.endsWith(".ms") && /^\s*([\d.]+\s*[a-z]|\+?PT?\d)/i.test(value))
    return durationMs(value)
      ?.toFixed(3)
      .replace(/\.000$/, "")
  if (name.endsWith(".bytes") && /^[\d.]+\s*[a-z]+$/i.test(value)) return sizeBytes(value)?.toString()
  return value
}
