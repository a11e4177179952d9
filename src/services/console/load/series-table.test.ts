import assert from "node:assert/strict"
import { test } from "node:test"
import { keysMax, SeriesTable } from "./series-table.js"

const add = (table: SeriesTable, rows: Record<string, number>) =>
  table.add(new Map(Object.entries(rows).map(([key, value]) => [key, [value]])))

test("an idle series is 0, and one that is absent or unknown has a gap", () => {
  const table = new SeriesTable(1, 10)
  for (const rows of [{}, { a: 0 }, { a: 3, b: 1 }, { a: Number.NaN }, { b: 2 }, { a: 0 }]) add(table, rows)
  assert.deepEqual(table.read("a", 0), [NaN, 0, 3, NaN, NaN, 0])
  table.dropOldest(2)
  assert.deepEqual(table.read("a", 0), [3, NaN, NaN, 0])
  table.dropOldest(3)
  assert.deepEqual(table.keys(), ["a"])
})

test("above the limit, the busiest series stay, the others have a gap, and idle ones do not count", () => {
  const table = new SeriesTable(1, 2)
  add(table, { d: 7, c: 1, b: 5, a: 0 })
  assert.deepEqual(
    ["a", "b", "c", "d"].flatMap((key) => table.read(key, 0)),
    [0, 5, NaN, 7],
  )
})

test("the number of keys has a limit, and keys of old frames make room", () => {
  const table = new SeriesTable(1, 2)
  table.add(new Map(Array.from({ length: keysMax + 5 }, (_, index) => [String(index), [0]])))
  assert.equal(table.keys().length, keysMax)
  table.dropOldest(1)
  add(table, { a: 1 })
  assert.deepEqual(table.read("a", 0), [1])
})
