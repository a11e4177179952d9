/** Declares the rows between two clauses of a query, and computes their keys. */
import type { Binary } from "../binary.js"
import type { Definition } from "./definitions.js"
import type { Compiled, Row } from "./expressions.js"
import { decodeKey, encode, type Format, fitsDelimited, fitsKafka, type Layout } from "./formats.js"
import type { Scope } from "./scope.js"
import type { Rows, Sources } from "./sources.js"
import type { Expression } from "./syntax.js"
import { type Column, converted, type Value } from "./values.js"

export interface Relation {
  readonly isTable: boolean
  /** How the keys are encoded. */
  readonly key: Layout
  /** For each column of the key, the ids of the expressions that have its value, with the preferred one first. */
  readonly keyIds: readonly (readonly string[])[]
  readonly window: Definition["window"]
  /** Adds the nodes to a topology. */
  build(sources: Sources): Rows
}

/** The layout of new keys: JSON if the format cannot hold the columns. */
export function keyLayout(format: Format, columns: readonly Column[]): Layout {
  const fits = format === "KAFKA" ? fitsKafka(columns) : format === "DELIMITED" && fitsDelimited(columns)
  if (format === "NONE") return keyLayout("KAFKA", columns)
  return { format: fits ? format : "JSON", columns }
}

export function keyOfValues(layout: Layout, values: readonly Value[]): Binary | null {
  const typed = layout.columns.map(({ type }, index) => converted(values[index] ?? null, type) ?? null)
  return encode(layout, typed, "key")
}

export const keyOfTerm =
  (layout: Layout, { run }: Compiled) =>
  (row: Row): Binary | null => {
    const value = run(row)
    const typed = converted(value, layout.columns[0]!.type) ?? null
    // 1.5 is not the key 1.
    return typeof value === "number" && typeof typed === "number" && typed !== value
      ? null
      : encode(layout, [typed], "key")
  }

export const transcoded = (key: Binary | null, from: Layout, to: Layout): Binary | null =>
  key === null ? null : keyOfValues(to, decodeKey(from, key))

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
      const { name, sources } = scope.column(expression.at, expression.qualifier)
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
