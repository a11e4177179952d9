/** Lists the aggregate functions of SQL. Each of their states has a bounded size. */
import { createHash } from "node:crypto"
import type { ExactNumber } from "../../core/schema/typed/json.js"
import { type Aggregate, type AggregateFunction, complete, isIncomplete, limited } from "./aggregate.js"
import { compare, distinct, identityOf } from "./comparisons.js"
import { calculate, doubleOf, numberOf } from "./numbers.js"
import { statistics } from "./statistics.js"
import { arrayOf, isInteger, isKnown, itemOf, type Type, types } from "./types.js"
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

/** The state has all digits, so it lacks no value if the result overflows for a time. */
function summing(type: Type, amount: (value: Value) => ExactNumber): Aggregate {
  const summed = isInteger(type) ? types.any : type
  return aggregate<ExactNumber>({
    type,
    initial: 0,
    add: (sum, value) => calculate("+", sum, amount(value), summed),
    subtract: (sum, value) => calculate("-", sum, amount(value), summed),
    merge: (one, other) => calculate("+", one, other, summed),
    result: isInteger(type) ? (sum) => calculate("+", sum, 0, type) : same,
  })
}

const sumOfItems = (list: Value): ExactNumber =>
  (isList(list) ? list : []).reduce<ExactNumber>((sum, each) => calculate("+", sum, numberOf(each) ?? 0, types.any), 0)

function average(type: Type): Aggregate {
  type State = readonly [sum: ExactNumber, count: number]
  const summed = type.kind === "DOUBLE" ? type : types.any
  const change = ([sum, count]: State, value: Value, sign: number): State => {
    const number = numberOf(value)
    return number === undefined ? [sum, count] : [calculate(sign > 0 ? "+" : "-", sum, number, summed), count + sign]
  }
  return aggregate<State>({
    type: types.double,
    initial: [0, 0],
    add: (state, value) => change(state, value, 1),
    subtract: (state, value) => change(state, value, -1),
    merge: (one, other) => [calculate("+", one[0], other[0], summed), one[1] + other[1]],
    result: ([sum, count]) => (count === 0 ? 0 : doubleOf(calculate("/", sum, count, summed))),
  })
}

function extreme(type: Type, sign: number): Aggregate {
  const add = (best: Value, value: Value): Value =>
    best === null || (value !== null && sign * compare(value, best) > 0) ? value : best
  return aggregate<Value>({ type, initial: null, add, merge: add, result: same })
}

function collecting(type: Type, merge: (one: List, other: List) => List): Aggregate<List> {
  return { type: arrayOf(type), initial: [], add: (list, value) => merge(list, [value]), merge, result: complete }
}

const top = (
  type: Type,
  count: number,
  chosen: (list: List) => List,
  rank: (value: Value) => Value = same,
): Aggregate =>
  collecting(type, (one, other) =>
    chosen([...one, ...other])
      .filter((value) => rank(value) !== null)
      .sort((a, b) => compare(rank(b)!, rank(a)!) || 0)
      .slice(0, count),
  )

const byOffset = (isLatest: boolean): AggregateFunction => ({
  signatures: ["", "b", "n", "nb"],
  create: (type, count, ignoresNulls) => {
    type Entries = readonly (readonly [order: number, value: Value])[]
    const kept = (entries: Entries): Entries => (isLatest ? entries.slice(-(count ?? 1)) : entries.slice(0, count ?? 1))
    return aggregate<Entries>({
      type: count === undefined ? type : arrayOf(type),
      initial: [],
      add: (entries, value, order) => (value === null && ignoresNulls ? entries : kept([...entries, [order, value]])),
      merge: (one, other) => kept([...one, ...other].sort(([a], [b]) => a - b)),
      result: (entries) => (count === undefined ? (entries[0]?.[1] ?? null) : entries.map(([, value]) => value)),
    })
  },
})

/** Up to this number of values, COUNT_DISTINCT keeps their hashes and is exact. Then it uses HyperLogLog. */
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

const countDistinct = aggregate<Distinct>({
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
  COUNT: plain(() => summing(types.bigint, (value) => (value === null ? 0 : 1))),
  COUNT_DISTINCT: plain(() => countDistinct),
  SUM: {
    ...plain((type) => summing(sumType(type), (value) => numberOf(value) ?? 0)),
    needsNumbers: true,
  },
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
    create: (type, count, _, columnCount = 1) =>
      top(type, count!, (list) => list, columnCount > 1 ? (row) => (row as Fields).sort_col! : same),
  },
  TOPKDISTINCT: { signatures: ["n"], create: (type, count) => top(type, count!, distinct) },
}

export const aggregateFunctions: ReadonlyMap<string, AggregateFunction> = new Map(Object.entries(table))
