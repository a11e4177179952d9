/** Joins two tables by their keys: an update of one side looks up the row of the other. */
import { type Message, message, type Processor, type Step } from "../engine/step.js"
import type { Joiner } from "./functions.js"
import type { Lookup } from "./stream-table-join.js"

export interface TablesJoin {
  /** Whether a row of that side has a result without a partner. */
  readonly keepsLeft: boolean
  readonly keepsRight: boolean
  readonly joiner: Joiner
}

/** The result for two rows. Null stands for a missing row. */
function joined({ keepsLeft, keepsRight, joiner }: TablesJoin, left: unknown, right: unknown, key: unknown): unknown {
  const exists = left === null ? right !== null && keepsRight : right !== null || keepsLeft
  return exists ? joiner(left, right, key) : null
}

export const joinedLookup =
  (join: TablesJoin, left: Lookup, right: Lookup): Lookup =>
  (key) => {
    const [leftRow, rightRow] = [left(key), right(key)]
    const value = joined(join, leftRow?.value ?? null, rightRow?.value ?? null, key)
    if (value === null) return undefined
    return { value, timestamp: Math.max(leftRow?.timestamp ?? -1, rightRow?.timestamp ?? -1) }
  }

/**
 * `sharesStore`: both sides come from one table. Then a delete finds the other side deleted too, although the result
 * still exists.
 */
export function joinTables(
  step: Step,
  join: TablesJoin,
  [left, right]: readonly [Lookup, Lookup],
  { sendsOld, sharesStore }: { readonly sendsOld: boolean; readonly sharesStore: boolean },
  send: (update: Message) => void,
): Processor[] {
  return [true, false].map((isLeft) => ({ key, value, old, timestamp, headers, isLatest }) => {
    if (key === null) return step.drop("null key")
    if (!isLatest) return step.drop("older version")
    const row = (isLeft ? right : left)(key)
    const isKept = isLeft ? join.keepsLeft : join.keepsRight
    if (row === undefined && (!isKept || (value === null && old === null))) {
      if (sharesStore && isLeft && !isKept && value === null && old !== null)
        send(message(key, null, timestamp, headers))
      return
    }
    const other = row?.value ?? null
    const result = (own: unknown): unknown => (isLeft ? joined(join, own, other, key) : joined(join, other, own, key))
    const time = Math.max(timestamp, row?.timestamp ?? -1)
    send(message(key, result(value), time, headers, sendsOld ? result(old) : null))
  })
}
