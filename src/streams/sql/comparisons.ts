/** Compares the values of SQL. */
import { CalendarDate, TimeOfDay, Timestamp } from "../../core/schema/typed/times.js"
import { booleanOf, bytesValue } from "./conversions.js"
import { jsonText } from "./json.js"
import { canonicalNumber, compareNumbers, isNumber, numberOf } from "./numbers.js"
import { dateOf, timeOfDayOf, timestampOf } from "./times.js"
import { types } from "./types.js"
import { isFields, isList, isTime, mapScalars, type Scalar, type Value } from "./values.js"

function canonicalScalar(value: Scalar): Value {
  if (value instanceof Timestamp) return new Timestamp(value.nanos)
  if (value instanceof TimeOfDay) return new TimeOfDay(value.nanos)
  return isNumber(value) ? canonicalNumber(value) : value
}

/** 1.50 and 1.5 are the same key. */
export const canonical = (value: Value): Value => mapScalars(value, types.any, canonicalScalar)

function sorted(value: Value): Value {
  if (!isFields(value)) return isList(value) ? value.map(sorted) : canonical(value)
  return Object.fromEntries(
    Object.keys(value)
      .sort()
      .map((name) => [name, sorted(value[name]!)]),
  )
}

/** The same text for equal values. Stored state has hashes of it. */
export const identityOf = (value: Value): string => jsonText(sorted(value))

/** Negative, 0 or positive. NaN: the values differ and have no order. A text is converted to the other's type. */
export function compare(one: NonNullable<Value>, other: NonNullable<Value>): number {
  if (typeof one === typeof other && typeof one !== "object")
    return one < other ? -1 : one > other ? 1 : one === other ? 0 : Number.NaN
  if (isNumber(one) && isNumber(other)) return compareNumbers(one, other)
  const both: Value[] = [one, other]
  const by = <T>(convert: (value: Value) => T | undefined, order: (a: T, b: T) => number): number => {
    const [a, b] = both.map(convert)
    return a === undefined || b === undefined ? Number.NaN : order(a, b)
  }
  if (both.some((each) => isList(each) || isFields(each))) return identityOf(one) === identityOf(other) ? 0 : Number.NaN
  if (both.some((each) => typeof each === "boolean")) return by(booleanOf, compare)
  if (both.some(Buffer.isBuffer)) return by(bytesValue, Buffer.compare)
  if (!both.some(isTime)) return by(numberOf, compareNumbers)
  if (both.some((each) => each instanceof TimeOfDay)) return by(timeOfDayOf, (a, b) => a.compare(b))
  const areDays = both.every((each) => each instanceof CalendarDate || isNumber(each))
  return areDays ? by(dateOf, (a, b) => a.compare(b)) : by(timestampOf, (a, b) => a.compare(b))
}

export const distinct = (values: readonly Value[]): Value[] => [
  ...new Map(values.map((value) => [identityOf(value), value])).values(),
]
