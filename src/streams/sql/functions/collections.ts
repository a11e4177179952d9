/** Lists the functions of SQL that build arrays and maps. */
import { distinct, identityOf } from "../comparisons.js"
import { textOf } from "../conversions.js"
import { badInput } from "../no-result.js"
import { integerOf } from "../numbers.js"
import { arrayOf, commonType, itemOf, mapOf, structOf, type Type, types } from "../types.js"
import type { Order } from "../undeclared.js"
import type { Fields, Value } from "../values.js"
import { checkItems, first, type Functions, type List, ordering, present, scalar } from "./scalar.js"

const commonItem = (args: readonly Type[]): Type => commonType(args.filter(({ kind }) => kind !== "NULL").map(itemOf))
const commonArray = (args: readonly Type[]): Type => arrayOf(commonItem(args))

/** NULL is last in both directions. */
function sorted(order: Order, list: List, direction = "ASC"): List {
  if (!/^(A|DE)SC(ENDING)?$/i.test(direction)) badInput("the direction is neither 'ASC' nor 'DESC'")
  const sign = /^A/i.test(direction) ? 1 : -1
  return [...present(list).sort((a, b) => sign * order(a, b) || 0), ...list.filter((value) => value === null)]
}

function selected(list: List, others: List, isAmong: boolean): List {
  const identities = new Set(others.map(identityOf))
  return list.filter((value) => identities.has(identityOf(value)) === isAmong)
}

function concatenated(one: List | null, other: List | null): List | null {
  if (one === null || other === null) return one ?? other
  checkItems(one.length + other.length)
  return [...one, ...other]
}

type Integer = number | bigint

function series(start: Integer, end: Integer, step: Integer = end < start ? -1 : 1): List | null {
  const [from, by] = [BigInt(start), BigInt(step)]
  const span = BigInt(end) - from
  if (by === 0n) badInput("the step is 0")
  if (span * by < 0n) return null
  const length = Number(span / by) + 1
  checkItems(length)
  return Array.from({ length }, (_, index) => integerOf(from + BigInt(index) * by))
}

function slice(list: List, from: number | null, to: number | null): List | null {
  const [start, end] = [(from ?? 1) - 1, to ?? list.length]
  return start < 0 || start > end || end > list.length ? null : list.slice(start, end)
}

const entriesType = ([map]: readonly Type[]): Type =>
  arrayOf(
    structOf([
      { name: "K", type: types.string },
      { name: "V", type: itemOf(map!) },
    ]),
  )

function zipped(keys: List, values: List): Fields {
  const map: Fields = Object.fromEntries(
    keys.slice(0, values.length).flatMap((key, index) => (key === null ? [] : [[textOf(key), values[index]!]])),
  )
  if (keys.length !== values.length) badInput("the arrays have different lengths", map)
  return keys.includes(null) ? badInput("a key is NULL", map) : map
}

export const collectionFunctions: Functions = {
  ARRAY_SORT: ordering("a?s", first, (order) => (list: List, direction?: string) => sorted(order, list, direction)),
  ARRAY_REMOVE: scalar("aV", first, (list: List, value: Value) => selected(list, [value], false)),
  ARRAY_EXCEPT: scalar("aa", first, (list: List, others: List) => distinct(selected(list, others, false))),
  ARRAY_INTERSECT: scalar("aa", first, (list: List, others: List) => distinct(selected(list, others, true))),
  ARRAY_UNION: scalar("aa", commonArray, (one: List, other: List) => distinct(concatenated(one, other)!)),
  ARRAY_CONCAT: scalar("AA", commonArray, concatenated),
  SLICE: scalar("aNN", first, slice),
  GENERATE_SERIES: scalar(
    "ll?l",
    (args) => arrayOf(args.every(({ kind }) => kind === "INT") ? types.int : types.bigint),
    series,
  ),
  ENTRIES: scalar("mv", entriesType, (map: Fields, isSorted: Value) =>
    (isSorted === true ? Object.keys(map).sort() : Object.keys(map)).map((key) => ({ K: key, V: map[key]! })),
  ),
  AS_MAP: scalar("aa", ([, values]) => mapOf(itemOf(values!)), zipped),
  MAP_UNION: scalar(
    "MM",
    (args) => mapOf(commonItem(args)),
    (one: Fields | null, other: Fields | null) => (one ?? other) && { ...one, ...other },
  ),
}
