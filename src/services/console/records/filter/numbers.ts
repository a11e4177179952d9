/** Compares and calculates the numbers and times of expressions exactly. */
import { Decimal } from "../../../../core/schema/typed/decimal.js"
import { type ExactNumber, exactNumber } from "../../../../core/schema/typed/json.js"
import { TimeOfDay, Timestamp } from "../../../../core/schema/typed/times.js"
import { Failure } from "../schemas.js"

/** Longer numbers are not exact. */
const numberLengthMax = 100
const numberText = /^-?\d{1,49}(?:\.\d{1,49})?$/
const timeStart = /^(?:\d{4}-\d\d-\d\d[T ])?\d\d:\d\d/

export const numberOf = (text: string): ExactNumber =>
  text.length > numberLengthMax || /e[+-]?\d{3}/i.test(text) ? Number(text) : exactNumber(text)

export const isNumeric = (value: unknown): value is ExactNumber =>
  typeof value === "number" || typeof value === "bigint" || value instanceof Decimal

export const nearest = (value: ExactNumber): number => (value instanceof Decimal ? value.toNumber() : Number(value))

/** Whether comparing this value takes much longer than comparing a number. */
export const isSlow = (value: unknown): boolean =>
  value instanceof Decimal || (typeof value === "string" && timeStart.test(value))

const timeOf = (text: string): Timestamp | TimeOfDay | undefined =>
  timeStart.test(text) ? (Timestamp.parse(text) ?? TimeOfDay.parse(text)) : undefined

/** The milliseconds of a timestamp with a zone, with their fraction. */
export function millisecondsOf(text: string): ExactNumber | undefined {
  const time = timeOf(text)
  return time instanceof Timestamp && !time.isLocal ? numberOf(String(new Decimal(time.nanos, 6))) : undefined
}

export function numeric(value: unknown): ExactNumber | undefined {
  if (typeof value !== "string") return isNumeric(value) ? value : undefined
  return numberText.test(value) ? numberOf(value) : millisecondsOf(value)
}

const signOf = <T>(a: T, b: T): number => (a < b ? -1 : a > b ? 1 : 0)

export const mixedZones = new Failure('only one of the two times has a zone, such as "+01:00" or "Z"')
const noTime = new Failure('a time is compared with a text that is not written like "2026-01-31 10:00+01:00"')

/** The start of a date is in order with the texts of times. */
const dateStart = /^\d{4}(?:-\d\d){0,2}$|^$/

/** One time has many texts, which differ in their zone and their digits. So its characters give no order. */
function textOrder(a: string, b: string): number | Failure {
  const [x, y] = [timeOf(a), timeOf(b)]
  if (x instanceof Timestamp && y instanceof Timestamp) return x.isLocal === y.isLocal ? x.compare(y) : mixedZones
  if (x instanceof TimeOfDay && y instanceof TimeOfDay) return x.compare(y)
  return (x instanceof Timestamp && !dateStart.test(b)) || (y instanceof Timestamp && !dateStart.test(a))
    ? noTime
    : signOf(a, b)
}

/** Undefined: they have no order. */
export function order(a: unknown, b: unknown): number | Failure | undefined {
  if (typeof a === "string" && typeof b === "string") return textOrder(a, b)
  const [x, y] = [numeric(a), numeric(b)]
  if (x === undefined || y === undefined) return undefined
  if (!(x instanceof Decimal || y instanceof Decimal)) return signOf(x, y)
  return signOf(nearest(x), nearest(y)) || Decimal.from(x).compare(y)
}
