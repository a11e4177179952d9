/** Compares and calculates the numbers and times of expressions exactly. */
import { Decimal } from "../../../../core/schema/typed/decimal.js"
import { type ExactNumber, exactNumber } from "../../../../core/schema/typed/json.js"
import { TimeOfDay, Timestamp } from "../../../../core/schema/typed/times.js"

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

/** One time has many texts, which differ in their zone and their digits. */
function textOrder(a: string, b: string): number {
  const y = timeOf(b)
  const x = y && timeOf(a)
  if (x instanceof Timestamp && y instanceof Timestamp && x.isLocal === y.isLocal) return x.compare(y)
  return x instanceof TimeOfDay && y instanceof TimeOfDay ? x.compare(y) : signOf(a, b)
}

/** Undefined: they have no order. */
export function order(a: unknown, b: unknown): number | undefined {
  if (typeof a === "string" && typeof b === "string") return textOrder(a, b)
  const [x, y] = [numeric(a), numeric(b)]
  if (x === undefined || y === undefined) return undefined
  if (!(x instanceof Decimal || y instanceof Decimal)) return signOf(x, y)
  return signOf(nearest(x), nearest(y)) || Decimal.from(x).compare(y)
}
