/** Lists the scalar functions of SQL. */
import { createHash } from "node:crypto"
import type { Rounding } from "../../core/schema/typed/decimal.js"
import type { ExactNumber } from "../../core/schema/typed/json.js"
import { compare, distinct, identityOf } from "./comparisons.js"
import { converted, textOf } from "./conversions.js"
import { alsoForBytes, bytesFunctions } from "./functions/bytes.js"
import { collectionFunctions } from "./functions/collections.js"
import { jsonFunctions } from "./functions/json.js"
import { joined, replaced, replacedMatches } from "./functions/long-texts.js"
import { mathFunctions } from "./functions/math.js"
import {
  checkCharacters,
  first,
  type List,
  ordering,
  present,
  scalar,
  type ScalarFunction,
  textCharactersMax,
} from "./functions/scalar.js"
import { textFunctions } from "./functions/texts.js"
import { timeFunctions } from "./functions/times.js"
import { urlFunctions } from "./functions/urls.js"
import { numberOf } from "./numbers.js"
import { regularExpression } from "./patterns.js"
import { absolute, rounded, roundedType } from "./rounding.js"
import { arrayOf, commonType, itemOf, type Type, types } from "./types.js"
import { isUndeclared, neededNumber, type Order } from "./undeclared.js"
import { type Fields, isFields, isList, mapScalars, type Value } from "./values.js"

const item = ([type]: readonly Type[]): Type => itemOf(type!)
const { string, int, bigint, double, boolean, timestamp } = types
const strings = arrayOf(string)

const extreme = (values: List, sign: number, order: Order): Value =>
  present(values).reduce<Value>((best, value) => (best === null || sign * order(value, best) > 0 ? value : best), null)

/** Positions start at 1. Negative ones count from the end. */
function substring(text: string, position: number, length = text.length): string {
  const start = position < 0 ? Math.max(0, text.length + position) : Math.max(0, position - 1)
  return text.slice(start, start + Math.max(0, length))
}

const padding = (pad: "padStart" | "padEnd"): ScalarFunction =>
  scalar("sns", string, (text: string, length: number, fill: string) => {
    if (length < 0 || fill === "") return null
    checkCharacters(length)
    return text[pad](length, fill).slice(0, length)
  })

function instr(text: string, part: string, position = 1, occurrence = 1): number {
  let at = position > 0 ? position - 2 : text.length + position + 1
  if (position === 0 || occurrence < 1 || part === "") return 0
  for (let count = 0; count < occurrence; count++) {
    at = position > 0 ? text.indexOf(part, at + 1) : at > 0 ? text.lastIndexOf(part, at - 1) : -1
    if (at < 0) break
  }
  return at + 1
}

const toPlaces = (rounding: Rounding | "nearest"): ScalarFunction =>
  scalar(
    "x?n",
    (args) => roundedType(args[0]!, args.length === 1),
    (value: ExactNumber, places = 0) => rounded(value, places, rounding),
  )

const toWhole = (rounding: Rounding): ScalarFunction =>
  scalar(
    "x",
    ([type]) => roundedType(type!, false),
    (value: ExactNumber) => rounded(value, 0, rounding),
  )

function matches(pattern: string, text: string, group: number, countMax: number): Value[] {
  const matcher = regularExpression(pattern).matcher(text)
  const found: Value[] = []
  while (found.length < countMax && matcher.find()) found.push(matcher.group(group))
  return found
}

const coalesce: ScalarFunction = { ...scalar("V*", commonType, (value: Value) => value), takesFirstValue: true }
const upper = scalar("s", string, (text: string) => text.toUpperCase())
const lower = scalar("s", string, (text: string) => text.toLowerCase())
const length = scalar("b", int, (value: string | Buffer) => value.length)

const table: Record<string, ScalarFunction> = {
  ABS: scalar("x", first, absolute),
  CEIL: toWhole("ceiling"),
  FLOOR: toWhole("floor"),
  ROUND: toPlaces("nearest"),
  TRUNC: toPlaces("down"),
  SIGN: scalar("n", int, Math.sign),
  SQRT: scalar("n", double, Math.sqrt),
  EXP: scalar("n", double, Math.exp),
  LN: scalar("n", double, Math.log),
  POWER: scalar("nn", double, Math.pow),
  GREATEST: ordering(
    "V*",
    commonType,
    (order) =>
      (...values: List) =>
        extreme(values, 1, order),
  ),
  LEAST: ordering(
    "V*",
    commonType,
    (order) =>
      (...values: List) =>
        extreme(values, -1, order),
  ),

  COALESCE: coalesce,
  IFNULL: { ...coalesce, parameters: "V?V" },
  NULLIF: scalar("vV", first, (value: NonNullable<Value>, other: Value) =>
    other !== null && compare(value, other) === 0 ? null : value,
  ),
  AS_VALUE: scalar("V", first, (value: Value) => value),

  UCASE: upper,
  UPPER: upper,
  LCASE: lower,
  LOWER: lower,
  LEN: length,
  LENGTH: length,
  TRIM: scalar("s", string, (text: string) => text.trim()),
  INITCAP: scalar("s", string, (text: string) => text.toLowerCase().replace(/(?<!\S)\S/gu, (c) => c.toUpperCase())),
  CONCAT: alsoForBytes(scalar("S*", string, (...texts: List) => texts.join(""))),
  CONCAT_WS: alsoForBytes(
    scalar("sS*", string, (separator: string, ...texts: List) => joined(present(texts), separator)),
  ),
  SUBSTRING: alsoForBytes(scalar("sn?n", string, substring)),
  REPLACE: scalar("sss", string, replaced),
  INSTR: scalar("Ss?nn", int, (text: string | null, part: string, position?: number, occurrence?: number) =>
    instr(text ?? "", part, position, occurrence),
  ),
  LPAD: alsoForBytes(padding("padStart")),
  RPAD: alsoForBytes(padding("padEnd")),
  SPLIT: alsoForBytes(
    scalar("ss", strings, (text: string, separator: string) => (text === "" ? [""] : text.split(separator))),
  ),
  MD5: scalar("s", string, (text: string) => createHash("md5").update(text).digest("hex")),
  REGEXP_EXTRACT: scalar(
    "ss?n",
    string,
    (pattern: string, text: string, group = 0) =>
      group > regularExpression(pattern).groupCount() ? null : matches(pattern, text, group, 1)[0],
    0,
  ),
  REGEXP_EXTRACT_ALL: scalar(
    "ss?n",
    strings,
    (pattern: string, text: string, group = 0) => matches(pattern, text, group, textCharactersMax),
    0,
  ),
  REGEXP_REPLACE: scalar("sss", string, replacedMatches, 1),

  ARRAY_LENGTH: scalar("a", int, (list: List) => list.length),
  ARRAY_CONTAINS: scalar("AV", boolean, (list: List | null, value: Value) =>
    (list ?? []).map(identityOf).includes(identityOf(value)),
  ),
  ARRAY_DISTINCT: scalar("a", first, distinct),
  ARRAY_MAX: ordering("a", item, (order) => (list: List) => extreme(list, 1, order)),
  ARRAY_MIN: ordering("a", item, (order) => (list: List) => extreme(list, -1, order)),
  ARRAY_JOIN: scalar("a?S", string, (list: List, separator: string | null = ",") =>
    joined(
      list.map((value) => (value === null ? "null" : textOf(value))),
      separator ?? "",
    ),
  ),
  MAP_KEYS: scalar("m", strings, (map: Fields) => Object.keys(map)),
  MAP_VALUES: scalar(
    "m",
    (args) => arrayOf(item(args)),
    (map: Fields) => Object.values(map),
  ),

  ...bytesFunctions,
  ...collectionFunctions,
  ...jsonFunctions,
  ...mathFunctions,
  ...textFunctions,
  ...timeFunctions,
  ...urlFunctions,
}

export const scalarFunctions: ReadonlyMap<string, ScalarFunction> = new Map(Object.entries(table))

const argumentTypes: Readonly<Record<string, Type>> = {
  s: string,
  y: types.bytes,
  n: double,
  l: bigint,
  t: timestamp,
  i: types.exactTimestamp,
  d: types.date,
  o: { kind: "TIME", digits: 9 },
}

/** Returns a value of the type of a parameter. Undefined: it cannot have that type. Errors: NeedsCast. */
export function argumentOf(letter: string, value: Value, type: Type): Value | undefined {
  if (letter === "v" || value === null) return value
  if (letter === "a") return isList(value) ? value : undefined
  if (letter === "m") return isFields(value) ? value : undefined
  if (isUndeclared(type) && "nxl".includes(letter)) {
    const number = neededNumber(value)
    return letter === "x" ? number : converted(number, argumentTypes[letter]!)
  }
  if (letter === "x") return numberOf(value)
  if (letter === "j")
    return mapScalars(value, type, (each, of) => (of.kind.startsWith("TIME") ? textOf(each, of) : each))
  if (letter === "b") return Buffer.isBuffer(value) ? value : argumentOf("s", value, type)
  return converted(value, argumentTypes[letter]!, type)
}
