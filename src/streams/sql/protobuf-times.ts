/** Converts DATE and TIME from and to the messages google.type.Date and google.type.TimeOfDay, which ksqlDB uses. */
import { CalendarDate, TimeOfDay } from "../../core/schema/typed/times.js"
import type { Fields, Value } from "./values.js"

const padded = (value: Value | undefined, length: number): string =>
  typeof value === "number" ? String(value).padStart(length, "0") : "?"

export const dateOfMessage = ({ year, month, day }: Fields): CalendarDate | undefined =>
  CalendarDate.parse(`${padded(year, 4)}-${padded(month, 2)}-${padded(day, 2)}`)

export const timeOfMessage = ({ hours, minutes, seconds, nanos }: Fields): TimeOfDay | undefined =>
  TimeOfDay.parse(`${padded(hours, 2)}:${padded(minutes, 2)}:${padded(seconds, 2)}.${padded(nanos, 9)}`)

/** Other values stay as they are. So does a time that the message cannot hold, which the codec then refuses. */
export function asMessage(value: Value): Value {
  if (value instanceof CalendarDate && /^\d/.test(String(value))) {
    const [year, month, day] = String(value).split("-").map(Number) as [number, number, number]
    return { year, month, day }
  }
  if (!(value instanceof TimeOfDay) || value.nanos < 0n) return value
  const [hours, minutes, seconds] = String(value).split(/[:.]/).map(Number) as [number, number, number]
  return { hours, minutes, seconds, nanos: Number(value.nanos % 1_000_000_000n) }
}
