/** Declares the values of SQL, and finds their fields. */
import { Decimal } from "../../core/schema/typed/decimal.js"
import type { ExactNumber } from "../../core/schema/typed/json.js"
import { CalendarDate, TimeOfDay, Timestamp } from "../../core/schema/typed/times.js"
import { columnsIn, isSchemaName, itemOf, type Type } from "./types.js"

export type Time = CalendarDate | TimeOfDay | Timestamp
export type Scalar = boolean | ExactNumber | string | Time | Buffer
export type Value = null | Scalar | readonly Value[] | Fields
export interface Fields {
  readonly [name: string]: Value
}

export const isTime = (value: Value): value is Time =>
  value instanceof Timestamp || value instanceof CalendarDate || value instanceof TimeOfDay
export const isList = (value: Value): value is readonly Value[] => Array.isArray(value)
export const isFields = (value: Value): value is Fields =>
  typeof value === "object" &&
  value !== null &&
  (value.constructor === Object ||
    !(isList(value) || value instanceof Decimal || isTime(value) || Buffer.isBuffer(value)))

const upperNames = new Map<string, string>()
const upperNamesMax = { count: 10_000, length: 100 }

/** Each record has the same names, and `toUpperCase` is several times slower than a lookup. */
function upperName(name: string): string {
  const known = upperNames.get(name)
  if (known !== undefined) return known
  const upper = name.toUpperCase()
  if (upperNames.size >= upperNamesMax.count) upperNames.clear()
  if (name.length <= upperNamesMax.length) upperNames.set(name, upper)
  return upper
}

/** Reads only own fields. Unless `isExact`, a field also matches if its name in upper case is that of `name`. */
export function fieldOf(value: Value, name: string, isExact: boolean, isFromSchema = false): Value | undefined {
  if (!isFields(value)) return undefined
  if (Object.hasOwn(value, name)) return value[name]
  const upper = upperName(name)
  if (!isExact) for (const each of Object.keys(value)) if (upperName(each) === upper) return value[each]
  if (isFromSchema) for (const each of Object.keys(value)) if (isSchemaName(each, name, isExact)) return value[each]
  return undefined
}

/** The field of a declared name. A name with lower-case letters was in quotes. */
export const declaredField = (value: Value, name: string, isFromSchema = false): Value =>
  fieldOf(value, name, name !== upperName(name), isFromSchema) ?? null

/** Replaces the scalars at all levels of a value. */
export function mapScalars(value: Value | undefined, type: Type, map: (scalar: Scalar, type: Type) => Value): Value {
  if (value === null || value === undefined) return null
  if (isList(value)) return value.map((each) => mapScalars(each, itemOf(type), map))
  if (!isFields(value)) return map(value, type)
  const columns = columnsIn(type)
  return Object.fromEntries(
    Object.entries(value).map(([name, each], index) => {
      const column = columns[index]?.name === name ? columns[index] : columns.find((other) => other.name === name)
      return [name, mapScalars(each, column?.type ?? itemOf(type), map)]
    }),
  )
}
