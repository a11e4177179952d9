import assert from "node:assert/strict"
import { test } from "node:test"
import { type Input, rowsOf } from "./fixtures/run-sql.js"
import { savedBy06, writtenBy } from "./fixtures/saved-queries.js"

const source = "CREATE STREAM t (k STRING KEY, a STRING, b STRING, n INT) WITH (FORMAT = 'DELIMITED')"
const inputs: readonly Input[] = [["t", '""', '"",,']]

test("in DELIMITED, an empty field is an empty text if it has quotes, and NULL otherwise", async () => {
  const text = `${source}; SELECT * FROM t EMIT CHANGES`
  assert.deepEqual(await rowsOf(text, inputs), [["", "", null, null]])
  await assert.rejects(rowsOf(text, [["t", "k", 'a,b,""']]), /the column N is not of the type INT/)
})

test("what a query writes as DELIMITED is read back unchanged", async () => {
  const texts = ["", null, " ", '"', '""', ",", "a\nb"]
  const rows = await rowsOf(
    `CREATE STREAM t (a STRING);
    CREATE STREAM o WITH (VALUE_FORMAT = 'DELIMITED') AS SELECT a, TO_BYTES(a, 'utf8') AS b FROM t;
    SELECT a, FROM_BYTES(b, 'utf8') FROM o EMIT CHANGES`,
    texts.map((a) => ["t", "k", { a }]),
  )
  assert.deepEqual(
    rows,
    texts.map((a) => [a, a]),
  )
})

test("a query that 0.6 has saved reads each empty field as NULL", async () => {
  const copy = `${source}; CREATE STREAM o WITH (VALUE_FORMAT = 'JSON') AS SELECT AS_VALUE(k) AS c, a FROM t`
  assert.deepEqual(await writtenBy(copy, inputs, savedBy06(copy)), [['""', '{"C":null,"A":null}']])
  const groups = `${source}; CREATE TABLE o WITH (KEY_FORMAT = 'JSON') AS SELECT COUNT(*) AS n FROM t GROUP BY k, TRIM(a)`
  const blank: Input[] = [["t", "k", '" ",,']]
  assert.deepEqual(await writtenBy(groups, blank, savedBy06(groups)), [['{"K":"k","KSQL_COL_0":null}', "1"]])
})
