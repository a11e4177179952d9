import assert from "node:assert/strict"
import { test } from "node:test"
import { SeededRandom } from "../../core/sim/random.js"
import { sql, testTopology } from "../index.js"
import { aggregateFunctions } from "./aggregates.js"
import { type Input, rowsOf, sendAll } from "./fixtures/run-sql.js"
import { savedBy06, writtenBy } from "./fixtures/saved-queries.js"
import { types } from "./types.js"
import type { Value } from "./values.js"

const visitors = (count: number): Input[] => Array.from({ length: count }, (_, x) => ["t", "k", { x: `user ${x}` }])

test("COUNT_DISTINCT is exact for many values, and the state of its group does not grow with them", async () => {
  const [count, results]: [number, Value[]] = [3000, []]
  const text = "SELECT COUNT_DISTINCT(x) AS n FROM t GROUP BY ROWKEY EMIT CHANGES"
  const driver = testTopology(sql(text, { onRow: ({ values }) => results.push(values.N!) }))
  await sendAll(driver, [...visitors(count), ...visitors(100)])
  assert.deepEqual(
    results,
    results.map((_, index) => Math.min(index + 1, count)),
  )
  assert.ok(JSON.stringify(driver.store("select-1-group-aggregate").get("k")).length < 100)
})

const windows = {
  "": () => [0],
  "WINDOW TUMBLING (1 SECOND, GRACE PERIOD 1 SECOND)": (ms: number) => [ms - (ms % 1000)],
  "WINDOW HOPPING (SIZE 2 SECONDS, ADVANCE BY 1 SECOND, GRACE PERIOD 1 SECOND)": (ms: number) =>
    [1000, 0].map((before) => ms - (ms % 1000) - before),
}

for (const [window, startsOf] of Object.entries(windows))
  test(`each group and call has its own values, also with late records: "${window}"`, async () => {
    const random = new SeededRandom("count distinct")
    const sets = new Map<string, readonly [Set<Value>, Set<Value>]>()
    const [inputs, expected]: [Input[], string[]] = [[], []]
    for (let index = 0; index < 1500; index++) {
      const ms = 10_000 + 100 * (Math.floor(index / 15) - random.int(10))
      const [g, x, y] = [random.int(2), random.int(90), `${"long".repeat(10)}${random.int(60)}`]
      inputs.push(["t", "k", { g, x, y }, ms])
      for (const start of startsOf(ms)) {
        const [xs, ys] = sets.getOrInsert(`${g} ${start}`, [new Set(), new Set()])
        expected.push([g, xs.add(x).size, ys.add(y).size].join())
      }
    }
    const text = `SELECT g, COUNT_DISTINCT(x), COUNT_DISTINCT(y) FROM t ${window} GROUP BY g EMIT CHANGES`
    assert.deepEqual((await rowsOf(text, inputs, 2)).map(String), expected)
  })

test("a value of a skipped record counts when it comes again", async () => {
  const inputs: Input[] = [...visitors(100), ...["word", 1].map((m): Input => ["t", "k", { x: "new", m }])]
  inputs.splice(0, 0, ["t", "k", { m: 0 }])
  inputs.splice(-1, 0, ["t", "k", { x: "other" }])
  const text = "SET 'ottla.on.error' = 'skip'; SELECT COUNT_DISTINCT(x), MAX(m) FROM t EMIT CHANGES"
  assert.deepEqual((await rowsOf(text, inputs)).at(-1), [102, 1])
})

test("sessions that merge count a value once, and a session with too many values has no result", async () => {
  const text = "SELECT COUNT_DISTINCT(x) FROM t WINDOW SESSION (5 SECONDS) GROUP BY ROWKEY EMIT CHANGES"
  const at = (count: number, ms: number): Input[] => visitors(count).map(([name, key, value]) => [name, key, value, ms])
  assert.deepEqual((await rowsOf(text, [...at(50, 0), ...at(60, 10_000), ...at(1, 5000)])).at(-1), [60])
  const { add, result } = aggregateFunctions.get("COUNT_DISTINCT")!.create(types.any, undefined, true)
  const full = { values: Array.from({ length: 10_000 }, (_, index) => String(index)) }
  assert.equal(result(add(full, 5, 0)), 10_000)
  assert.throws(() => result(add(full, "new", 0)), /more than 10000.*APPROX_COUNT_DISTINCT/)
})

test("APPROX_COUNT_DISTINCT is the estimate that a query of 0.6 computes for COUNT_DISTINCT", async () => {
  const text = "CREATE TABLE o AS SELECT COUNT_DISTINCT(x) AS n FROM t GROUP BY ROWKEY"
  const estimate = ["k", '{"N":1201}']
  assert.deepEqual((await writtenBy(text, visitors(1200), savedBy06(text))).at(-1), estimate)
  assert.deepEqual((await writtenBy(text.replace("COUNT", "APPROX_COUNT"), visitors(1200))).at(-1), estimate)
})

test("COUNT_DISTINCT refuses the state of an estimate, and names the function that continues it", () => {
  const { add, merge, initial } = aggregateFunctions.get("COUNT_DISTINCT")!.create(types.any, undefined, true)
  for (const state of [[12_345], "0".repeat(16_384)]) {
    assert.throws(() => add(state, 1, 0), { code: "UNREADABLE_STATE", message: /APPROX_COUNT_DISTINCT/ })
    assert.throws(() => merge(initial, state), { code: "UNREADABLE_STATE" })
  }
})
