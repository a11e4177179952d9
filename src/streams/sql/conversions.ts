/** Converts values to the types of SQL. */
import { doubleText } from "../../core/base/java-double.js"
import { Decimal } from "../../core/schema/typed/decimal.js"
import { TimeOfDay, Timestamp } from "../../core/schema/typed/times.js"
import { jsonText } from "./json.js"
import { compareNumbers, doubleOf, integerOf, isFiniteNumber, isNumber, numberOf } from "./numbers.js"
import { asMessage } from "./protobuf-times.js"
import { timeText } from "./time-patterns.js"
import { cutNanos, dateOf, timeOfDayOf, timestampOf, unitsOf } from "./times.js"
import { type Column, columnsIn, type DecimalType, digitsOf, itemOf, type Type, types, typeText } from "./types.js"
import { declaredField, type Fields, fieldOf, isFields, isList, isTime, type Value } from "./values.js"

/**
 * "cast" rounds, but makes no integer of a text with a fraction. "read" refuses to round an integer, a DECIMAL and a
 * time with declared digits, and otherwise follows ksqlDB. "exact" changes no number and no time.
 */
export type Strictness = "cast" | "read" | "exact"

export function textOf(value: NonNullable<Value>, type: Type = types.any): string {
  if (typeof value === "string") return value
  if (isList(value) || isFields(value)) return jsonText(value)
  if (Buffer.isBuffer(value)) return value.toString("base64")
  if (value instanceof TimeOfDay) return String(value).replace(/(:00)?\.0+$/, "")
  if (value instanceof Timestamp && type.kind === "TIMESTAMP") return String(value).replace("Z", "")
  if (!isNumber(value)) return String(value)
  if (type.kind === "TIMESTAMP") return timeText(doubleOf(value), "yyyy-MM-dd'T'HH:mm:ss.SSS") ?? String(value)
  return type.kind === "DOUBLE" ? doubleText(doubleOf(value)) : String(value)
}

export function booleanOf(value: Value): boolean | undefined {
  if (typeof value !== "string") return typeof value === "boolean" ? value : undefined
  const text = value.trim().toLowerCase()
  if (text === "") return undefined
  if ("true".startsWith(text) || "yes".startsWith(text)) return true
  return "false".startsWith(text) || "no".startsWith(text) ? false : undefined
}

/** A text is base64. */
export function bytesValue(value: Value): Buffer | undefined {
  if (typeof value !== "string") return Buffer.isBuffer(value) ? value : undefined
  const text = value.replace(/[\r\n]/g, "")
  return /^[\w+/-]*={0,2}$/.test(text) && text.length % 4 !== 1 ? Buffer.from(text, "base64") : undefined
}

function decimalOf(value: Value): Decimal | undefined {
  if (typeof value === "string") return Decimal.parse(value.trim())
  return isNumber(value) && isFiniteNumber(value) ? Decimal.from(value) : undefined
}

function toInteger(value: Value, to: Type, cutsFraction: boolean): Value | undefined {
  const bits = to.kind === "INT" ? 32 : 64
  if (typeof value === "number" && (bits === 32 ? (value | 0) === value : Number.isSafeInteger(value))) return value + 0
  const wrapped = "isUnsigned" in to ? BigInt.asUintN : BigInt.asIntN
  const decimal = decimalOf(isTime(value) ? unitsOf(value) : value)
  const whole = (cutsFraction ? decimal?.round(0, "down") : decimal?.withScale(0))?.unscaled
  return whole !== undefined && wrapped(bits, whole) === whole ? integerOf(whole) : undefined
}

function toDouble(value: Value, strictness: Strictness): Value | undefined {
  if (strictness !== "cast" && (value === "NaN" || value === "Infinity" || value === "-Infinity")) return Number(value)
  const number = numberOf(value)
  if (number === undefined || typeof number === "number") return number
  const double = doubleOf(number)
  return Number.isFinite(double) && (strictness !== "exact" || compareNumbers(number, double) === 0)
    ? double
    : undefined
}

function toDecimal(value: Value, { size, isLiteral }: DecimalType, strictness: Strictness): Value | undefined {
  const decimal = decimalOf(value)
  if (decimal === undefined || size === undefined || (isLiteral && strictness === "read")) return decimal
  const scaled = strictness === "cast" ? decimal.round(size.scale) : decimal.withScale(size.scale)
  return scaled !== undefined && scaled.precision <= size.precision ? scaled : undefined
}

function toTime(
  value: Value,
  to: Extract<Type, { kind: "TIME" | "TIMESTAMP" }>,
  strictness: Strictness,
): Value | undefined {
  const isMs = to.kind === "TIMESTAMP" && to.digits === undefined
  if (isMs && Number.isSafeInteger(value)) return value
  const time = to.kind === "TIME" ? timeOfDayOf(value) : timestampOf(value)
  if (time === undefined) return undefined
  const nanos = cutNanos(time.nanos, digitsOf(to))
  if (nanos !== time.nanos && (strictness === "exact" || (strictness === "read" && !isMs))) return undefined
  if (to.kind === "TIME") return new TimeOfDay(nanos, to.digits)
  const ms = toInteger(nanos / 1_000_000n, types.bigint, false)
  return isMs || ms === undefined ? ms : new Timestamp(nanos, to.digits, to.isLocal)
}

const uuid = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i

/** Undefined: the value cannot have this type. `isLenient`: each fraction is cut to get an integer. */
export function converted(
  value: Value,
  to: Type,
  from: Type = types.any,
  strictness: Strictness = "cast",
  isLenient = false,
): Value | undefined {
  if (value === null) return null
  const isCount = to.kind === "DATE" || to.kind === "TIME" || "digits" in to
  // In a record, "2026" is a number of days or milliseconds, and not a year.
  if (isCount && strictness === "read" && typeof value === "string" && /^-?\d{1,19}$/.test(value))
    return converted(numberOf(value)!, to, from, strictness)
  switch (to.kind) {
    case "ANY":
    case "NULL":
      return value
    case "BOOLEAN":
      return booleanOf(value)
    case "STRING":
      return to.isUuid && !uuid.test(textOf(value)) ? undefined : textOf(value, from)
    case "BYTES":
      return bytesValue(value)
    case "DOUBLE":
      return toDouble(value, strictness)
    case "DECIMAL":
      return toDecimal(value, to, strictness)
    case "DATE":
      return dateOf(from.kind === "TIMESTAMP" ? (timestampOf(value) ?? null) : value)
    case "TIME":
      return toTime(from.kind === "TIMESTAMP" ? (timestampOf(value) ?? null) : value, to, strictness)
    case "TIMESTAMP":
      return toTime(value, to, strictness)
    case "INT":
    case "BIGINT":
      return toInteger(value, to, isLenient || (strictness === "cast" && typeof value !== "string"))
    case "ARRAY": {
      const items = isList(value)
        ? value.map((each) => converted(each, to.item, itemOf(from), strictness, isLenient))
        : [undefined]
      return items.includes(undefined) ? undefined : (items as Value[])
    }
    default: {
      if (!isFields(value)) {
        const message = asMessage(value)
        const names = columnsIn(to).map(({ name }) => name)
        return isFields(message) && Object.keys(message).join() === names.join() ? message : undefined
      }
      const entry = (name: string, each: Value, type: Type) =>
        [name, converted(each, type, itemOf(from), strictness, isLenient)] as const
      const entries =
        to.kind === "STRUCT"
          ? to.fields.map((column) => entry(column.name, columnIn(value, column, from), column.type))
          : Object.entries(value).map(([name, each]) => entry(name, each, to.item))
      return entries.some(([, each]) => each === undefined) ? undefined : (Object.fromEntries(entries) as Fields)
    }
  }
}

export const columnIn = (value: Value, { name, isFromSchema, alias }: Column, from: Type): Value =>
  (isFromSchema ? fieldOf(value, name, false) : declaredField(value, name, "isFromSchema" in from)) ??
  (alias === undefined ? null : declaredField(value, alias))

/** Throws if the value cannot have the type of the column. */
export function typed(
  value: Value,
  { name, type }: Column,
  strictness: Strictness,
  from?: Type,
  isLenient?: boolean,
): Value {
  if (typeof value === "string" && type.kind === "STRING" && !type.isUuid) return value
  // CASE and COALESCE leave the number of each branch as it is.
  const isRounded = type.kind === "DOUBLE" && value instanceof Decimal && Math.abs(value.toNumber()) < 2 ** 53
  const result = converted(value, type, from, isRounded ? "read" : strictness, isLenient)
  if (result === undefined) throw new Error(`the column ${name} is not of the type ${typeText(type)}`)
  return result
}
