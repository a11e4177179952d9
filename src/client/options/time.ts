/** Reads the times that a program gives: milliseconds since 1970, a `Date` or a `Temporal.Instant`. */
import { isDate } from "node:util/types"

/** `Temporal.Instant`, for projects whose types lack Temporal. */
interface Instant {
  readonly [Symbol.toStringTag]: "Temporal.Instant"
  readonly epochMilliseconds: number
}

export type Time = number | Date | Instant

export const timeForms = "milliseconds since 1970, a Date or a Temporal.Instant"

/** NaN: it is no time. A part of a millisecond is cut from an instant. */
export function timeMs(time: unknown): number {
  if (typeof time === "number") return time
  if (isDate(time)) return time.getTime()
  const instant = time as Partial<Instant> | null | undefined
  return instant?.[Symbol.toStringTag] === "Temporal.Instant" ? instant.epochMilliseconds! : Number.NaN
}
