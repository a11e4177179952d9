/** Reads and writes JSON without changing a number. */
import { SchemaValueError } from "../format.js"
import { parseExactly, parsePlain, printExactly } from "../json/exact-json.js"
import { Decimal } from "./decimal.js"

export type ExactNumber = number | bigint | Decimal

/** Like `exactNumber`, but 10.50 and 1.0 are Decimals too, so that they are written again with their zeros. */
export function writtenNumber(text: string, path = ""): ExactNumber {
  const number = Number(text)
  if (Math.abs(number) <= Number.MAX_SAFE_INTEGER && String(number) === text) return number
  const decimal = Decimal.parse(text)
  if (decimal === undefined) throw new SchemaValueError(path, "the number has too many digits")
  if (/^-?\d+$/.test(text)) return Number.isSafeInteger(number) ? number : decimal.unscaled
  return /e/i.test(text) ? narrowed(decimal) : decimal
}

function narrowed(decimal: Decimal): number | Decimal {
  const number = decimal.toNumber()
  return Number.isFinite(number) && decimal.compare(number) === 0 ? number : decimal
}

/** A bigint for an integer beyond 2^53, a Decimal if a number would print another value, and else a number. */
export function exactNumber(text: string, path = ""): ExactNumber {
  const written = writtenNumber(text, path)
  return written instanceof Decimal ? narrowed(written) : written
}

/** A number holds 15 digits, unless its exponent is extreme. A match within a string only costs time. */
const longNumbers = /(?:^|[\s:,[])-?(?:[\d.]{16}|[\d.]+e[+-]?\d{3})[\d.e+-]*/gi

function mayBeRounded(text: string): boolean {
  const numbers = text.match(longNumbers)?.map((found) => found.replace(/^\D+/, "")) ?? []
  return numbers.some((digits) => String(Number(digits)) !== digits)
}

/** The result of `JSON.parse`. Undefined: it may have rounded a number, or the text is invalid. */
export const parseUnrounded = (text: string): unknown => (mayBeRounded(text) ? undefined : parsePlain(text))

/** `numberOf` gets the text of each number. Errors: SchemaValueError. */
export const parseJson = (text: string, numberOf: (text: string, path: string) => unknown = exactNumber): unknown =>
  (numberOf === exactNumber ? parseUnrounded(text) : undefined) ?? parseExactly(text, numberOf)

/** Like `JSON.stringify`, but a bigint and a Decimal are numbers with all digits. Errors: SchemaValueError. */
export const printJson = (value: unknown): string => printExactly(value)
