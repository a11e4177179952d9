/** Ends a statement that keeps the thread of a server from its other requests. */
import { ClientError } from "../../client/errors.js"
import { aggregateFunctions } from "../../streams/sql/aggregates.js"
import type { Expression, Select } from "../../streams/sql/syntax.js"
import type { RunOptions } from "./run.js"

const workMsMax = 3_000

const mayBeSlow = (each: Expression): boolean =>
  (each.kind === "call" && !aggregateFunctions.has(each.name)) ||
  (each.kind === "operator" && each.name.includes("LIKE")) ||
  each.args.some(mayBeSlow)

export const expressionsOf = ({ items, joins, where, groupBy, partitionBy, having }: Select): Expression[] => [
  ...items.flatMap((item) => ("expression" in item ? item.expression : [])),
  ...joins.map(({ on }) => on),
  ...[where ?? [], groupBy, partitionBy, having ?? []].flat(),
]

/** Each limited call starts a thread, so only functions and LIKE have the limit. Errors of a call: ClientError. */
export function timeLimit({ env, application }: RunOptions, all: readonly Expression[]): <T>(work: () => T) => T {
  const { runWithin } = env
  if (runWithin === undefined || application !== undefined || !all.some(mayBeSlow)) return (work) => work()
  return <T>(work: () => T): T => {
    const results: T[] = []
    runWithin(workMsMax, () => results.push(work()))
    if (results.length > 0) return results[0]!
    const reason = `the statement needs more than ${workMsMax / 1000} s for one record`
    throw new ClientError("QUERY_LIMIT", `${reason}. Use ottla query without a server`, false)
  }
}
