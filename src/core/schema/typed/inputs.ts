/** Finds the typed value that the input of a program or of JSON means. Undefined: it means none, or more than one. */
import { JsonNumber } from "../json-value.js"
import { Decimal } from "./decimal.js"
import { CalendarDate, dayNanos, TimeOfDay, Timestamp } from "./times.js"

export function decimalFrom(value: unknown): Decimal | undefined {
  if (value instanceof Decimal) return value
  if (value instanceof JsonNumber) return Decimal.parse(value.text)
  // A larger number may already be rounded.
  const isSafe = typeof value === "number" && Math.abs(value) <= Number.MAX_SAFE_INTEGER
  return isSafe || typeof value === "string" || typeof value === "bigint" ? Decimal.parse(String(value)) : undefined
}

/** Unlike `instanceof`, it also finds a Date of another realm, as in Jest. */
const isDate = (value: unknown): value is Date => Object.prototype.toString.call(value) === "[object Date]"

/** A zone is neither assumed nor dropped. */
export function timestampFrom(value: unknown, isLocal: boolean): Timestamp | undefined {
  if (isDate(value)) return isLocal || Number.isNaN(value.getTime()) ? undefined : Timestamp.fromMs(value.getTime())
  const found = typeof value === "string" ? Timestamp.parse(value) : value
  return found instanceof Timestamp && found.isLocal === isLocal ? found : undefined
}

/** The day of a `Date` depends on the zone, so it is refused. */
export function dateFrom(value: unknown): CalendarDate | undefined {
  const found = typeof value === "string" ? CalendarDate.parse(value) : value
  return found instanceof CalendarDate ? found : undefined
}

export function timeFrom(value: unknown): TimeOfDay | undefined {
  const found = typeof value === "string" ? TimeOfDay.parse(value) : value
  return found instanceof TimeOfDay && found.nanos >= 0n && found.nanos < dayNanos ? found : undefined
}

/** A float is the nearest one to its number, but a finite number must not become infinite. */
export const isFloat = (value: unknown): value is number =>
  typeof value === "number" && (Number.isFinite(Math.fround(value)) || !Number.isFinite(value))

/** UTF-8 has no bytes for half of a surrogate pair. */
export const isUnicode = (value: unknown): value is string => typeof value === "string" && value.isWellFormed()
