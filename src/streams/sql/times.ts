/** Converts between times, their numbers and their texts. */
import { dateTimeMs } from "../../core/base/times.js"
import { Decimal } from "../../core/schema/typed/decimal.js"
import { CalendarDate, dayNanos, type TimeDigits, TimeOfDay, Timestamp } from "../../core/schema/typed/times.js"
import { integerOf, isFiniteNumber, numberOf } from "./numbers.js"
import { dateOfMessage, timeOfMessage } from "./protobuf-times.js"
import { isFields, type Time, type Value } from "./values.js"

const iso =
  /^(\d{4})(?:-(\d\d)(?:-(\d\d)(?:[T ](?:(\d\d)(?::(\d\d)(?::(\d\d)(?:\.(\d{1,9}))?)?)?)?)?)?)?(Z|[+-]\d\d:?\d\d)?$/

/** ISO 8601, of which the end may be missing. The default zone is UTC. */
function parseTime(text: string): number | undefined {
  const match = iso.exec(text)
  if (match === null) return undefined
  const [, year, month = "01", day = "01", hour = "00", minute = "00", second = "00", part = "0", zone = "Z"] = match
  return dateTimeMs(`${year}-${month}-${day}T${hour}:${minute}:${second}.${part}${zone}`, "utc")
}

/** Rounds down to `digits` digits after the second. */
export const cutNanos = (nanos: bigint, digits: TimeDigits): bigint =>
  new Decimal(nanos, 9).round(digits, "floor").round(9).unscaled

/** Days, or milliseconds, microseconds or nanoseconds, as Avro stores the time. */
export const unitsOf = (time: Time): number | bigint =>
  time instanceof CalendarDate ? time.days : integerOf(new Decimal(time.nanos, 9).round(time.digits, "floor").unscaled)

function nanosOfMs(value: Value): bigint | undefined {
  const ms = numberOf(value)
  return ms !== undefined && isFiniteNumber(ms) ? Decimal.from(ms).round(6, "down").unscaled : undefined
}

/** A number is milliseconds. */
export function timestampOf(value: Value): Timestamp | undefined {
  if (value instanceof Timestamp) return value
  if (Number.isSafeInteger(value)) return Timestamp.fromMs(value as number)
  if (value instanceof CalendarDate) return new Timestamp(BigInt(value.days) * dayNanos)
  const parsed =
    typeof value === "string" ? (Timestamp.parse(value) ?? CalendarDate.parse(value) ?? parseTime(value)) : undefined
  if (parsed !== undefined) return timestampOf(parsed)
  const nanos = nanosOfMs(value)
  return nanos === undefined ? undefined : new Timestamp(nanos)
}

/** A number is days. */
export function dateOf(value: Value): CalendarDate | undefined {
  if (value instanceof CalendarDate) return value
  if (isFields(value)) return dateOfMessage(value)
  if (typeof value === "number") return (value | 0) === value ? new CalendarDate(value) : undefined
  if (typeof value === "string" && !iso.test(value)) return CalendarDate.parse(value)
  const time = typeof value === "string" || value instanceof Timestamp ? timestampOf(value) : undefined
  return time && new CalendarDate(Math.floor(time.ms / 86_400_000))
}

/** A number is milliseconds. */
export function timeOfDayOf(value: Value): TimeOfDay | undefined {
  if (value instanceof TimeOfDay) return value
  if (isFields(value)) return timeOfMessage(value)
  if (value instanceof Timestamp) return new TimeOfDay(((value.nanos % dayNanos) + dayNanos) % dayNanos)
  if (typeof value === "string") return TimeOfDay.parse(value)
  const nanos = nanosOfMs(value)
  return nanos === undefined || nanos < 0n || nanos > dayNanos ? undefined : new TimeOfDay(nanos)
}
