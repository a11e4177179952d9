/** Declares what an aggregate function is. */
import type { Type } from "./types.js"
import type { Value } from "./values.js"

export interface Aggregate<State = unknown> {
  readonly type: Type
  readonly initial: State
  /** `order` increases with the records of a key. It decides between two sessions that are merged. */
  add(state: State, value: Value, order: number): State
  merge(one: State, other: State): State
  /** Needed for a table, whose rows change. */
  subtract?(state: State, value: Value): State
  result(state: State): Value
}

export interface AggregateFunction {
  /** The literals that may follow the first argument: n a count, b a boolean. */
  readonly signatures: readonly string[]
  readonly needsNumbers?: boolean
  /** Its argument is an array, of which it takes each item. */
  readonly takesItems?: boolean
  /** The arguments before the literals. Default: one. Several become the STRUCT of sort_col, col0, col1 and so on. */
  readonly columns?: "two" | "any"
  create(type: Type, count: number | undefined, ignoresNulls: boolean, columnCount?: number): Aggregate
}

/** The largest number of values that a function collects, as in ksqlDB. */
export const collectedMax = 1000
