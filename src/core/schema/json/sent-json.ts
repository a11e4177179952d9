/**
 * Writes the keys and values of a program as JSON that is read as the same value, or refuses them.
 *
 * The digits of an integer beyond 2^53 are read as a bigint. So a `number` of that size is written with an exponent.
 */
import { type RecordPart, SchemaValueError } from "../format.js"
import { Decimal } from "../typed/decimal.js"
import { parseExactly, parsePlain, pointerSegment, printExactly } from "./exact-json.js"
import { checkNoLoss } from "./losses.js"

/** From this size on, `JSON.stringify` itself writes an exponent. */
const exponentMin = 1e21

const looksLikeBigint = (value: unknown): value is number =>
  typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER && Math.abs(value) < exponentMin

export interface JsonStyle {
  /** False: a `number` beyond 2^53 has the digits of `JSON.stringify`. */
  readonly hasExponents: boolean
  /** A Decimal is a number. False: it is the text of its `toJSON`. */
  readonly hasDecimals: boolean
}

/** Errors: SchemaValueError. */
export function printSent(value: unknown, { hasExponents, hasDecimals }: JsonStyle): string {
  const text = checkNoLoss(value, false) || hasDecimals ? undefined : JSON.stringify(value)
  return (
    text ??
    printExactly(value, (each, given) => {
      if (typeof each === "bigint" || (hasDecimals && given instanceof Decimal)) return String(each)
      return hasExponents && looksLikeBigint(each) ? each.toExponential() : undefined
    })
  )
}

/** For readers that know no type. A key gets no exponent, because its bytes decide its partition. */
export function printUntyped(value: unknown, part: RecordPart, hasDecimals: boolean): string {
  const text = printSent(value, { hasExponents: part === "value", hasDecimals })
  if (part === "key" && longInteger.test(text)) refuseLargeNumbers(value, "")
  return text
}

function refuseLargeNumbers(value: unknown, path: string): void {
  if (looksLikeBigint(value)) throw new SchemaValueError(path, "in a key, an integer beyond 2^53 must be a bigint")
  if (typeof value === "object" && value !== null && !("toJSON" in value))
    for (const [name, each] of Object.entries(value)) refuseLargeNumbers(each, path + pointerSegment(name))
}

/** An integer beyond 2^53 has at least 16 digits. A match within a string only costs time. */
export const longInteger = /(?:^|[\s:,[])-?\d{16}/

/** Like `JSON.parse`, but an integer beyond 2^53 is a bigint. Errors: SyntaxError; SchemaValueError. */
export function parseSent(text: string): unknown {
  const plain = parsePlain(text)
  if (plain !== undefined) return plain
  const rounded: unknown = JSON.parse(text)
  return longInteger.test(text) ? parseExactly(text) : rounded
}
