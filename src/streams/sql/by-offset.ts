/** Declares EARLIEST_BY_OFFSET and LATEST_BY_OFFSET. */
import type { Aggregate, AggregateFunction, Order } from "./aggregate.js"
import { arrayOf } from "./types.js"
import type { Value } from "./values.js"

type Entries = readonly (readonly [order: Order, value: Value])[]

const offsetOf = (order: Order): number => (typeof order === "number" ? order : order[0])

/**
 * Compares records of different partitions by their times, because those arrive in any order. Undefined: they are of
 * the same partition, or that is not known.
 */
function acrossPartitions(one: Order, other: Order): number | undefined {
  if (typeof one === "number" || typeof other === "number" || one[1] === other[1]) return undefined
  return one[2] - other[2] || one[1] - other[1]
}

export const byOffset = (isLatest: boolean): AggregateFunction => ({
  signatures: ["", "b", "n", "nb"],
  create: (type, count, ignoresNulls) => {
    const kept = (entries: Entries): Entries => (isLatest ? entries.slice(-(count ?? 1)) : entries.slice(0, count ?? 1))
    const aggregate: Aggregate<Entries> = {
      type: count === undefined ? type : arrayOf(type),
      initial: [],
      needsTime: true,
      add: (entries, value, order) => {
        if (value === null && ignoresNulls) return entries
        const index = entries.findLastIndex(([each]) => (acrossPartitions(each, order) ?? -1) < 0) + 1
        return kept([...entries.slice(0, index), [order, value], ...entries.slice(index)])
      },
      merge: (one, other) =>
        kept([...one, ...other].sort(([a], [b]) => acrossPartitions(a, b) ?? offsetOf(a) - offsetOf(b))),
      result: (entries) => (count === undefined ? (entries[0]?.[1] ?? null) : entries.map(([, value]) => value)),
    }
    return aggregate as Aggregate
  },
})
