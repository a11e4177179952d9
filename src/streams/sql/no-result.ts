/**
 * Decides what becomes of an operation that has no result for its input, such as a division by 0.
 *
 * It fails the record, as it fails the statement in PostgreSQL. A query that was saved before version 3 gets NULL.
 */
import type { Resolver } from "./resolver.js"
import { type Expression, expressionText } from "./syntax.js"
import type { Value } from "./values.js"

/** The failure of a record, unless it is inside TRY. */
export class NoResult extends Error {}

/** A function throws it, because it does not know its place in the query. */
export class BadInput extends Error {
  constructor(
    reason: string,
    /** The result in a lenient query. */
    readonly lenientResult: Value = null,
  ) {
    super(reason)
  }
}

/** Errors: BadInput. */
export function badInput(reason: string, lenientResult?: Value): never {
  throw new BadInput(reason, lenientResult)
}

export const outOfRange = "it would be NaN or infinite"

/** For one operation of a query. */
export interface Rules {
  readonly isLenient: boolean
  /** Errors: NoResult, unless the query is lenient. */
  noResult(reason: string, remedy?: string): null
}

export const rulesFor = (expression: Expression, resolver: Resolver): Rules => ({
  isLenient: resolver.isLenient,
  noResult: (reason, remedy = "put it into TRY(...)") => {
    if (!resolver.isLenient)
      throw new NoResult(`${expressionText(expression)} has no result: ${reason}. To get NULL, ${remedy}`)
    resolver.warn(expression.at, `${reason}, so this is NULL`)
    return null
  },
})

/** Makes the result NULL if any operation inside it has none. */
export const tried =
  <T>(run: (input: T) => Value) =>
  (input: T): Value => {
    try {
      return run(input)
    } catch (error) {
      if (error instanceof NoResult) return null
      throw error
    }
  }
