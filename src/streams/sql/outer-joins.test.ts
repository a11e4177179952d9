import assert from "node:assert/strict"
import { test } from "node:test"
import { type Input, rowsOf } from "./fixtures/run-sql.js"

const tables = ["b", "c"].map((name) => `CREATE TABLE ${name} (id STRING PRIMARY KEY, n INT);`).join("")
const inputs: Input[] = [
  ["b", "both", { n: 2 }],
  ["c", "both", { n: 3 }],
  ["c", "alone", { n: 3 }],
  ["a", "both", { n: 1 }],
  ["a", "alone", { n: 1 }],
]

for (const first of ["STREAM a (id STRING KEY, n INT)", "TABLE a (id STRING PRIMARY KEY, n INT)"])
  test(`the missing side of a LEFT JOIN has no partner in the next join: ${first}`, async () => {
    const rows = async (kind: string) => {
      const select = `SELECT a.id, c.n FROM a LEFT JOIN b ON a.id = b.id ${kind} JOIN c ON b.id = c.id EMIT CHANGES`
      return (await rowsOf(`${tables} CREATE ${first}; ${select}`, inputs)).filter((row) => !row.includes("deleted"))
    }
    assert.deepEqual(await rows("INNER"), [["both", 3]])
    assert.deepEqual(await rows("LEFT"), [
      ["both", 3],
      ["alone", null],
    ])
  })

test("a late record of an outer join waits for its partner during the grace period", async () => {
  const select = "SELECT a.n, b.n FROM a LEFT JOIN b WITHIN 1 SECOND GRACE PERIOD 1 MINUTE ON a.k = b.k EMIT CHANGES"
  const rows = await rowsOf(select, [
    ["b", null, { k: "other", n: 0 }, 10_000],
    ["a", null, { k: "late", n: 1 }, 1_000],
    ["b", null, { k: "late", n: 2 }, 1_000],
  ])
  assert.deepEqual(rows, [[1, 2]])
})
