/** Calculates the expressions of INSERT ... VALUES, which have no columns. */
import { losesMeaning, withDoubles } from "../../streams/sql/assignment.js"
import { converted } from "../../streams/sql/conversions.js"
import { SqlError } from "../../streams/sql/errors.js"
import { compile, type Resolver } from "../../streams/sql/expressions.js"
import { NoResult } from "../../streams/sql/no-result.js"
import { Overflow } from "../../streams/sql/numbers.js"
import type { Expression } from "../../streams/sql/syntax.js"
import {
  type Column,
  columnsIn,
  findColumn,
  isKnown,
  isNumeric,
  itemOf,
  type Type,
  types,
  typeText,
} from "../../streams/sql/types.js"
import { NeedsCast } from "../../streams/sql/undeclared.js"
import type { Value } from "../../streams/sql/values.js"

const resolverAt = (nowMs: number): Resolver => ({
  isLenient: false,
  resolve: ({ kind, at }) => {
    if (kind === "column") throw new SqlError(at, "VALUES cannot use a column. A text needs single quotes")
    return kind === "now" ? { type: types.timestamp, run: () => nowMs } : undefined
  },
  warn: (at, reason) => {
    throw new SqlError(at, reason)
  },
  sighting: (_, at) => {
    throw new SqlError(at, "this field is unknown")
  },
})

/** As in ksqlDB, a number can become another number, and a text a time. All else needs CAST. */
function isAssignable(from: Type, to: Type): boolean {
  if (!isKnown(from) || !isKnown(to) || (isNumeric(from) && isNumeric(to))) return true
  if (from.kind !== to.kind) return from.kind === "STRING" && ["TIMESTAMP", "DATE", "TIME"].includes(to.kind)
  if ("item" in from) return isAssignable(from.item, itemOf(to))
  return columnsIn(from).every(({ name, type }) => {
    const field = findColumn(columnsIn(to), name, true) ?? findColumn(columnsIn(to), name, false)
    return field !== undefined && isAssignable(type, field.type)
  })
}

/** Errors: SqlError. */
export function constantFor({ name, type }: Column, expression: Expression, nowMs: number): Value {
  const compiled = compile(expression, resolverAt(nowMs))
  try {
    const given = compiled.run([])
    const value = converted(withDoubles(given, type), type, compiled.type, "exact")
    if (value !== undefined && isAssignable(compiled.type, type) && !losesMeaning(given, type)) return value
  } catch (error) {
    if (error instanceof NoResult) throw new SqlError(expression.at, error.message)
    if (!(error instanceof Overflow || error instanceof NeedsCast)) throw error
  }
  throw new SqlError(expression.at, `this value does not fit the column ${name} of the type ${typeText(type)}`)
}
