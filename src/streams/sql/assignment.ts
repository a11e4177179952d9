/** Decides which values and types an INSERT can write without changing them. */
import { Decimal } from "../../core/schema/typed/decimal.js"
import { dayNanos } from "../../core/schema/typed/times.js"
import { timestampOf } from "./times.js"
import { type Column, columnsIn, findColumn, isKnown, itemOf, type Type, types, typeText } from "./types.js"
import { isFields, isList, type Value } from "./values.js"

function fieldType(type: Type, name: string): Type | undefined {
  if (type.kind !== "STRUCT") return itemOf(type)
  return (findColumn(type.fields, name, true) ?? findColumn(type.fields, name, false))?.type
}

/** Whether even an "exact" conversion would drop a field or a time of day, or take a number in a wrong unit. */
export function losesMeaning(value: Value, to: Type | undefined, from: Type = types.any): boolean {
  if (value === null || to === undefined) return value !== null
  if (isList(value)) return value.some((each) => losesMeaning(each, itemOf(to), itemOf(from)))
  if (isFields(value))
    return Object.entries(value).some(([name, each]) => losesMeaning(each, fieldType(to, name), fieldType(from, name)))
  if (from.kind === "TIMESTAMP") return to.kind === "DATE" || to.kind === "TIME"
  if (typeof value !== "string") return false
  if (to.kind === "DATE") return (timestampOf(value)?.nanos ?? 0n) % dayNanos !== 0n
  return to.kind === "TIMESTAMP" && !/^(\d{4}$|[+-]?\d{4,}-)/.test(value)
}

/** A fraction for a DOUBLE means the nearest one. */
export function withDoubles(value: Value, to: Type = types.any): Value {
  if (isList(value)) return value.map((each) => withDoubles(each, itemOf(to)))
  if (isFields(value))
    return Object.fromEntries(
      Object.entries(value).map(([name, each]) => [name, withDoubles(each, fieldType(to, name))]),
    )
  return to.kind === "DOUBLE" && value instanceof Decimal && Math.abs(value.toNumber()) < 2 ** 53
    ? value.toNumber()
    : value
}

/** `isLoose`: an unknown type fits any other. */
export function areSameColumns(given: readonly Column[], wanted: readonly Column[], isLoose: boolean): boolean {
  const isSame = (one: Type, other: Type): boolean => {
    if (typeText(one) !== typeText(other))
      return !(isKnown(one) && isKnown(other)) && (isLoose || other.kind === "STRING")
    return "item" in one ? isSame(one.item, itemOf(other)) : areSameColumns(columnsIn(one), columnsIn(other), isLoose)
  }
  return (
    given.length === wanted.length &&
    given.every(({ name, type }, at) => name === wanted[at]!.name && isSame(type, wanted[at]!.type))
  )
}

function fullTypeText(type: Type): string {
  if (type.kind === "STRUCT") return `STRUCT<${columnsText(type.fields)}>`
  return "item" in type
    ? `${type.kind}<${type.kind === "MAP" ? "STRING, " : ""}${fullTypeText(type.item)}>`
    : typeText(type)
}

export const columnsText = (columns: readonly Column[]): string =>
  columns.map(({ name, type }) => `${name} ${fullTypeText(type)}`).join(", ")
