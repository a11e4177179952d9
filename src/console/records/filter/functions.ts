/**
 * Defines the operators and functions of expressions, for the values of JSON.
 *
 * Unlike in CEL, integers and other numbers are one type, and a text of digits equals its number. Headers are text, and
 * the JSON of Protobuf has 64-bit integers as text. No function needs more time than the size of its arguments.
 */
import { Failure } from "../schemas.js"
import { numberOf } from "./syntax.js"
import { textSearch } from "./text-search.js"

/** Undefined: it is not defined for such arguments. */
export type Operation = (a: unknown, b: unknown) => unknown

type Numeric = number | bigint

const isNumeric = (value: unknown): value is Numeric => typeof value === "number" || typeof value === "bigint"
export const isMap = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null && !Array.isArray(value)

export function typeOf(value: unknown): string {
  if (value === null) return "null"
  if (typeof value === "object") return Array.isArray(value) ? "a list" : "an object"
  return isNumeric(value) ? "a number" : typeof value === "string" ? "a text" : "true or false"
}

/** Longer numbers are not exact. */
export const digitsMax = 40
const numberText = new RegExp(`^-?\\d{1,${digitsMax}}(?:\\.\\d{1,${digitsMax}})?$`)

const numeric = (value: unknown): Numeric | undefined =>
  isNumeric(value) ? value : typeof value === "string" && numberText.test(value) ? numberOf(value) : undefined
const textual = (value: unknown): string | undefined =>
  typeof value === "string" ? value : isNumeric(value) || typeof value === "boolean" ? String(value) : undefined

/** Undefined: they have no order. */
function order(a: unknown, b: unknown): number | undefined {
  const [x, y] = typeof a === "string" && typeof b === "string" ? [a, b] : [numeric(a), numeric(b)]
  return x === undefined || y === undefined ? undefined : x < y ? -1 : x > y ? 1 : 0
}

/** Lists and objects cannot be compared with each other. */
function equals(a: unknown, b: unknown): boolean | undefined {
  if (typeof a === "object" && typeof b === "object" && a !== null && b !== null) return undefined
  return a === b || (typeof a !== typeof b && order(a, b) === 0)
}

const then = <T, R>(value: T | undefined, convert: (value: T) => R): R | undefined =>
  value === undefined ? undefined : convert(value)

const ordered =
  (holds: (order: number) => boolean): Operation =>
  (a, b) =>
    then(order(a, b), holds)

const onTexts =
  (result: (a: string, b: string) => unknown): Operation =>
  (a, b) =>
    then(textual(a), (x) => then(textual(b), (y) => result(x, y)))

const isInteger = (value: Numeric): boolean => typeof value === "bigint" || Number.isInteger(value)

const arithmetic =
  (result: (a: number, b: number) => number, exact?: (a: bigint, b: bigint) => bigint): Operation =>
  (a, b) => {
    const [x, y] = [numeric(a), numeric(b)]
    if (x === undefined || y === undefined) return undefined
    const rounded = result(Number(x), Number(y))
    if (!Number.isFinite(rounded)) return new Failure("the result is not a number")
    const isLarge = typeof x === "bigint" || typeof y === "bigint" || Math.abs(rounded) > Number.MAX_SAFE_INTEGER
    return exact && isLarge && isInteger(x) && isInteger(y) ? numberOf(String(exact(BigInt(x), BigInt(y)))) : rounded
  }

function isIn(item: unknown, all: unknown): boolean | undefined {
  if (Array.isArray(all)) return all.some((each) => equals(each, item))
  return isMap(all) ? then(textual(item), (name) => Object.hasOwn(all, name)) : undefined
}

const containsText = onTexts((a, b) => textSearch(b)(a))

export const binaryOperations = new Map<string, Operation>(
  Object.entries<Operation>({
    "==": equals,
    "!=": (a, b) => then(equals(a, b), (isEqual) => !isEqual),
    "<": ordered((sign) => sign < 0),
    "<=": ordered((sign) => sign <= 0),
    ">": ordered((sign) => sign > 0),
    ">=": ordered((sign) => sign >= 0),
    in: isIn,
    "+": arithmetic(
      (a, b) => a + b,
      (a, b) => a + b,
    ),
    "-": arithmetic(
      (a, b) => a - b,
      (a, b) => a - b,
    ),
    "*": arithmetic(
      (a, b) => a * b,
      (a, b) => a * b,
    ),
    "%": arithmetic(
      (a, b) => a % b,
      (a, b) => a % b,
    ),
    "/": arithmetic((a, b) => a / b),
    contains: (a, b) => (Array.isArray(a) ? isIn(b, a) : containsText(a, b)),
    startsWith: onTexts((a, b) => a.startsWith(b)),
    endsWith: onTexts((a, b) => a.endsWith(b)),
  }),
)

const rfc3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d(?::\d\d(?:\.\d{1,9})?)?(?:Z|[+-]\d\d:\d\d)$/

function timeOf(text: unknown): number | Failure {
  const ms = typeof text === "string" && rfc3339.test(text) ? Date.parse(text) : Number.NaN
  return Number.isNaN(ms) ? new Failure('timestamp needs a text such as "2026-01-31T10:00:00Z"') : ms
}

export const unaryOperations = new Map<string, Operation>(
  Object.entries<Operation>({
    "!": (a) => (typeof a === "boolean" ? !a : undefined),
    size: (a) => (typeof a === "string" || Array.isArray(a) ? a.length : isMap(a) ? Object.keys(a).length : undefined),
    lowerAscii: (a) => textual(a)?.toLowerCase(),
    upperAscii: (a) => textual(a)?.toUpperCase(),
    string: textual,
    double: numeric,
    int: (a) => then(numeric(a), (number) => (typeof number === "bigint" ? number : Math.trunc(number))),
    timestamp: timeOf,
  }),
)
