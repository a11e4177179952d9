/** Checks the durations of options, such as "8 days", "1h 30m" or "250 ms". A number means milliseconds. */
import { durationMs as textDurationMs } from "../../core/base/units.js"
import { ConfigError, optionError } from "../errors.js"

export type Duration = number | string

/** 100 years: no retention time is longer, and the sum of two durations is still exact. */
const durationMsMax = 100 * 365 * 86_400_000

/** Returns milliseconds. Errors: ConfigError. */
export function durationMs(duration: Duration): number {
  const ms = typeof duration === "number" ? duration : (textDurationMs(duration.toLowerCase()) ?? Number.NaN)
  if (Number.isFinite(ms) && ms >= 0 && ms <= durationMsMax) return ms
  throw new ConfigError(
    `${JSON.stringify(duration)} is not a duration: write milliseconds as a number, or text such as "8 days", "1h 30m", "250 ms"`,
  )
}

/** Returns whole milliseconds for a text. The caller checks the range of a number. Errors: ConfigError. */
export function optionMs(name: string, value: Duration): number {
  if (typeof value === "number") return value
  try {
    return Math.round(durationMs(String(value)))
  } catch (error) {
    throw optionError(name, (error as Error).message)
  }
}
