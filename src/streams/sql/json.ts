/** Reads and writes the values of SQL as JSON, with all digits. */
import { isUtf8 } from "node:buffer"
import { isPlain } from "../../core/schema/json/exact-json.js"
import { parseJson as parseExactly, printJson } from "../../core/schema/typed/json.js"
import { schemasAdvice } from "./errors.js"
import { numberOfJson } from "./numbers.js"
import { unitsOf } from "./times.js"
import { digitsOf, type Type, types } from "./types.js"
import { isTime, mapScalars, type Scalar, type Value } from "./values.js"

/** Comparing, storing and printing a value are recursive. */
export const depthMax = 100

const isTooDeep = (value: unknown, depth: number): boolean =>
  typeof value === "object" &&
  value !== null &&
  !Buffer.isBuffer(value) &&
  (depth > depthMax || Object.values(value).some((each) => isTooDeep(each, depth + 1)))

export function checkDepth(value: unknown): void {
  if (isTooDeep(value, 1)) throw new Error(`it has more than ${depthMax} levels`)
}

/** The text begins with a zero byte. The message has the remedy for the value of a record. */
export class BinaryDataError extends Error {
  constructor() {
    super(
      `it is not JSON. For the format of the schema registry use ${schemasAdvice}, and for Java's numbers VALUE_FORMAT = 'KAFKA'`,
    )
  }
}

function roundedJson(text: string): Value {
  try {
    return JSON.parse(text) as Value
  } catch {
    throw text.startsWith("\0") ? new BinaryDataError() : new Error("it is not JSON")
  }
}

/** A number that is long, very small, has a large exponent, or whose fraction ends with a zero. */
const mayLoseDigits = /(?:^|[:,[])\s*-?(?:[\d.]{16}|0\.0{6}|[\d.]+[eE][+-]?\d{3}|\d+\.\d*0(?:[\s,\]}]|$))/

export function parseJson(text: string): Value {
  const json = roundedJson(text)
  if (text.length > 2 * depthMax) checkDepth(json)
  return mayLoseDigits.test(text) ? (parseExactly(text, numberOfJson) as Value) : json
}

/** Different invalid bytes would become the same character, and so one group. */
export function readJson(bytes: Buffer): Value {
  const text = bytes.toString()
  const json = parseJson(text)
  if (text.includes("\ufffd") && !isUtf8(bytes)) throw new Error("it is not UTF-8")
  return json
}

/** As in ksqlDB, a DATE is days, and a time is milliseconds. A finer time, or one without a type, is ISO 8601. */
export function jsonScalar(value: Scalar, type: Type): Scalar {
  if (Buffer.isBuffer(value)) return value.toString("base64")
  if (typeof value === "number" && !Number.isFinite(value)) return String(value)
  if (!isTime(value)) return value
  return type.kind === "ANY" || digitsOf(type) > 3 || ("digits" in value && value.digits > 3)
    ? String(value)
    : unitsOf(value)
}

export const jsonText = (value: Value, type: Type = types.any): string =>
  isPlain(value) ? JSON.stringify(value) : printJson(mapScalars(value, type, jsonScalar))
