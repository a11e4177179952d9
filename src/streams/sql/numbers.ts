/**
 * Reads, compares and calculates with the numbers of SQL.
 *
 * A `number` that is a safe integer, or has at most 15 digits, means these digits. Any other `number` is a double. A
 * larger integer is a bigint, and a longer fraction is a Decimal.
 */
import { Decimal, decimalDigitsMax } from "../../core/schema/typed/decimal.js"
import { type ExactNumber, writtenNumber } from "../../core/schema/typed/json.js"
import { commonType, type DecimalSize, isInteger, sized, sizeOf, type Type, types, wholeDigitsOf } from "./types.js"

/** A result that its type cannot hold. It is the failure of a record, and never NULL. */
export class Overflow extends RangeError {}

export const isNumber = (value: unknown): value is ExactNumber =>
  typeof value === "number" || typeof value === "bigint" || value instanceof Decimal
export const isFiniteNumber = (value: ExactNumber): boolean => typeof value !== "number" || Number.isFinite(value)
export const doubleOf = (value: ExactNumber): number => (value instanceof Decimal ? value.toNumber() : Number(value))
export const integerOf = (value: bigint): number | bigint =>
  Number.isSafeInteger(Number(value)) ? Number(value) : value

const isDouble = (value: ExactNumber): boolean =>
  typeof value === "number" &&
  !Number.isSafeInteger(value) &&
  !(Math.abs(value) < 1e15 && Number(value.toPrecision(15)) === value)

/** Errors: SchemaValueError. */
export function numberOfJson(text: string): ExactNumber {
  const number = writtenNumber(text)
  return isDouble(number) && !/e/i.test(text) ? Decimal.from(text) : number
}

/** One form for all equal numbers. */
export function canonicalNumber(value: ExactNumber): ExactNumber {
  if (!(value instanceof Decimal)) return value
  const trimmed = value.trimmed()
  if (trimmed.scale === 0) return integerOf(trimmed.unscaled)
  const number = trimmed.toNumber()
  return Number.isFinite(number) && trimmed.compare(number) === 0 ? number : trimmed
}

/** Like `canonicalNumber`, but later calculations stay exact. */
export function simplest(value: Decimal): ExactNumber {
  const number = canonicalNumber(value)
  return isDouble(number) ? value.trimmed() : number
}

/** Numbers, and texts that are numbers. */
export function numberOf(value: unknown): ExactNumber | undefined {
  if (isNumber(value)) return value
  const decimal = typeof value === "string" ? Decimal.parse(value.trim()) : undefined
  return decimal && simplest(decimal)
}

export function compareNumbers(one: ExactNumber, other: ExactNumber): number {
  const [a, b] = [doubleOf(one), doubleOf(other)]
  if (a !== b) return a - b
  return one === other || !isFiniteNumber(one) || !isFiniteNumber(other) ? 0 : Decimal.from(one).compare(other)
}

/** Errors: Overflow. */
export function checkedInteger(value: bigint): number | bigint {
  if (BigInt.asIntN(64, value) !== value) throw new Overflow(`${value} is too large for BIGINT. Use CAST to DECIMAL`)
  return integerOf(value)
}

export type Operator = "+" | "-" | "*" | "/" | "%"

interface Operation {
  readonly double: (a: number, b: number) => number
  readonly exact: (a: Decimal, b: Decimal, type: Type) => Decimal
  /** The rules of ksqlDB. */
  readonly size: (a: DecimalSize, b: DecimalSize) => DecimalSize
}

/** A quotient without a declared scale has at least as many digits as a double. */
const quotientDigits = 17

const sizeOfSum: Operation["size"] = (a, b) =>
  sized(Math.max(wholeDigitsOf(a), wholeDigitsOf(b)) + 1, Math.max(a.scale, b.scale))

const operations: Readonly<Record<Operator, Operation>> = {
  "+": { double: (a, b) => a + b, exact: (a, b) => a.plus(b), size: sizeOfSum },
  "-": { double: (a, b) => a - b, exact: (a, b) => a.minus(b), size: sizeOfSum },
  "*": {
    double: (a, b) => a * b,
    exact: (a, b) => a.times(b),
    size: (a, b) => ({ precision: a.precision + b.precision + 1, scale: a.scale + b.scale }),
  },
  "/": {
    double: (a, b) => a / b,
    exact: (a, b, type) => {
      if (isInteger(type)) return a.dividedBy(b, 0, "down")
      const scale = type.kind === "DECIMAL" ? type.size?.scale : undefined
      return a.dividedBy(b, scale ?? Math.max(0, a.scale + wholeDigitsOf(b)) + quotientDigits)
    },
    size: (a, b) => sized(wholeDigitsOf(a) + b.scale, Math.max(6, a.scale + b.precision + 1)),
  },
  "%": {
    double: (a, b) => a % b,
    exact: (a, b) => a.minus(a.dividedBy(b, 0, "down").times(b)),
    size: (a, b) => sized(Math.min(wholeDigitsOf(a), wholeDigitsOf(b)), Math.max(a.scale, b.scale)),
  },
}

export function resultType(operator: Operator, left: Type, right: Type): Type {
  const type = commonType([left, right])
  if (type.kind !== "DECIMAL") return type.kind === "BIGINT" ? types.bigint : type
  const [a, b] = [sizeOf(left), sizeOf(right)]
  // `n / 3.0` asks for a fraction, and not for six digits.
  const size = a && b && !(type.isLiteral && operator === "/") ? operations[operator].size(a, b) : undefined
  return { ...type, size: size && size.precision <= decimalDigitsMax ? size : undefined }
}

/** NaN or an infinity: there is no result. Errors: Overflow. */
export function calculate(operator: Operator, a: ExactNumber, b: ExactNumber, type: Type): ExactNumber {
  const { double, exact } = operations[operator]
  const near = double(doubleOf(a), doubleOf(b)) + 0
  if (type.kind === "DOUBLE" || isDouble(a) || isDouble(b)) return near
  const hasScale = type.kind === "DECIMAL" && type.size !== undefined
  if (!hasScale && Number.isInteger(a) && Number.isInteger(b) && Math.abs(near) <= Number.MAX_SAFE_INTEGER)
    return isInteger(type) ? Math.trunc(near) + 0 : near
  const right = Decimal.from(b)
  if (right.unscaled === 0n && (operator === "/" || operator === "%")) return Number.NaN
  const result = exact(Decimal.from(a), right, type)
  if (Math.max(result.precision, Math.abs(result.scale)) > decimalDigitsMax)
    throw new Overflow(`a result has more than ${decimalDigitsMax} digits`)
  if (hasScale) return result
  if (isInteger(type) && result.scale === 0) return checkedInteger(result.unscaled)
  const isEndless = operator === "/" && result.times(right).compare(a) !== 0
  return isEndless && typeof canonicalNumber(a) === "number" ? near : simplest(result)
}
