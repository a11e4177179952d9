/** Lists the aggregates of SQL for deviations, correlations and frequencies. */
import { Decimal } from "../../core/schema/typed/decimal.js"
import type { ExactNumber } from "../../core/schema/typed/json.js"
import { type Aggregate, type AggregateFunction, complete, isIncomplete, limited } from "./aggregate.js"
import { identityOf } from "./comparisons.js"
import { textOf } from "./conversions.js"
import { doubleOf, isFiniteNumber } from "./numbers.js"
import { mapOf, type Type, types } from "./types.js"
import { neededNumber } from "./undeclared.js"
import type { Value } from "./values.js"

/** They are exact, so large values do not hide their small differences, and a removed row leaves no error. */
type Sums = readonly [count: Decimal, x: Decimal, y: Decimal, xx: Decimal, yy: Decimal, xy: Decimal]

const [zero, one] = [Decimal.from(0), Decimal.from(1)]
const noSums: Sums = [zero, zero, zero, zero, zero, zero]
/** That of the smallest double. It bounds the digits of the sums. */
const scaleMax = 340

function decimalOf(number: ExactNumber): Decimal | undefined {
  if (!isFiniteNumber(doubleOf(number))) return undefined
  const decimal = Decimal.from(number)
  return decimal.round(Math.min(decimal.scale, scaleMax))
}

function sumsOf(pair: readonly Value[]): Sums {
  const [x, y] = pair.map((value) => (value === null ? undefined : decimalOf(neededNumber(value))))
  return x && y ? [one, x, y, x.times(x), y.times(y), x.times(y)] : noSums
}

const combined = (sums: Sums, others: Sums, method: "plus" | "minus"): Sums =>
  sums.map((sum, index) => sum[method](others[index]!)) as unknown as Sums

/** Null: the values are too few, or have no spread to correlate. */
type Statistic = (sums: Sums) => number | null

const ofPairs = (pairOf: (value: Value) => readonly Value[], result: Statistic): Aggregate<Sums> => ({
  type: types.double,
  initial: noSums,
  add: (sums, value) => combined(sums, sumsOf(pairOf(value)), "plus"),
  subtract: (sums, value) => combined(sums, sumsOf(pairOf(value)), "minus"),
  merge: (sums, others) => combined(sums, others, "plus"),
  result,
})

const spread = (count: Decimal, ab: Decimal, a: Decimal, b: Decimal): number =>
  count.times(ab).minus(a.times(b)).toNumber()

const variance: Statistic = ([count, x, , xx]) =>
  count.compare(2) < 0 ? null : spread(count, xx, x, x) / count.times(count.minus(1)).toNumber()

const deviation: Statistic = (sums) => {
  const square = variance(sums)
  return square === null ? null : Math.sqrt(square)
}

const correlation: Statistic = ([count, x, y, xx, yy, xy]) => {
  const spreads = spread(count, xx, x, x) * spread(count, yy, y, y)
  return spreads === 0 ? null : spread(count, xy, x, y) / Math.sqrt(spreads)
}

const ofSample = (result: Statistic): AggregateFunction => ({
  signatures: [""],
  needsNumbers: true,
  needsFinite: true,
  create: () => ofPairs((value) => [value, 0], result),
})

type Counts = readonly (readonly [value: Value, count: number])[]

function withCounts(counts: Counts, changes: Counts): Counts {
  if (isIncomplete(counts)) return counts
  const all = new Map(counts.map((entry) => [identityOf(entry[0]), entry]))
  for (const [value, change] of changes) {
    const identity = identityOf(value)
    all.set(identity, [value, (all.get(identity)?.[1] ?? 0) + change])
  }
  return limited([...all.values()].filter(([, count]) => count > 0))
}

const counting = (
  type: Type,
  counted: (value: Value) => Value,
  result: (counts: Counts) => Value,
): Aggregate<Counts> => ({
  type,
  initial: [],
  add: (counts, value) => withCounts(counts, [[counted(value), 1]]),
  subtract: (counts, value) => withCounts(counts, [[counted(value), -1]]),
  merge: withCounts,
  result: (counts) => result(complete(counts)),
})

export const statistics: Readonly<Record<string, AggregateFunction>> = {
  STDDEV_SAMPLE: ofSample(deviation),
  STDDEV_SAMP: ofSample(deviation),
  VAR_SAMP: ofSample(variance),
  CORRELATION: {
    signatures: [""],
    needsNumbers: true,
    needsFinite: true,
    columns: "two",
    create: () => ofPairs((pair) => Object.values(pair!), correlation),
  },
  HISTOGRAM: {
    signatures: [""],
    create: (type) => counting(mapOf(types.bigint), (value) => textOf(value ?? "null", type), Object.fromEntries),
  },
  ATTR: {
    signatures: [""],
    create: (type) =>
      counting(
        type,
        (value) => value,
        (counts) => (counts.length === 1 ? counts[0]![0] : null),
      ),
  },
}
