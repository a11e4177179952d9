/**
 * Defines the operators and functions of expressions, for the values of JSON.
 *
 * Unlike in CEL, integers and other numbers are one type, and a text of digits equals its number, because headers are
 * text. No function needs more time than the size of its arguments.
 */
import { Decimal } from "../../../../core/schema/typed/decimal.js"
import { Failure } from "../schemas.js"
import { isNumeric, millisecondsOf, mixedZones, nearest, numberOf, numeric, order } from "./numbers.js"
import { textSearch } from "./text-search.js"

/** Undefined: it is not defined for such arguments. */
export type Operation = (a: unknown, b: unknown) => unknown

const isContainer = (value: unknown): boolean => typeof value === "object" && value !== null && !isNumeric(value)
export const isMap = (value: unknown): value is Readonly<Record<string, unknown>> =>
  isContainer(value) && !Array.isArray(value)

export function typeOf(value: unknown): string {
  if (value === null) return "null"
  if (isContainer(value)) return Array.isArray(value) ? "a list" : "an object"
  return isNumeric(value) ? "a number" : typeof value === "string" ? "a text" : "true or false"
}

const textual = (value: unknown): string | undefined =>
  typeof value === "string" ? value : isNumeric(value) || typeof value === "boolean" ? String(value) : undefined

/** Lists and objects cannot be compared with each other. */
function equals(a: unknown, b: unknown): boolean | Failure | undefined {
  if (isContainer(a) && isContainer(b)) return undefined
  const sign = a === b ? 0 : order(a, b)
  return sign === mixedZones ? sign : sign === 0
}

const then = <T, R>(value: T | undefined, convert: (value: T) => R): R | undefined =>
  value === undefined ? undefined : convert(value)

const ordered =
  (holds: (order: number) => boolean): Operation =>
  (a, b) =>
    then(order(a, b), (sign) => (sign instanceof Failure ? sign : holds(sign)))

const onTexts =
  (result: (a: string, b: string) => unknown): Operation =>
  (a, b) =>
    then(textual(a), (x) => then(textual(b), (y) => result(x, y)))

const arithmetic =
  (result: (a: number, b: number) => number, exact?: (a: Decimal, b: Decimal) => Decimal): Operation =>
  (a, b) => {
    const [x, y] = [numeric(a), numeric(b)]
    if (x === undefined || y === undefined) return undefined
    const rounded = result(nearest(x), nearest(y))
    if (!Number.isFinite(rounded)) return new Failure("the result is not a number")
    if (exact === undefined || !Number.isFinite(nearest(y)) || [x, y, rounded].every(Number.isSafeInteger))
      return rounded
    return numberOf(String(exact(Decimal.from(x), Decimal.from(y))))
  }

function isIn(item: unknown, all: unknown): boolean | Failure | undefined {
  if (Array.isArray(all)) {
    const results = all.map((each) => equals(each, item))
    return results.includes(true) || (results.find((each) => each instanceof Failure) ?? false)
  }
  return isMap(all) ? then(textual(item), (name) => Object.hasOwn(all, name)) : undefined
}

const containsText = onTexts((a, b) => textSearch(b)(a))

export const binaryOperations = new Map<string, Operation>(
  Object.entries<Operation>({
    "==": equals,
    "!=": (a, b) => then(equals(a, b), (isEqual) => (isEqual instanceof Failure ? isEqual : !isEqual)),
    "<": ordered((sign) => sign < 0),
    "<=": ordered((sign) => sign <= 0),
    ">": ordered((sign) => sign > 0),
    ">=": ordered((sign) => sign >= 0),
    in: isIn,
    "+": arithmetic(
      (a, b) => a + b,
      (a, b) => a.plus(b),
    ),
    "-": arithmetic(
      (a, b) => a - b,
      (a, b) => a.minus(b),
    ),
    "*": arithmetic(
      (a, b) => a * b,
      (a, b) => a.times(b),
    ),
    "%": arithmetic(
      (a, b) => a % b,
      (a, b) => a.minus(a.dividedBy(b, 0, "down").times(b)),
    ),
    "/": arithmetic((a, b) => a / b),
    contains: (a, b) => (Array.isArray(a) ? isIn(b, a) : containsText(a, b)),
    startsWith: onTexts((a, b) => a.startsWith(b)),
    endsWith: onTexts((a, b) => a.endsWith(b)),
  }),
)

export const noTimestamp = new Failure(
  'a timestamp needs its zone, as in "2026-01-31 10:00+01:00" or "2026-01-31T10:00Z"',
)

function truncated(value: unknown): unknown {
  const number = numeric(value)
  if (number instanceof Decimal) return numberOf(String(number.round(0, "down")))
  return typeof number === "number" ? Math.trunc(number) : number
}

export const unaryOperations = new Map<string, Operation>(
  Object.entries<Operation>({
    "!": (a) => (typeof a === "boolean" ? !a : undefined),
    size: (a) => (typeof a === "string" || Array.isArray(a) ? a.length : isMap(a) ? Object.keys(a).length : undefined),
    lowerAscii: (a) => textual(a)?.toLowerCase(),
    upperAscii: (a) => textual(a)?.toUpperCase(),
    string: textual,
    double: numeric,
    int: truncated,
    timestamp: (a) => then(textual(a), millisecondsOf) ?? noTimestamp,
  }),
)
