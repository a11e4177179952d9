import assert from "node:assert/strict"
import { test } from "node:test"
import { MemoryStore } from "../state/memory-store.js"
import { History, spareBytesMax, spareVersionMs } from "../stores/history-store.js"
import { accessWithoutTask, allSettled } from "../stores/logged-store.js"
import { type Input, rowsOf } from "./fixtures/run-sql.js"
import { writtenBy } from "./fixtures/saved-queries.js"
import { parse } from "./parser.js"
import { compileProgram } from "./program.js"

const join = `CREATE TABLE prices (id STRING PRIMARY KEY, price INT);
  SELECT p.price FROM orders o LEFT JOIN prices p ON o.product = p.id EMIT CHANGES`

const set = (value: string): string => `SET 'ottla.before.first.row' = '${value}';`

/** Each change is a time and a price. Returns the price of an order at each of the times. */
async function pricesAt(changes: [number, number | null][], times: number[], start = set("first")) {
  const inputs: Input[] = [
    ...changes.map(([time, price]): Input => ["prices", "tea", price === null ? null : { price }, time]),
    ...times.map((time): Input => ["orders", null, { product: "tea" }, time]),
  ]
  return (await rowsOf(start + join, inputs)).flat()
}

// biome-ignore format: one case in each line
const cases: [string, [number, number | null][], number[], (number | null)[]][] = [
  ["a record meets the row of its time", [[10, 1], [20, 2], [30, 3]], [35, 10, 19, 20, 29], [3, 1, 1, 2, 2]],
  ["with 'first', a record before the first version meets that version", [[10, 1], [20, 2]], [5], [1]],
  ["a record meets no row between a deletion and the next version", [[10, 1], [20, null], [30, 3]], [19, 20, 29, 30], [1, null, null, 3]],
  ["a record meets a row that was deleted later", [[10, 1], [20, null]], [5, 15, 25], [1, 1, null]],
  ["of two versions with the same time, the later record counts", [[10, 1], [10, 2], [20, 3]], [15], [2]],
  ["a record of the table with an earlier time replaces the later versions", [[10, 1], [30, 3], [40, null], [20, 2]], [15, 25, 35, 45], [1, 2, 2, 2]],
]
for (const [name, changes, times, prices] of cases)
  test(name, async () => assert.deepEqual(await pricesAt(changes, times), prices))

test("a record before the first version fails by default, and has no partner with 'none'", async () => {
  await assert.rejects(pricesAt([[10, 1]], [5], ""), /first\.row' = 'first'.*first\.row' = 'none'/)
  assert.deepEqual(await pricesAt([[10, 1]], [5, 10], `SET 'ottla.on.error' = 'stop'; ${set("none")}`), [null, 1])
})

test("a query that 0.7 has saved still joins a record with a later first row", async () => {
  const text = `CREATE TABLE prices (id STRING PRIMARY KEY, price INT);
    CREATE STREAM o AS SELECT p.id, p.price FROM orders x JOIN prices p ON x.product = p.id`
  const inputs: Input[] = [
    ["prices", "tea", { price: 1 }, 10],
    ["orders", null, { product: "tea" }, 5],
  ]
  const saved = compileProgram(parse(text), {}).created.map(({ definition }) => definition)
  await assert.rejects(writtenBy(text, inputs, saved), /older than the first row/)
  const savedBy07 = saved.map((each) => ({ ...each, beforeFirstRow: undefined }))
  assert.deepEqual(await writtenBy(text, inputs, savedBy07), [["tea", '{"PRICE":1}']])
})

function filledHistory(count: number, bytes: number) {
  const value = "x".repeat(bytes)
  const state = { nowMs: count, joinedMs: -1 }
  const history = new History({
    ...accessWithoutTask(new MemoryStore()),
    writeTime: () => state.nowMs,
    settled: () => ({ ...allSettled, joinedMs: state.joinedMs }),
  })
  for (let start = 0; start < count; start++) history.put("tea", { start, end: start + 1, value, partition: 0 })
  return { history, state }
}

test("a history keeps all versions that waiting records can need, and then only its spare ones", () => {
  const { history, state } = filledHistory(1_000, spareBytesMax / 100)
  const kept = () => [...history.from("tea", 0)].length
  assert.equal(kept(), 1_000)
  state.joinedMs = 400
  history.expire()
  assert.equal(kept(), 600)
  state.joinedMs = state.nowMs
  history.expire()
  assert.equal(kept(), 99)
})

test("a spare version is removed a day after it was replaced", () => {
  const { history, state } = filledHistory(3, 1)
  state.joinedMs = state.nowMs += spareVersionMs - 1
  history.expire()
  assert.equal([...history.from("tea", 0)].length, 3)
  state.nowMs++
  history.expire()
  assert.equal(history.bytes, 0)
})
