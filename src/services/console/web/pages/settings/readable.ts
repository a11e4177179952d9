/** Writes the values of settings with units. */
import { bytesText, durationText } from "../../kit/format.js"
import { durationWords, endless, unitMsOf } from "../../../shared/setting-values.js"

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

/** Undefined: the setting is not a duration, or the value has a special meaning. */
export function inWords(name: string, value: string | null): string | undefined {
  const ms = Number(value) * (unitMsOf(name) ?? Number.NaN)
  return /^\d+$/.test(value ?? "") && Number.isSafeInteger(ms) ? durationWords(ms) : undefined
}

/** What a typed value means, for the user to check before the change. */
export const meaningOf = (name: string, value: string): string | undefined =>
  inWords(name, value) ?? readable(name, value)

export function unitHint(name: string): string | undefined {
  const unitMs = unitMsOf(name)
  if (unitMs === undefined) return name.endsWith(".bytes") ? "Bytes, or with a unit: 500MB, 1GiB." : undefined
  const steps = unitMs > 1 ? ` It is a multiple of ${durationWords(unitMs)}.` : ""
  return `A duration needs a unit: 500ms, 30s, 5min, 12h, 7d, 2w, 1y.${steps}`
}
