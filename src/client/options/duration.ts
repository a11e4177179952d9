/** Reads the durations that a program gives: milliseconds, a text such as "1h 30m", or a `Temporal.Duration`. */
import { inspect } from "node:util"
import { durationMs as textDurationMs } from "../../core/base/units.js"
import { ConfigError, optionError } from "../errors.js"

/** `Temporal.Duration`, for projects whose types lack Temporal. */
interface TemporalDuration {
  readonly [Symbol.toStringTag]: "Temporal.Duration"
}

type DurationParts = TemporalDuration &
  Record<"years" | "months" | "weeks", number> & { total(unit: "milliseconds"): number }

export type Duration = number | string | TemporalDuration

/** 100 years: no retention time is longer, and the sum of two durations is still exact. */
const durationMsMax = 100 * 365 * 86_400_000

/** NaN: it is no duration. Temporal gives weeks, months and years no fixed length. */
function msOf(duration: Duration): number {
  if (typeof duration === "number") return duration
  if (typeof duration === "string") return textDurationMs(duration.toLowerCase()) ?? Number.NaN
  if (duration?.[Symbol.toStringTag] !== "Temporal.Duration") return Number.NaN
  const parts = duration as DurationParts
  return parts.years || parts.months || parts.weeks ? Number.NaN : parts.total("milliseconds")
}

/** Returns milliseconds. Errors: ConfigError. */
export function durationMs(duration: Duration): number {
  const ms = msOf(duration)
  if (Number.isFinite(ms) && ms >= 0 && ms <= durationMsMax) return ms
  const given = typeof duration === "number" ? inspect(duration) : JSON.stringify(String(duration))
  throw new ConfigError(
    `${given} is not a duration: write milliseconds as a number, text such as "8 days", "1h 30m", "250 ms", or a Temporal.Duration without weeks, months and years`,
  )
}

/** Returns whole milliseconds, unless it is a number, whose range the caller checks. Errors: ConfigError. */
export function optionMs(name: string, value: Duration): number {
  if (typeof value === "number") return value
  try {
    return Math.round(durationMs(value))
  } catch (error) {
    throw optionError(name, (error as Error).message)
  }
}
