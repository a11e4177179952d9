/** Lists the aggregate functions of SQL. Each of their states has a bounded size. */
import { createHash } from "node:crypto"
import type { ExactNumber } from "../../core/schema/typed/json.js"
import { type Aggregate, type AggregateFunction, complete, isIncomplete, limited } from "./aggregate.js"
import { byOffset } from "./by-offset.js"
import { compare, distinct, identityOf } from "./comparisons.js"
import { countDistinct } from "./count-distinct.js"
import { present } from "./functions/scalar.js"
import { calculate, doubleOf, isNumber } from "./numbers.js"
import { statistics } from "./statistics.js"
import { arrayOf, columnsIn, isInteger, isKnown, itemOf, type Type, types } from "./types.js"
import { byMeaning, byRank, bySpelling, isUndeclared, neededNumber, orderable, refuse } from "./undeclared.js"
import { type Fields, isList, type Value } from "./values.js"

type List = readonly Value[]
const aggregate = <State>(definition: Aggregate<State>): Aggregate => definition
const same = (state: Value): Value => state

/** No count of records has more digits, so a sum of decimals cannot overflow. */
const countDigitsMax = 19

function sumType(type: Type): Type {
  if (type.kind !== "DECIMAL" || type.size === undefined) return isKnown(type) ? type : types.any
  return { ...type, size: { ...type.size, precision: type.size.precision + countDigitsMax } }
}

const counting = aggregate<number>({
  type: types.bigint,
  initial: 0,
  add: (count, value) => (value === null ? count : count + 1),
  subtract: (count, value) => (value === null ? count : count - 1),
  merge: (one, other) => one + other,
  result: same,
})

/** `count` is the number of values in the sum. A sum that was stored without it is a plain number, and never NULL. */
type Total = readonly [sum: ExactNumber, count: number] | ExactNumber

/**
 * Adds the numbers that `amount` finds in the values. Without any, the result is NULL. The state has all digits, so it
 * lacks no value if the result overflows for a time.
 */
function totalling(
  type: Type,
  summed: Type,
  amount: (value: NonNullable<Value>) => ExactNumber | undefined,
  result: (sum: ExactNumber, count: number) => Value,
): Aggregate {
  const sumOf = (total: Total): ExactNumber => (isNumber(total) ? total : total[0])
  const change = (total: Total, value: Value, sign: number): Total => {
    const number = value === null ? undefined : amount(value)
    if (number === undefined) return total
    const sum = calculate(sign > 0 ? "+" : "-", sumOf(total), number, summed)
    return isNumber(total) ? sum : [sum, total[1] + sign]
  }
  return aggregate<Total>({
    type,
    initial: [0, 0],
    add: (total, value) => change(total, value, 1),
    subtract: (total, value) => change(total, value, -1),
    merge: (one, other) => {
      const sum = calculate("+", sumOf(one), sumOf(other), summed)
      return isNumber(one) || isNumber(other) ? sum : [sum, one[1] + other[1]]
    },
    result: (total) => (isNumber(total) ? result(total, 1) : total[1] === 0 ? null : result(total[0], total[1])),
  })
}

const summing = (type: Type, amount: (value: NonNullable<Value>) => ExactNumber | undefined): Aggregate =>
  isInteger(type)
    ? totalling(type, types.any, amount, (sum) => calculate("+", sum, 0, type))
    : totalling(type, type, amount, same)

function sumOfItems(list: Value): ExactNumber | undefined {
  const numbers = isList(list) ? present(list).map(neededNumber) : refuse(list, "an array")
  return numbers.length === 0 ? undefined : numbers.reduce((sum, each) => calculate("+", sum, each, types.any), 0)
}

function average(type: Type): Aggregate {
  const summed = type.kind === "DOUBLE" ? type : types.any
  return totalling(types.double, summed, neededNumber, (sum, count) => doubleOf(calculate("/", sum, count, summed)))
}

function extreme(type: Type, sign: number): Aggregate {
  const [order, first] = isUndeclared(type) ? [byRank, orderable] : [compare, same]
  const add = (best: Value, value: Value): Value =>
    best === null ? first(value) : value !== null && sign * order(value, best) > 0 ? value : best
  return aggregate<Value>({ type, initial: null, add, merge: add, result: same })
}

function collecting(type: Type, merge: (one: List, other: List) => List): Aggregate<List> {
  return { type: arrayOf(type), initial: [], add: (list, value) => merge(list, [value]), merge, result: complete }
}

/** If the values `areRows`, their column sort_col ranks them. */
function top(type: Type, count: number, chosen: (list: List) => List, areRows = false): Aggregate {
  const rank = areRows ? (row: Value): Value => (row as Fields).sort_col! : same
  const isOpen = isUndeclared(areRows ? columnsIn(type)[0]!.type : type)
  const check = isOpen ? orderable : same
  const descending = isOpen
    ? (a: Value, b: Value): number => byMeaning(rank(b)!, rank(a)!) || bySpelling(b!, a!)
    : (a: Value, b: Value): number => compare(rank(b)!, rank(a)!) || 0
  return collecting(type, (one, other) =>
    chosen([...one, ...other])
      .filter((value) => check(rank(value)) !== null)
      .sort(descending)
      .slice(0, count),
  )
}

/** Up to this number of values, APPROX_COUNT_DISTINCT keeps their hashes and is exact. Then it uses HyperLogLog. */
const exactCountMax = 1000
const registerCount = 1 << 14
/** A register is a printable character, so that JSON needs one byte for it. */
const emptyRegister = 48
/** Hashes of 48 bits, or the registers. */
type Distinct = readonly number[] | string

function withHashes(state: Distinct, hashes: readonly number[]): Distinct {
  if (typeof state !== "string") {
    const all = [...state, ...hashes.filter((hash) => !state.includes(hash))]
    return all.length <= exactCountMax ? all : withHashes(String.fromCharCode(emptyRegister).repeat(registerCount), all)
  }
  const registers = Buffer.from(state, "latin1")
  for (const hash of hashes) {
    const index = Math.floor(hash / 2 ** 32) % registerCount
    registers[index] = Math.max(registers[index]!, emptyRegister + Math.clz32(hash) + 1)
  }
  return registers.toString("latin1")
}

function estimate(registers: string): number {
  let [sum, empty] = [0, 0]
  for (let index = 0; index < registerCount; index++) {
    const rank = registers.charCodeAt(index) - emptyRegister
    sum += 1 / (1 << Math.min(rank, 30))
    if (rank === 0) empty++
  }
  const raw = (0.7213 * registerCount ** 2) / sum
  return Math.round(raw <= 2.5 * registerCount && empty > 0 ? registerCount * Math.log(registerCount / empty) : raw)
}

const estimatedCount = aggregate<Distinct>({
  type: types.bigint,
  initial: [],
  add: (state, value) =>
    value === null
      ? state
      : withHashes(state, [createHash("sha256").update(identityOf(value)).digest().readUIntBE(0, 6)]),
  merge: (one, other) => {
    if (typeof other !== "string") return withHashes(one, other)
    if (typeof one !== "string") return withHashes(other, one)
    return [...one].map((register, index) => (register > other[index]! ? register : other[index])).join("")
  },
  result: (state) => (typeof state === "string" ? estimate(state) : state.length),
})

const plain = (create: (type: Type) => Aggregate): AggregateFunction => ({ signatures: [""], create })

const table: Record<string, AggregateFunction> = {
  COUNT: plain(() => counting),
  COUNT_DISTINCT: plain(() => countDistinct),
  APPROX_COUNT_DISTINCT: plain(() => estimatedCount),
  SUM: { ...plain((type) => summing(sumType(type), neededNumber)), needsNumbers: true },
  SUM_LIST: { ...plain((type) => summing(sumType(itemOf(type)), sumOfItems)), needsNumbers: true, takesItems: true },
  ...statistics,
  AVG: { ...plain(average), needsNumbers: true },
  MIN: plain((type) => extreme(type, -1)),
  MAX: plain((type) => extreme(type, 1)),
  EARLIEST_BY_OFFSET: byOffset(false),
  LATEST_BY_OFFSET: byOffset(true),
  COLLECT_LIST: plain((type) =>
    aggregate<List>({
      ...collecting(type, (one, other) => limited([...one, ...other])),
      subtract: (list, value) => {
        if (isIncomplete(list)) return list
        const last = list.map(identityOf).lastIndexOf(identityOf(value))
        return list.filter((_, index) => index !== last)
      },
    }),
  ),
  COLLECT_SET: plain((type) => collecting(type, (one, other) => limited(distinct([...one, ...other])))),
  TOPK: {
    signatures: ["n"],
    columns: "any",
    create: (type, count, _, columnCount = 1) => top(type, count!, (list) => list, columnCount > 1),
  },
  TOPKDISTINCT: { signatures: ["n"], create: (type, count) => top(type, count!, distinct) },
}

export const aggregateFunctions: ReadonlyMap<string, AggregateFunction> = new Map(Object.entries(table))
