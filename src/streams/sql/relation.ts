/** Declares the rows between two clauses of a query, and computes their keys. */
import type { Binary } from "../binary.js"
import { canonical } from "./comparisons.js"
import { converted } from "./conversions.js"
import type { Definition } from "./definitions.js"
import type { Compiled, Row } from "./expressions.js"
import {
  decodeKey,
  encode,
  fitsDelimited,
  fitsKafka,
  isPresumedText,
  keyOfValues,
  type Layout,
  presumedText,
} from "./formats.js"
import type { Scope } from "./scope.js"
import type { Key, Rows, RowTable, Sources } from "./sources.js"
import type { Expression } from "./syntax.js"
import { type Column, isLiteralDecimal, types } from "./types.js"
import type { Value } from "./values.js"

export interface Relation {
  readonly isTable: boolean
  /** How the keys are encoded. */
  readonly key: Layout
  /** For each column of the key, the ids of the expressions that have its value, with the preferred one first. */
  readonly keyIds: readonly (readonly string[])[]
  /** Those of `keyIds` that are NULL in the rows of an outer join that have no partner. */
  readonly optionalIds?: readonly string[]
  readonly window: Definition["window"]
  /** Adds the nodes to a topology. */
  build(sources: Sources): Rows
}

/**
 * For a table that is grouped: a row for which `compute` throws fails its record, and counts as `absent`. An update
 * computes the old row again. If that threw, skipping would lose the update, and the groups would stay wrong.
 */
export function failingOnce<T>(
  table: RowTable,
  compute: (row: Row, key: Key) => T,
  absent: T,
): (row: Row, key: Key) => T {
  table.toStream().forEach((row, key) => void (row && compute(row, key)))
  return (row, key) => {
    try {
      return compute(row, key)
    } catch {
      return absent
    }
  }
}

export const literalAsDouble = (column: Column): Column =>
  isLiteralDecimal(column.type) ? { ...column, type: types.double } : column

/** The layout of new keys: like that of the earlier ones, or JSON if their format cannot hold the columns. */
export function keyLayout({ format, isUnchecked }: Omit<Layout, "columns">, given: readonly Column[]): Layout {
  const columns = given.map(literalAsDouble)
  const fits = format === "KAFKA" ? fitsKafka(columns) : format === "DELIMITED" && fitsDelimited(columns)
  if (format === "NONE") return keyLayout({ format: "KAFKA" }, columns)
  return { format: fits ? format : "JSON", columns, isUnchecked }
}

/** The key of the partner in a join. Null: no key is equal to the value, as 1.5 is not the key 1. */
function partnerKey(layout: Layout, value: Value): Binary | null {
  return encode(layout, [converted(canonical(value), layout.columns[0]!.type, types.any, "exact") ?? null], "key")
}

export const keyOfTerm =
  (layout: Layout, { run }: Compiled) =>
  (row: Row): Binary | null =>
    partnerKey(layout, run(row))

/** Throws for a key that is no text, because another format would change it. */
function valuesOfKey(layout: Layout, key: Binary | null): Value[] {
  const values = decodeKey(layout, key)
  return isPresumedText(layout) ? values.map(presumedText) : values
}

export const joinedKey = (key: Binary | null, from: Layout, to: Layout): Binary | null =>
  partnerKey(to, valuesOfKey(from, key)[0]!)

export const transcoded = (key: Binary | null, from: Layout, to: Layout): Binary | null =>
  key === null ? null : keyOfValues(to, valuesOfKey(from, key))

/** Returns a function that names results without an alias, as ksqlDB does. */
export function namer(scope: Scope): (expression: Expression) => string {
  const taken = new Set(
    scope.sources.flatMap(({ definition: { key, value } }) =>
      [...key.columns, ...value.columns].map(({ name }) => name),
    ),
  )
  let next = 0
  return (expression) => {
    if (expression.kind === "column") {
      const { name: spelled, sources, isFromSchema } = scope.column(expression.at, expression.qualifier)
      const name = isFromSchema ? expression.at.name : spelled
      return sources.length === 1 && scope.isShared(name) ? `${sources[0]!.alias.name}_${name}` : name
    }
    if (expression.kind !== "field") {
      while (taken.has(`KSQL_COL_${next}`)) next++
      return `KSQL_COL_${next++}`
    }
    const base = expression.at.name
    let name = base
    for (let count = 1; taken.has(name); count++) name = `${base}_${count}`
    taken.add(name)
    return name
  }
}
