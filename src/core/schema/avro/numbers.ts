/** Reads the numbers of a schema and writes them as Java does. Their digits are part of the hash of a schema. */
import { doubleText } from "../../base/java-double.js"
import { JsonNumber, type JsonValue } from "../json-value.js"

const longLengthMax = "-9223372036854775808".length
const floatDigitsMax = 9

export const isIntegral = ({ text }: JsonNumber): boolean => /^-?\d+$/.test(text)

/** Undefined: the value is not an integer of this size. */
export function integerOf(value: JsonValue | undefined, bits: 32 | 64): bigint | undefined {
  if (!(value instanceof JsonNumber) || value.text.length > longLengthMax || !isIntegral(value)) return undefined
  const integer = BigInt(value.text)
  return BigInt.asIntN(bits, integer) === integer ? integer : undefined
}

/** Integers keep their digits. Other numbers become doubles, and those that JSON lacks become strings. */
export function javaNumberText(number: JsonNumber): string {
  if (isIntegral(number)) return number.text === "-0" ? "0" : number.text
  const value = Number(number.text)
  return Number.isFinite(value) ? doubleText(value) : `"${value}"`
}

/** A number that is printed as a double even if it is whole. */
export const asDouble = (value: number): JsonNumber => new JsonNumber(doubleText(value))

/** The shortest decimal number that gives the same float as `value`. */
export function asFloat(value: number): JsonNumber {
  const float = Math.fround(value)
  if (float === 0) return asDouble(float)
  let digits = 2
  while (digits < floatDigitsMax && Math.fround(Number(float.toPrecision(digits))) !== float) digits++
  return asDouble(Number(float.toPrecision(digits)))
}

/** Java accepts a string as the default of a float or a double. Undefined: it is not a number. */
export function doubleOfString(text: string): JsonNumber | undefined {
  const found = /^(?:([+-]?(?:NaN|Infinity))|([+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?)[fFdD]?)$/.exec(text.trim())
  return found === null ? undefined : asDouble(Number(found[1] ?? found[2]))
}
