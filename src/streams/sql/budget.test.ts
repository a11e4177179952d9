import assert from "node:assert/strict"
import { test } from "node:test"
import { aggregateFunctions } from "./aggregates.js"
import { rowsOf } from "./fixtures/run-sql.js"
import { scalarFunctions } from "./functions.js"
import { types } from "./types.js"
import type { Value } from "./values.js"

const text = "x".repeat(1 << 20)
const list = Array.from({ length: 70 }, (_, index) => index)
const times = (item: (index: number) => string): string => list.map(item).join()
const counted = async (items: string, key = "k"): Promise<number> =>
  (await rowsOf(`SELECT ${items} FROM t EMIT CHANGES`, [["t", key, { text, list }]])).length

test("the rows of one record have a limit of bytes, which counts only what they hold", async () => {
  assert.equal(await counted("EXPLODE(list), LEN(text)"), 70)
  for (const items of ["EXPLODE(list), text", "EXPLODE(list), *", "CUBE_EXPLODE(ARRAY[text, text, text, text, text])"])
    await assert.rejects(counted(items), /64 MiB/, items)
  await assert.rejects(counted("EXPLODE(list)", text), /64 MiB/)
})

test("columns, items, fields and arguments cannot repeat a value without a limit", async () => {
  for (const items of [
    times((n) => `text c${n}`),
    `ARRAY[${times(() => "text")}] IS NULL`,
    `MAP(${times(() => "text := 1")}) IS NULL`,
    `STRUCT(${times((n) => `c${n} := text`)}) IS NULL`,
    `CONCAT(${times(() => "text")})`,
  ])
    await assert.rejects(counted(items), /64 MiB/, items)
})

test("a function does not build a text that is too long for its result", () => {
  const calls: Record<string, Value[]> = {
    REPLACE: ["a".repeat(20), "a", text],
    REGEXP_REPLACE: ["a".repeat(20_000), "a+", "$0".repeat(1000)],
    ARRAY_JOIN: [list, text],
    CONCAT_WS: [text, ...list.map(String)],
  }
  for (const [name, args] of Object.entries(calls))
    assert.throws(() => scalarFunctions.get(name)!.run(...(args as never[])), /16777216 characters/, name)
})

test("a text that is too long fails its record", async () => {
  const longest = "RPAD('', 16777216, 'x')"
  assert.equal(await counted(`LEN(${longest})`), 1)
  for (const item of ["LPAD('', 2000000000, '0')", `${longest} + 'x'`, `CONCAT(${longest}, 'x')`])
    await assert.rejects(counted(item), /16777216 characters/, item)
})

for (const name of ["COLLECT_LIST", "COLLECT_SET", "HISTOGRAM", "ATTR"])
  test(`${name} has no result that lacks values, and its state stays bounded`, () => {
    const { initial, add, merge, subtract, result } = aggregateFunctions.get(name)!.create(types.int, undefined, true)
    let full = initial
    for (let n = 0; n < 1000; n++) full = add(full, n, n)
    assert.doesNotThrow(() => result(full))
    const over = add(add(full, -1, 0), -2, 0)
    assert.deepEqual(add(over, -3, 0), over)
    for (const state of [over, merge(full, add(initial, -1, 0)), merge(initial, over), subtract?.(over, 0) ?? over])
      assert.throws(() => result(state), /more than 1000 values/)
  })
