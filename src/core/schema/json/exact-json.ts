/** Converts between values and JSON texts. An integer that a number cannot hold exactly is a bigint. */
import { InvalidSchemaError, SchemaValueError, schemaDepthMax } from "../format.js"
import { JsonNumber, type JsonValue, parseJsonValue, printJsonValue } from "../json-value.js"
import { Decimal } from "../typed/decimal.js"
import { numberCharsMax } from "./decimal.js"

export const pointerSegment = (name: string): string => `/${name.replaceAll("~", "~0").replaceAll("/", "~1")}`

/** Whether `JSON.stringify` and `JSON.parse` leave the value as it is. */
export function isPlain(value: unknown, depth = 0): boolean {
  if (typeof value === "string" || typeof value === "boolean" || value === null) return true
  if (typeof value === "number") return Math.abs(value) <= Number.MAX_SAFE_INTEGER
  if (typeof value !== "object" || depth >= schemaDepthMax) return false
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length; index++) if (!isPlain(value[index], depth + 1)) return false
    return !("toJSON" in value)
  }
  for (const name in value) {
    const member = (value as Record<string, unknown>)[name]
    if (typeof member !== "string" && !isPlain(member, depth + 1)) return false
  }
  return Object.getPrototypeOf(value) === Object.prototype
}

/** `numberOf` also receives the JSON pointer of the number. */
export function toValue(json: JsonValue, numberOf: (text: string, path: string) => unknown, path = ""): unknown {
  if (json instanceof JsonNumber) return numberOf(json.text, path)
  if (Array.isArray(json)) return json.map((each, index) => toValue(each, numberOf, `${path}/${index}`))
  if (!(json instanceof Map)) return json
  return Object.fromEntries(
    [...json].map(([name, each]) => [name, toValue(each, numberOf, path + pointerSegment(name))]),
  )
}

export function numberOrBigint(text: string, path: string): number | bigint {
  const number = Number(text)
  if (Math.abs(number) <= Number.MAX_SAFE_INTEGER) return number
  if (text.length > numberCharsMax || !Number.isFinite(number))
    throw new SchemaValueError(path, "the number is too large")
  return /^-?\d+$/.test(text) ? BigInt(text) : number
}

/** For a result of `JSON.parse`: no number may be rounded, and it is not too deep. A look at the text is slower. */
const isExact = (value: unknown, depth: number): boolean =>
  typeof value === "number"
    ? Math.abs(value) <= Number.MAX_SAFE_INTEGER
    : typeof value !== "object" || value === null || (depth < schemaDepthMax && hasExactMembers(value, depth + 1))

function hasExactMembers(value: object, depth: number): boolean {
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length; index++) if (!isExact(value[index], depth)) return false
  } else for (const name in value) if (!isExact((value as Record<string, unknown>)[name], depth)) return false
  return true
}

/** Undefined: the text needs `parseExactly`, which also says what is wrong with it. */
export function parsePlain(text: string): unknown {
  try {
    const value: unknown = JSON.parse(text)
    return isExact(value, 0) ? value : undefined
  } catch {
    return undefined
  }
}

function parseTree(text: string): JsonValue {
  try {
    return parseJsonValue(text)
  } catch (error) {
    throw error instanceof InvalidSchemaError ? new SchemaValueError("", error.message) : error
  }
}

/** Errors: SchemaValueError. */
export const parseExactly = (
  text: string,
  numberOf: (text: string, path: string) => unknown = numberOrBigint,
): unknown => toValue(parseTree(text), numberOf)

/** The text without spaces and repeated keys. Numbers stay as they are written. Errors: SchemaValueError. */
export const compacted = (text: string): string =>
  JSON.stringify(parsePlain(text)) === text ? text : printJsonValue(parseTree(text))

/** Returns the text of a number, or undefined for the usual one. `given` is the value before its `toJSON`. */
type DigitsOf = (value: unknown, given: unknown) => string | undefined

const exactDigits: DigitsOf = (value, given) =>
  typeof value === "bigint" || given instanceof Decimal ? String(value) : undefined

const printWithDigits = (value: unknown, digitsOf: DigitsOf): string | undefined =>
  JSON.stringify(value, function (this: Record<string, unknown>, key: string, each: unknown): unknown {
    const digits = digitsOf(each, typeof each === "string" ? this[key] : each)
    return digits === undefined ? each : JSON.rawJSON(digits)
  })

/** Like `JSON.stringify`, but writes the digits of a bigint and of a Decimal. Errors: SchemaValueError. */
export function printExactly(value: unknown, digitsOf: DigitsOf = exactDigits): string {
  let text: string | undefined
  try {
    text = isPlain(value) ? JSON.stringify(value) : printWithDigits(value, digitsOf)
  } catch (error) {
    const cause = error instanceof Error ? error.message : String(error)
    throw new SchemaValueError("", `the value cannot be written as JSON: ${cause}`)
  }
  if (text === undefined) throw new SchemaValueError("", `JSON has no value of the type ${typeof value}`)
  return text
}
