import assert from "node:assert/strict"
import { test } from "node:test"
import { type Input, rowsOf } from "./fixtures/run-sql.js"
import { savedBy06, writtenBy } from "./fixtures/saved-queries.js"

const copy = "CREATE STREAM o WITH (VALUE_FORMAT = 'JSON') AS SELECT n FROM t"

/** Each has a record with the number N, and the value of n if N is 2. */
const declarations: readonly [declaration: string, record: string, two: string][] = [
  ["(n INT)", '{"n":N}', "2"],
  ["(n BIGINT)", '{"n":"N"}', "2"],
  ["(n ARRAY<INT>)", '{"n":[N]}', "[2]"],
  ["(n STRUCT<a MAP<STRING, INT>>)", '{"n":{"a":{"b":N}}}', '{"A":{"b":2}}'],
  ["(n INT) WITH (WRAP_SINGLE_VALUE = FALSE)", "N", "2"],
  ["(n INT) WITH (VALUE_FORMAT = 'DELIMITED')", "N", "2"],
]

for (const [declaration, record, two] of declarations)
  test(`a fraction in ${declaration} fails its record, unless 0.6 has saved the query`, async () => {
    const text = `CREATE STREAM t ${declaration}; ${copy}`
    const inputsOf = (...numbers: string[]): Input[] => numbers.map((each) => ["t", "k", record.replace("N", each)])
    const row = ["k", `{"N":${two}}`]
    assert.deepEqual(await writtenBy(text, inputsOf("2.0", "0.2e1")), [row, row])
    for (const fraction of ["2.5", "2.00000000000000000001"]) {
      // The first record of a topic is read in another way than the later ones.
      for (const inputs of [inputsOf(fraction), inputsOf("2", fraction)])
        await assert.rejects(writtenBy(text, inputs), /the column N is not of the type/)
      assert.deepEqual(await writtenBy(text, inputsOf(fraction, fraction), savedBy06(text)), [row, row])
    }
  })

test("a fraction in an integer key fails its record, unless 0.6 has saved the query", async () => {
  const text = `CREATE STREAM t (k INT KEY, a INT) WITH (KEY_FORMAT = 'JSON'); CREATE STREAM o AS SELECT k + a AS n FROM t`
  const inputs: Input[] = [["t", "2.5", { a: 1 }]]
  await assert.rejects(writtenBy(text, inputs), /its key cannot be read: the column K is not of the type INT/)
  assert.deepEqual(await writtenBy(text, inputs, savedBy06(text)), [["2.5", '{"N":3}']])
})

const inputs: readonly Input[] = [["t", "k", { text: "1.5", number: 1.5, one: 1 }]]

test("a text with a fraction is no integer, unless 0.6 has saved the query", async () => {
  const cases = { "CAST('1.5' AS INT)": 1, "CAST(text AS BIGINT)": 1, "ARRAY[2, '1.5']": [2, 1] }
  for (const [expression, n] of Object.entries({ ...cases, "CAST(ARRAY[text] AS ARRAY<INT>)": [1] })) {
    const text = `CREATE STREAM o AS SELECT ${expression} AS n FROM t`
    await assert.rejects(writtenBy(text, inputs), /has no result: .*1\.5.* does not fit/, expression)
    assert.deepEqual(await writtenBy(text, inputs, savedBy06(text)), [["k", JSON.stringify({ N: n })]], expression)
  }
})

test("CAST cuts the fraction of a number, and a comparison keeps that of a text", async () => {
  const casts = "CAST(number AS INT), CAST(-1.5 AS INT), CAST('2.0' AS INT), TRY_CAST(text AS INT)"
  const select = `SELECT ${casts}, CAST(one AS INT) < '1.5' FROM t EMIT CHANGES`
  assert.deepEqual(await rowsOf(select, inputs), [[1, -1, 2, null, true]])
})
