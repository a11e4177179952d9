/** Declares the values and types of SQL, and converts and compares values. */
import { doubleText } from "../../base/java-double.js"
import { parseTime, timeText } from "./times.js"

export type Value = null | boolean | number | string | readonly Value[] | Fields
export interface Fields {
  readonly [name: string]: Value
}

/** ANY is the type of a field of JSON that no statement has declared. NULL is the type of the literal. */
export type Type =
  | { readonly kind: "ANY" | "NULL" | "BOOLEAN" | "INT" | "BIGINT" | "DOUBLE" | "STRING" | "TIMESTAMP" }
  | { readonly kind: "ARRAY" | "MAP"; readonly item: Type }
  | { readonly kind: "STRUCT"; readonly fields: readonly Column[] }

export interface Column {
  readonly name: string
  readonly type: Type
}

export const types = {
  any: { kind: "ANY" },
  null: { kind: "NULL" },
  boolean: { kind: "BOOLEAN" },
  int: { kind: "INT" },
  bigint: { kind: "BIGINT" },
  double: { kind: "DOUBLE" },
  string: { kind: "STRING" },
  timestamp: { kind: "TIMESTAMP" },
} as const satisfies Record<string, Type>

export const arrayOf = (item: Type): Type => ({ kind: "ARRAY", item })
export const itemOf = (type: Type): Type => ("item" in type ? type.item : types.any)
export const isInteger = ({ kind }: Type): boolean => kind === "INT" || kind === "BIGINT"
export const isNumeric = (type: Type): boolean => isInteger(type) || type.kind === "DOUBLE"
/** False if only the value shows what it is. */
export const isKnown = ({ kind }: Type): boolean => kind !== "ANY" && kind !== "NULL"
export const isList = (value: Value): value is readonly Value[] => Array.isArray(value)
export const isFields = (value: Value): value is Fields => typeof value === "object" && value !== null && !isList(value)

/** The type that can hold the values of all these types. */
export function commonType(all: readonly Type[]): Type {
  const given = all.filter(({ kind }) => kind !== "NULL")
  const [first = types.null] = given
  if (given.every(({ kind }) => kind === first.kind)) return first
  if (given.every(isInteger)) return types.bigint
  return given.every(isNumeric) ? types.double : types.any
}

/** Reads only own fields. Unless `isExact`, a field also matches if its name in upper case is that of `name`. */
export function fieldOf(value: Value, name: string, isExact: boolean): Value | undefined {
  if (!isFields(value)) return undefined
  if (Object.hasOwn(value, name)) return value[name]
  if (isExact) return undefined
  const upper = name.toUpperCase()
  for (const each of Object.keys(value)) if (each.toUpperCase() === upper) return value[each]
  return undefined
}

/** The field of a declared name. A name with lower-case letters was in quotes. */
export const declaredField = (value: Value, name: string): Value =>
  fieldOf(value, name, name !== name.toUpperCase()) ?? null

/** Numbers, and texts that are numbers. */
export function numberOf(value: Value): number | undefined {
  if (typeof value === "number") return value
  if (typeof value !== "string") return undefined
  return /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i.test(value.trim()) ? Number(value) : undefined
}

export function textOf(value: NonNullable<Value>, type: Type = types.any): string {
  if (typeof value === "object") return JSON.stringify(value)
  if (typeof value !== "number") return String(value)
  if (type.kind === "TIMESTAMP") return timeText(value, "yyyy-MM-dd'T'HH:mm:ss.SSS") ?? String(value)
  return type.kind === "DOUBLE" ? doubleText(value) : String(value)
}

function booleanOf(value: Value): boolean | undefined {
  if (typeof value !== "string") return typeof value === "boolean" ? value : undefined
  const text = value.trim().toLowerCase()
  if (text === "") return undefined
  if ("true".startsWith(text) || "yes".startsWith(text)) return true
  return "false".startsWith(text) || "no".startsWith(text) ? false : undefined
}

/** Undefined: the value cannot have this type. */
export function converted(value: Value, to: Type, from: Type = types.any): Value | undefined {
  if (value === null) return null
  switch (to.kind) {
    case "ANY":
    case "NULL":
      return value
    case "BOOLEAN":
      return booleanOf(value)
    case "STRING":
      return textOf(value, from)
    case "DOUBLE":
      return numberOf(value)
    case "TIMESTAMP":
      return (typeof value === "string" ? parseTime(value) : undefined) ?? converted(value, types.bigint)
    case "INT":
    case "BIGINT": {
      const whole = Math.trunc(numberOf(value) ?? Number.NaN) + 0
      return (to.kind === "INT" ? (whole | 0) === whole : Number.isSafeInteger(whole)) ? whole : undefined
    }
    case "ARRAY": {
      const items = isList(value) ? value.map((each) => converted(each, to.item, itemOf(from))) : [undefined]
      return items.includes(undefined) ? undefined : (items as Value[])
    }
    default: {
      if (!isFields(value)) return undefined
      const entries =
        to.kind === "STRUCT"
          ? to.fields.map(({ name, type }) => [name, converted(declaredField(value, name), type)] as const)
          : Object.entries(value).map(([name, each]) => [name, converted(each, to.item, itemOf(from))] as const)
      return entries.some(([, each]) => each === undefined) ? undefined : (Object.fromEntries(entries) as Fields)
    }
  }
}

const sorted = (_name: string, value: Value): Value =>
  isFields(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value

/** The same text for equal values. */
export const identityOf = (value: Value): string =>
  typeof value === "object" ? JSON.stringify(value, sorted) : JSON.stringify(value)

/** Negative, 0 or positive. NaN: the values differ and have no order. A text is converted to the other's type. */
export function compare(one: NonNullable<Value>, other: NonNullable<Value>): number {
  if (typeof one === "object" || typeof other === "object")
    return identityOf(one) === identityOf(other) ? 0 : Number.NaN
  if (typeof one === typeof other) return one < other ? -1 : one > other ? 1 : one === other ? 0 : Number.NaN
  const convert = typeof one === "boolean" || typeof other === "boolean" ? booleanOf : numberOf
  const [a, b] = [convert(one), convert(other)]
  return a === undefined || b === undefined ? Number.NaN : compare(a, b)
}

export const distinct = (values: readonly Value[]): Value[] => [
  ...new Map(values.map((value) => [identityOf(value), value])).values(),
]
