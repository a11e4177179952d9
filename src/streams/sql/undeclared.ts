/**
 * Decides what the value of an undeclared field is when a query orders it or calculates with it.
 *
 * A text that is a number or a time counts as one. Only values of the same kind have an order. All else would be a
 * guess, and fails the record.
 */
import { Decimal } from "../../core/schema/typed/decimal.js"
import type { ExactNumber } from "../../core/schema/typed/json.js"
import { TimeOfDay, Timestamp } from "../../core/schema/typed/times.js"
import { compare } from "./comparisons.js"
import { jsonText } from "./json.js"
import { compareNumbers, doubleOf, isNumber, numberOf, simplest } from "./numbers.js"
import { timestampOf } from "./times.js"
import type { Type } from "./types.js"
import { isFields, isList, isTime, type Value } from "./values.js"

type Present = NonNullable<Value>
/** Negative, 0 or positive. */
export type Order = (one: Present, other: Present) => number

/** The query does not say what a value means. It is the failure of a record, and never NULL. */
export class NeedsCast extends Error {
  constructor(reason: string) {
    super(`${reason}. Leave it out with WHERE, or use CAST, or TRY_CAST to get NULL`)
  }
}

export const isUndeclared = ({ kind }: Type): boolean => kind === "ANY"

const quotedCharactersMax = 40

export function quoted(value: Value): string {
  const text = jsonText(value)
  return text.length > quotedCharactersMax ? `${text.slice(0, quotedCharactersMax)}...` : text
}

/** Errors: NeedsCast. */
export function refuse(value: Value, wanted: string): never {
  throw new NeedsCast(`${quoted(value)} is not ${wanted}`)
}

function refuseOrder(one: Value, other: Value): never {
  throw new NeedsCast(`there is no order between ${quoted(one)} and ${quoted(other)}`)
}

/** Errors: NeedsCast. */
export const neededNumber = (value: Present): ExactNumber => numberOf(value) ?? refuse(value, "a number")

const startsLikeNumber = /^\s*[-+.\d]/
const startsWithDate = /^\d{4}-\d\d-\d\d/

/** The number or the time that a text is. Other values stay as they are. */
function meaningOf(value: Present): Present {
  if (typeof value !== "string" || !startsLikeNumber.test(value)) return value
  return (startsWithDate.test(value) ? timestampOf(value) : (numberOf(value) ?? TimeOfDay.parse(value))) ?? value
}

/** Undefined: such values have no order. */
function kindOf(meaning: Present): string | undefined {
  if (isNumber(meaning)) return "number"
  if (typeof meaning !== "object") return typeof meaning
  if (isTime(meaning)) return meaning instanceof TimeOfDay ? "time of day" : "instant"
  return Buffer.isBuffer(meaning) ? "bytes" : undefined
}

/** Returns the value, unless it is an array or an object. Errors: NeedsCast. */
export const orderable = (value: Value): Value =>
  isList(value) || isFields(value) ? refuse(value, "a value with an order") : value

/** Of two undeclared values. Errors: NeedsCast. */
export const byMeaning: Order = (one, other) => {
  if (typeof one === "number" && typeof other === "number") return one < other ? -1 : one > other ? 1 : 0
  const [a, b] = [meaningOf(one), meaningOf(other)]
  const kind = kindOf(a)
  return kind !== undefined && kind === kindOf(b) ? compare(a, b) : refuseOrder(one, other)
}

/** Of an undeclared value and one with a type, which decides what both are. Errors: NeedsCast. */
export const byDeclaredType: Order = (one, other) => {
  const order = compare(one, other)
  return !Number.isNaN(order) || (isNumber(one) && isNumber(other)) ? order : refuseOrder(one, other)
}

/** Separates equal values such as "1.0" and 1, so that the choice of one does not depend on which came first. */
export const bySpelling: Order = (one, other) => (one === other ? 0 : compare(jsonText(one), jsonText(other)))

/** For functions that sort or choose undeclared values. Errors: NeedsCast. */
export const byRank: Order = (one, other) => byMeaning(one, other) || bySpelling(one, other)

/** As milliseconds, smaller numbers are before March 1970. They are more likely days or seconds. */
const likelyMsMin = 5e9
/** As milliseconds, larger numbers are after the year 5000. They are more likely microseconds or nanoseconds. */
const likelyMsMax = 1e14

/** Compares a value with `time`. Undefined: it is neither a time nor a number. */
function againstTime(time: Timestamp, takesNumbers: boolean): (value: Present) => number | undefined {
  const ms = simplest(new Decimal(time.nanos, 6))
  const isRecent = doubleOf(ms) >= likelyMsMin
  return (value) => {
    const meaning = meaningOf(value)
    if (!isNumber(meaning)) return kindOf(meaning) === "instant" ? compare(meaning, time) : undefined
    if (!takesNumbers) return undefined
    const near = doubleOf(meaning)
    if (near >= likelyMsMax || (isRecent && near > 0 && near < likelyMsMin))
      throw new NeedsCast(`${quoted(value)} may count another unit than milliseconds since 1970`)
    return compareNumbers(meaning, ms)
  }
}

/** Orders an undeclared value and a literal text. '2026' and '2026-01' are also times. Errors: NeedsCast. */
export function orderWithLiteral(text: string): (value: Present) => number {
  const time = /^\d{4}(?:-|$)/.test(text) ? timestampOf(text) : undefined
  const asTime = time && againstTime(time, numberOf(text) === undefined)
  return (value) => asTime?.(value) ?? byMeaning(value, text)
}

/** It equals the same instant in any spelling. */
export const isInstantText = (text: string): boolean =>
  /^.{10}[T ]\d/i.test(text) && meaningOf(text) instanceof Timestamp

/**
 * Compares an undeclared value and a literal date or instant for equality. Undefined: the text is neither.
 * A date equals a text only by its characters, so that a pull query finds such a key without a scan.
 */
export function equalityWithLiteral(text: string): ((value: Present) => number) | undefined {
  const time = meaningOf(text)
  if (!(time instanceof Timestamp)) return undefined
  const [asTime, isInstant] = [againstTime(time, true), isInstantText(text)]
  return (value) => (isInstant || typeof value !== "string" ? asTime(value) : undefined) ?? compare(value, text)
}
