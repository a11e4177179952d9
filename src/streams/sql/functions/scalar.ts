/** Declares what a scalar function is, and the limits of its result. */
import { compare } from "../comparisons.js"
import { Overflow } from "../numbers.js"
import type { Type } from "../types.js"
import { byRank, type Order } from "../undeclared.js"
import type { Value } from "../values.js"

export interface ScalarFunction {
  /**
   * A letter for each parameter: s text, y bytes, b bytes or text, n double, x exact number, l 64-bit integer, t time
   * in milliseconds, i Timestamp, d CalendarDate, o TimeOfDay, a array, m map, v any value, j any value with its times
   * as texts. NULL for a lower-case letter makes the result NULL. "?" starts the optional parameters, and "*" repeats
   * the last one.
   */
  readonly parameters: string
  readonly type: (args: readonly Type[]) => Type
  /** Gets values of the types of its parameters. It throws if they have no result. Undefined is NULL. */
  readonly run: (...args: never[]) => Value | undefined
  /** The parameters from this index on are patterns. If they are literals, they are checked before the query runs. */
  readonly patternsFrom?: number | undefined
  /** NaN and the infinities are results, also of finite arguments and in a lenient query. */
  readonly keepsNaN?: boolean
  /** It gets only the first argument that is not NULL. The later ones are not computed, so they cannot fail. */
  readonly takesFirstValue?: boolean
  /** The function that is called instead if an argument is BYTES. */
  readonly forBytes?: ScalarFunction
  /** Runs instead of `run` if the values that the function orders have no declared type. */
  readonly forUndeclared?: ScalarFunction["run"]
}

export type Functions = Readonly<Record<string, ScalarFunction>>
export type List = readonly Value[]

export const textCharactersMax = 1 << 24
/** Of an array that is longer than the arguments of its function. */
const itemsMax = 100_000

/** Errors: Overflow. */
export function checkItems(count: number): void {
  if (count > itemsMax) throw new Overflow(`an array would have more than ${itemsMax} items`)
}

/** Errors: Overflow. */
export function checkCharacters(count: number): void {
  if (count > textCharactersMax) throw new Overflow(`a text would have more than ${textCharactersMax} characters`)
}

export const first = ([type]: readonly Type[]): Type => type!
export const present = (values: List): NonNullable<Value>[] => values.filter((value) => value !== null)

export const scalar = (
  parameters: string,
  type: Type | ScalarFunction["type"],
  run: ScalarFunction["run"],
  patternsFrom?: number,
): ScalarFunction => ({ parameters, type: typeof type === "function" ? type : () => type, run, patternsFrom })

/** A function that orders its arguments, or the items of its first argument. */
export const ordering = (
  parameters: string,
  type: ScalarFunction["type"],
  runWith: (order: Order) => ScalarFunction["run"],
): ScalarFunction => ({ ...scalar(parameters, type, runWith(compare)), forUndeclared: runWith(byRank) })
