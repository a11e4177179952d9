/** Declares compiled expressions, and what the compiler needs of the query around them. */
import type { Place } from "./errors.js"
import type { Sighting } from "./sightings.js"
import type { Expression } from "./syntax.js"
import type { Token } from "./tokens.js"
import type { Column, Type } from "./types.js"
import type { Value } from "./values.js"

/** A part for each source, which is null if a join has found no partner. */
export type Row = readonly (readonly Value[] | null)[]

export interface Compiled {
  readonly type: Type
  readonly run: (row: Row) => Value
}

/** Compiles the expressions whose meaning depends on their place: columns, aggregates and the keys of groups. */
export interface Resolver {
  /** The query was saved before version 3: an operation without a result is NULL. */
  readonly isLenient: boolean
  resolve(expression: Expression): Compiled | undefined
  /** Tells the user why a result is NULL. */
  warn(at: Place, reason: string): void
  /** The same object for each use of the field `id`. */
  sighting(id: string, at: Token, inSchema: readonly Column[]): Sighting
  /** Wraps an operation that can fail. */
  guarded?(at: Place, operation: Compiled): Compiled
}
