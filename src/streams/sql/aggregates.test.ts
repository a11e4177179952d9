import assert from "node:assert/strict"
import { test } from "node:test"
import { string, sql, testTopology, topic } from "../index.js"
import { aggregateFunctions } from "./aggregates.js"
import { type Input, rowsOf } from "./fixtures/run-sql.js"
import { types } from "./types.js"
import type { Value } from "./values.js"

const inputsOf = (...values: readonly Value[]): Input[] => values.map((x) => ["t", "k", { x }])

for (const columns of ["", "(x DOUBLE)"])
  test(`an aggregate without enough values is NULL, declared as "${columns}"`, async () => {
    const items = "COUNT(x), SUM(x), SUM_LIST(ARRAY[x]), AVG(x), STDDEV_SAMPLE(x), STDDEV_SAMP(x), CORRELATION(x, x)"
    assert.deepEqual(
      await rowsOf(`CREATE STREAM t ${columns}; SELECT ${items} FROM t EMIT CHANGES`, inputsOf(null, 0, 0)),
      [
        [0, null, null, null, null, null, null],
        [1, 0, 0, 0, null, null, null],
        [2, 0, 0, 0, 0, 0, null],
      ],
    )
  })

test("a sum is NULL again after a table has removed its last value", async () => {
  const rows = await rowsOf("CREATE TABLE t; SELECT SUM(x), AVG(x) FROM t EMIT CHANGES", inputsOf(5, null))
  assert.deepEqual(rows.at(-1), [null, null])
})

for (const call of ["SUM(x)", "SUM(x + 0)"])
  test(`${call} of a table has no result while a row is no number, and is right after its correction`, async () => {
    const [rows, failures]: [Value[], string[]] = [[], []]
    const topology = sql(`CREATE TABLE t; SELECT ${call} n FROM t EMIT CHANGES`, {
      onRow: ({ values }) => rows.push(values.N!),
    })
    const driver = testTopology(topology, {
      onError: ({ error }) => {
        failures.push(String(error))
        return "skip"
      },
    })
    for (const x of [5, "n/a", 7])
      await driver.send(topic("t", { key: string, value: string }), { key: "k", value: JSON.stringify({ x }) })
    assert.deepEqual(rows, [5, 7])
    assert.match(failures.join(), /use CAST/)
  })

test("a sum that was stored without its count continues", () => {
  const sum = aggregateFunctions.get("SUM")!.create(types.any, undefined, true)
  assert.equal(sum.result(0), 0)
  assert.equal(sum.result(sum.subtract!(sum.add(12, "0.5", 0), 2)), 10.5)
  assert.equal(sum.result(sum.merge(12, sum.initial)), 12)
})
