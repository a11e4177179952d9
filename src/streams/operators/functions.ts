/** Declares the functions of users as operators see them, and refuses promises where results are needed at once. */
import { StreamsError } from "../errors.js"
import { isThenable } from "../stores/store-codec.js"

export type Mapper = (value: unknown, key: unknown) => unknown
export type Joiner = (left: unknown, right: unknown, key: unknown) => unknown
export type Adder = (aggregate: unknown, value: unknown, key: unknown) => unknown

export interface Aggregation {
  /** Undefined for `reduce`: the first value is the first aggregate. */
  readonly initial: (() => unknown) | undefined
  /** One for each grouped stream. */
  readonly adders: readonly Adder[]
  /** Combines the aggregates of two sessions. */
  readonly merge?: Adder | undefined
}

/** Returns the aggregate after a value. `aggregate` is null before the first one. */
export function added({ initial }: Aggregation, add: Adder, aggregate: unknown, value: unknown, key: unknown): unknown {
  if (aggregate !== null) return add(aggregate, value, key)
  return initial === undefined ? value : add(initial(), value, key)
}

/** The result returns null for undefined. */
export function synchronous<Parameters extends unknown[]>(
  operator: string,
  call: (...parameters: Parameters) => unknown,
): (...parameters: Parameters) => unknown {
  if (typeof call !== "function") throw new TypeError(`${operator} needs a function, not ${typeof call}`)
  return (...parameters) => {
    const result = call(...parameters)
    if (!isThenable(result)) return result ?? null
    result.then(undefined, () => {})
    throw new StreamsError(
      "ASYNCHRONOUS_FUNCTION",
      `the function of ${operator} has returned a promise. Functions of tables, joins and aggregations must be ` +
        "synchronous. Do the asynchronous work before or after them, in mapValues of a stream",
    )
  }
}
