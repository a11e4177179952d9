/** Writes the values of settings with units. */
import { bytesText, durationText } from "../../kit/format.js"

/** Kafka's defaults for "never" are the largest 64-bit number. */
const endless = 9e18

/** Such as "7 d" or "no limit". Undefined: the value needs no explanation. */
export function readable(name: string, value: string | null): string | undefined {
  if (value === null || !/^-?\d+$/.test(value)) return undefined
  const number = Number(value)
  if (number >= endless || (number === -1 && name.includes("retention."))) return "no limit"
  if (number < 1000) return undefined
  return name.endsWith(".ms") ? durationText(number) : name.endsWith(".bytes") ? bytesText(number) : undefined
}

export function valueText(name: string, value: string | null): string {
  const short = readable(name, value)
  return short === undefined ? (value === "" ? "(empty)" : (value ?? "–")) : `${short} (${value})`
}

export const unitHint = (name: string): string | undefined =>
  name.endsWith(".ms")
    ? "Milliseconds, or with a unit: 30s, 5m, 12h, 7d."
    : name.endsWith(".bytes")
      ? "Bytes, or with a unit: 500MB, 1GiB."
      : undefined
