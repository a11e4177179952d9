/** Finds the keys to which the WHERE of a pull query limits a table. */
import { bytesOf } from "../../streams/binary.js"
import { converted } from "../../streams/sql/conversions.js"
import { keyOfValues, type Layout } from "../../streams/sql/formats.js"
import type { Expression } from "../../streams/sql/syntax.js"
import { type Column, isInteger } from "../../streams/sql/types.js"
import { isInstantText } from "../../streams/sql/undeclared.js"
import type { Value } from "../../streams/sql/values.js"

/** With more, the table is scanned. */
const keysMax = 1000

/** Only a literal that equals exactly one key counts: '5' also equals a number, and 1.0 has other bytes than 1. */
function literalFor({ type }: Column, { format }: Layout, expression: Expression): Value | undefined {
  if (expression.kind !== "literal") return undefined
  // An undeclared key can spell the same instant in many ways.
  if (type.kind === "ANY" && typeof expression.value === "string" && isInstantText(expression.value)) return undefined
  const isText = type.kind === "STRING" || (type.kind === "ANY" && format === "KAFKA")
  const fits = isText ? expression.type.kind === "STRING" : isInteger(type) && isInteger(expression.type)
  return fits ? converted(expression.value, type, expression.type, "exact") : undefined
}

/** Undefined: the column can have any value. */
function valuesOf(column: Column, key: Layout, condition: Expression): Value[] | undefined {
  if (condition.kind !== "operator") return undefined
  const { name, args } = condition
  if (name === "AND" || name === "OR") {
    const parts = args.map((each) => valuesOf(column, key, each)).filter((each) => each !== undefined)
    return name === "AND" ? parts[0] : parts.length === args.length ? parts.flat() : undefined
  }
  const index = args.findIndex(({ kind, at }) => kind === "column" && at.name === column.name)
  if (!(name === "=" && index >= 0) && !(name === "IN" && index === 0)) return undefined
  const values = args.toSpliced(index, 1).map((each) => literalFor(column, key, each))
  return values.includes(undefined) ? undefined : (values as Value[])
}

/** Undefined: all rows are needed. */
export function pullKeys(key: Layout, where: Expression | undefined): Buffer[] | undefined {
  if (where === undefined || key.schema !== undefined || key.format === "NONE") return undefined
  let keys: Value[][] = [[]]
  for (const column of key.columns) {
    const values = valuesOf(column, key, where)
    if (values === undefined || keys.length * values.length > keysMax) return undefined
    keys = keys.flatMap((start) => values.map((value) => [...start, value]))
  }
  return [...new Set(keys.map((values) => keyOfValues(key, values)!))].map((each) => bytesOf(each))
}
