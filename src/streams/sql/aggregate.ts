/** Declares what an aggregate function is, and when its group has no result. */
import { NoResult } from "./no-result.js"
import { Overflow } from "./numbers.js"
import type { Compiled } from "./resolver.js"
import type { Type } from "./types.js"
import { NeedsCast } from "./undeclared.js"
import type { Fields, Value } from "./values.js"

/** The offset of a record. With `needsTime` also its partition and its time, except in the state of 0.6. */
export type Order = number | readonly [offset: number, partition: number, time: number]

/** A store of the task, for what is too large for the state of a group. Its entries expire by their times. */
export interface SetEntries {
  /** An entry with this time lasts as long as the windows of the record in work. */
  readonly time: number
  get(key: string, time: number): number | undefined
  put(key: string, time: number, value: number): void
}

export interface Aggregate<State = unknown> {
  readonly type: Type
  readonly initial: State
  readonly needsTime?: boolean
  /** `add` gets `entries`, except in a session. It must not fail for a value. */
  readonly needsEntries?: boolean
  add(state: State, value: Value, order: Order, entries?: SetEntries): State
  merge(one: State, other: State): State
  /** Needed for a table, whose rows change. */
  subtract?(state: State, value: Value): State
  result(state: State): Value
}

export interface AggregateFunction {
  /** The literals that may follow the first argument: n a count, b a boolean. */
  readonly signatures: readonly string[]
  readonly needsNumbers?: boolean
  /** Its state cannot hold NaN or an infinity. */
  readonly needsFinite?: boolean
  /** Its argument is an array, of which it takes each item. */
  readonly takesItems?: boolean
  /** The arguments before the literals. Default: one. Several become the STRUCT of sort_col, col0, col1 and so on. */
  readonly columns?: "two" | "any"
  create(type: Type, count: number | undefined, ignoresNulls: boolean, columnCount?: number): Aggregate
}

/** The largest number of values that a function collects, as in ksqlDB. */
export const collectedMax = 1000

/** A state keeps one value beyond the limit. That marks it as incomplete, and no value is removed from it again. */
export const limited = <T>(values: readonly T[]): readonly T[] => values.slice(0, collectedMax + 1)
export const isIncomplete = (values: readonly unknown[]): boolean => values.length > collectedMax

/** Errors: Overflow. */
export function complete<T>(values: readonly T[]): readonly T[] {
  if (isIncomplete(values)) throw new Overflow(`an aggregate has collected more than ${collectedMax} values`)
  return values
}

/** The state of a group in which `refused` rows have a value that the aggregate cannot take. */
interface Spoiled {
  readonly refused: number
  readonly state: unknown
  /** Of the last one. */
  readonly reason: string
}

const isSpoiled = (state: unknown): state is Spoiled =>
  typeof state === "object" && state !== null && "refused" in state

/** In place of an argument that has failed. It passes a repartition topic, so only its field identifies it. */
const refusedField = "\0refused"
const reasonOf = (value: unknown): string | undefined =>
  (value as Partial<Record<string, string>> | null)?.[refusedField]

/** Returns a refusal if a value needs a CAST, or an operation has no result. */
function attempted<T>(work: () => T): T | Fields {
  try {
    return work()
  } catch (error) {
    if (error instanceof NeedsCast || error instanceof NoResult) return { [refusedField]: error.message }
    throw error
  }
}

export interface AggregateCall extends Compiled {
  readonly aggregate: Aggregate
}

/**
 * Makes an aggregate of a table count the rows whose argument fails, and have no result while there is one. If such a
 * change were skipped, the earlier value of its row would stay in the group for ever.
 */
export function ofTable({ type, run, aggregate }: AggregateCall): AggregateCall {
  const changed = (given: unknown, value: Value, sign: number, change: (state: unknown) => unknown): unknown => {
    const before: Spoiled = isSpoiled(given) ? given : { refused: 0, state: given, reason: "" }
    const next = reasonOf(value) === undefined ? attempted(() => change(before.state)) : value
    const reason = reasonOf(next)
    const after =
      reason === undefined ? { ...before, state: next } : { ...before, refused: before.refused + sign, reason }
    return after.refused > 0 ? after : after.state
  }
  return {
    type,
    run: (row) => attempted(() => run(row)),
    aggregate: {
      ...aggregate,
      add: (given, value, order) => changed(given, value, 1, (state) => aggregate.add(state, value, order)),
      subtract: (given, value) => changed(given, value, -1, (state) => aggregate.subtract!(state, value)),
      result: (state) => {
        if (isSpoiled(state)) throw new Overflow(`a row of the group has failed: ${state.reason}`)
        return aggregate.result(state)
      },
    },
  }
}
