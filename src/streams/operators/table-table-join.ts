/** Joins two tables by their keys: an update of one side looks up the row of the other. */
import { type Message, message, type Processor, type Step } from "../engine/step.js"
import type { Joiner } from "./functions.js"
import type { Rows, SelfJoinRows } from "./self-join.js"
import type { Lookup } from "./stream-table-join.js"

export interface TablesJoin {
  /** Whether a row of that side has a result without a partner. */
  readonly keepsLeft: boolean
  readonly keepsRight: boolean
  readonly joiner: Joiner
}

const hasResult = ({ keepsLeft, keepsRight }: TablesJoin, left: unknown, right: unknown): boolean =>
  left === null ? right !== null && keepsRight : right !== null || keepsLeft

/** The result for two rows. Null stands for a missing row. */
const joined = (join: TablesJoin, left: unknown, right: unknown, key: unknown): unknown =>
  hasResult(join, left, right) ? join.joiner(left, right, key) : null

export const joinedLookup =
  (join: TablesJoin, left: Lookup, right: Lookup): Lookup =>
  (key) => {
    const [leftRow, rightRow] = [left(key), right(key)]
    const value = joined(join, leftRow?.value ?? null, rightRow?.value ?? null, key)
    if (value === null) return undefined
    return { value, timestamp: Math.max(leftRow?.timestamp ?? -1, rightRow?.timestamp ?? -1) }
  }

export function joinTables(
  step: Step,
  join: TablesJoin,
  [left, right]: readonly [Lookup, Lookup],
  { sendsOld, selfJoin }: { readonly sendsOld: boolean; readonly selfJoin: SelfJoinRows | undefined },
  send: (update: Message) => void,
): Processor[] {
  return [true, false].map((isLeft) => ({ key, value, old, timestamp, headers, isLatest }) => {
    if (key === null) return step.drop("null key")
    if (!isLatest) return step.drop("older version")
    const row = (isLeft ? right : left)(key)
    const isKept = isLeft ? join.keepsLeft : join.keepsRight
    const other = row?.value ?? null
    const rowsWith = (own: unknown): Rows => (isLeft ? [own, other] : [other, own])
    const result = (rows: Rows): unknown => joined(join, rows[0], rows[1], key)
    const after = rowsWith(value)
    const before = selfJoin?.replace(key, after) ?? rowsWith(old)
    if (row === undefined && (!isKept || (value === null && old === null)) && !hasResult(join, ...before)) return
    const time = Math.max(timestamp, row?.timestamp ?? -1)
    send(message(key, result(after), time, headers, sendsOld ? result(before) : null))
  })
}
