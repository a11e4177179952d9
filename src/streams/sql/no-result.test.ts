import assert from "node:assert/strict"
import { test } from "node:test"
import { string, sql, testTopology, topic } from "../index.js"
import { type Input, rowsOf } from "./fixtures/run-sql.js"
import { savedBy06, writtenBy } from "./fixtures/saved-queries.js"
import { parse } from "./parser.js"
import { compileProgram } from "./program.js"
import type { Value } from "./values.js"

const record = { n: 7, zero: 0, s: "x", none: null, big: 1e308, list: [1, 2], map: { a: 1 } }
const inputs: readonly Input[] = [["t", "k", record]]
const resultOf = async (expression: string): Promise<Value> =>
  (await rowsOf(`SELECT ${expression} FROM t EMIT CHANGES`, inputs))[0]![0]!

/** With the result of each in a query of 0.6. */
const withoutResult: Readonly<Record<string, Value>> = {
  "CAST(s AS INT)": null,
  "CAST(list AS ARRAY<BOOLEAN>)": null,
  "n / zero": null,
  "(n + 1) % (zero * 2)": null,
  "1.5e0 / zero": null,
  "big * 10e0": null,
  "SQRT(-n)": null,
  "LN(zero)": null,
  "EXP(1000)": null,
  "POWER(zero, -1)": null,
  "ASIN(n)": "NaN",
  "LOG(zero)": "-Infinity",
  "GEO_DISTANCE(91, 0, 0, 0)": null,
  "MAP(none := 1, s := 2)": { x: 2 },
  "AS_MAP(ARRAY[none, s], list)": { x: 2 },
  "AS_MAP(ARRAY[s], list)": { x: 1 },
  "ARRAY[1, 'x']": [1, null],
  "ARRAY_LENGTH(s)": null,
  "ARRAY_CONTAINS(s, 1)": false,
  "MAP_KEYS(list)": null,
  "ARRAY_SORT(list, s)": null,
  "GENERATE_SERIES(1, 3, zero)": null,
  "TRANSFORM(s, x => x)": null,
  "TRANSFORM(map, (k, v) => none, (k, v) => v)": null,
  "PARSE_TIMESTAMP('2023-02-29', 'yyyy-MM-dd')": null,
  "PARSE_DATE(s, 'yyyy-MM-dd')": null,
  "STRINGTODATE(s, 'yyyy-MM-dd')": null,
  "FORMAT_TIMESTAMP(s, 'yyyy')": null,
  "FORMAT_TIMESTAMP(n, 'yyyy', s)": null,
  "FORMAT_TIMESTAMP(9000000000000000000, 'yyyy')": null,
  "FROM_DAYS(1.5)": null,
  "ROWTIME = UCASE(s)": null,
  "COALESCE(UCASE(s), FROM_UNIXTIME(5))": 5,
  "TO_BYTES(s, 'hex')": null,
  "ENCODE(s, 'hex', 'utf8')": null,
  "FROM_BYTES(TO_BYTES('ff', 'hex'), 'utf8')": "\ufffd",
  "INT_FROM_BYTES(TO_BYTES(s, 'ascii'))": null,
  "CHR(-1)": null,
  "CHR(s)": null,
  "MASK_LEFT(s, -1)": null,
  "SPLIT_TO_MAP(s, s, s)": null,
  "EXTRACTJSONFIELD(s, '$.a')": null,
  "JSON_ARRAY_LENGTH('{}')": null,
  "JSON_ARRAY_CONTAINS(s, 1)": false,
  "REGEXP_EXTRACT(s || '(', s)": null,
  "URL_DECODE_PARAM('%zz')": null,
  "URL_EXTRACT_HOST('http://a/b c')": null,
}

test("an operation without a result fails its record, and the message names it and its remedy", async () => {
  for (const expression of Object.keys(withoutResult))
    await assert.rejects(
      resultOf(`ARRAY[${expression}]`),
      ({ message }: Error) => message.includes(`: ${expression} has no result: `) && /TRY/.test(message),
      expression,
    )
  await assert.rejects(resultOf("n / zero"), /offset 0 of t-0: .*division by 0.*TRY.*NULLIF/)
  await assert.rejects(resultOf("CAST(s AS INT)"), /"x" does not fit INT.*TRY_CAST/)
  await assert.rejects(resultOf("EXPLODE(s)"), /EXPLODE\(s\) has no result/)
})

test("a query asks for NULL with TRY, TRY_CAST, NULLIF or CASE", async () => {
  const others = ["TRY_CAST(s AS INT)", "n / NULLIF(zero, 0)", "CASE WHEN zero <> 0 THEN n / zero END"]
  for (const expression of [...others, ...Object.keys(withoutResult).map((each) => `TRY(${each})`)])
    assert.equal(await resultOf(expression), null, expression)
  assert.deepEqual(await resultOf("ARRAY[TRY(n + 1), TRY_CAST('2' AS INT)]"), [8, 2])
  assert.equal(await resultOf("COALESCE(none, n, n / zero)"), 7)
  await assert.rejects(resultOf("TRY_CAST(n / zero AS INT)"), /division by 0/)
})

test("NULL as an input, and a part that does not exist, give NULL", async () => {
  const parts = ["list[9]", "map['b']", "URL_EXTRACT_PORT('http://a')", "EXTRACTJSONFIELD('[1]', '$.a')"]
  const ofNull = ["CAST(none AS INT)", "none / 0", "SQRT(none)", "PARSE_DATE(none, 'y')", "TRANSFORM(none, x => x)"]
  for (const expression of [...parts, ...ofNull, "REGEXP_EXTRACT('(x)', s, 5)"])
    assert.equal(await resultOf(expression), null, expression)
})

test("NaN and an infinity in a record stay what they are, as in PostgreSQL", async () => {
  const text = "CREATE STREAM t (x DOUBLE); SELECT x + 1, SQRT(x), COALESCE(x, 0), ARRAY[x][1] FROM t EMIT CHANGES"
  for (const x of [Number.NaN, Number.POSITIVE_INFINITY])
    assert.deepEqual(await rowsOf(text, [["t", "k", { x: String(x) }]]), [[x, x, x, x]])
})

test("a query that 0.6 has saved keeps its results of such operations", async () => {
  for (const [expression, x] of Object.entries(withoutResult)) {
    const text = `CREATE STREAM o AS SELECT ${expression} AS x FROM t`
    assert.deepEqual(await writtenBy(text, inputs, savedBy06(text)), [["k", JSON.stringify({ X: x })]], expression)
  }
})

test("OR REPLACE can add TRY and TRY_CAST to an aggregation, and nothing else with them", async () => {
  const text = (sum: string): string => `CREATE OR REPLACE TABLE o AS SELECT s, SUM(${sum}) AS x FROM t GROUP BY s`
  const saved = savedBy06(text("(n + 1) / CAST(n AS INT)"))
  await writtenBy(text("TRY((n + 1) / TRY_CAST(n AS INT))"), inputs, saved)
  await assert.rejects(writtenBy(text("TRY(n + 1) / CAST(n AS INT)"), inputs, saved), /cannot change the clause SELECT/)
})

test("a message first names a remedy with which OR REPLACE continues an aggregation", async () => {
  const text = (sum: string, rest: string): string => `CREATE OR REPLACE TABLE o AS SELECT ${sum} AS x FROM t ${rest}`
  const cases: readonly [stopped: string, message: RegExp, corrected: string][] = [
    [
      text("SUM(n) / SUM(zero)", "GROUP BY s"),
      /To get NULL, put it into TRY\(\.\.\.\)\. A new query can also divide by NULLIF/,
      text("TRY(SUM(n) / SUM(zero))", "GROUP BY s"),
    ],
    [
      text("SUM(n)", "GROUP BY none"),
      /Add WHERE none IS NOT NULL\. A new query can also group by COALESCE/,
      text("SUM(n)", "WHERE none IS NOT NULL GROUP BY none"),
    ],
    [
      text("SUM(s)", "GROUP BY n"),
      /is not a number\. Leave it out with WHERE/,
      text("SUM(s)", "WHERE TRY_CAST(s AS DOUBLE) IS NOT NULL GROUP BY n"),
    ],
  ]
  for (const [stopped, message, corrected] of cases) {
    await assert.rejects(writtenBy(stopped, inputs), message)
    const saved = compileProgram(parse(stopped), {}).created.map(({ definition }) => definition)
    await writtenBy(corrected, inputs, saved)
  }
})

const groups: readonly Input[] = [{ g: "a" }, { g: null }, {}].map((value) => ["t", "k", value])

test("rows with NULL in GROUP BY are one group", async () => {
  const rows = await rowsOf("SELECT g, COUNT(*) FROM t GROUP BY g EMIT CHANGES", groups, 3)
  assert.deepEqual(rows.at(-1), [null, 2])
  const pairs = await rowsOf("SELECT ROWKEY, g, COUNT(*) FROM t GROUP BY ROWKEY, g EMIT CHANGES", groups, 3)
  assert.deepEqual(pairs.at(-1), ["k", null, 2])
  const text = "CREATE TABLE t (g INT); SELECT g, COUNT(*) FROM t GROUP BY g EMIT CHANGES"
  const changes = await rowsOf(text, [groups[1]!, ["t", "k", null]])
  assert.deepEqual(changes.map(String), [",1", ",,deleted"])
})

test("NULL in GROUP BY fails the record where it cannot be a key, unless 0.6 has saved the query", async () => {
  const remedy = /offset 1 of t-\d: .*g is NULL.*WHERE g IS NOT NULL.*COALESCE/
  for (const source of ["", "CREATE TABLE t;"]) {
    const text = `${source} CREATE TABLE o AS SELECT g, COUNT(*) AS n FROM t GROUP BY g`
    await assert.rejects(writtenBy(text, groups), remedy)
    assert.deepEqual((await writtenBy(text, groups, savedBy06(text)))[0], ["a", '{"N":1}'])
  }
  for (const columns of ["", "(k STRING KEY)"]) {
    const text = `CREATE STREAM t ${columns}; SELECT COUNT(*) FROM t GROUP BY ROWKEY EMIT CHANGES`
    await assert.rejects(rowsOf(text, [["t", null, {}]]), /ROWKEY is NULL/)
  }
})

for (const rest of ["SUM(1 / x) FROM t", "COUNT(*) FROM t WHERE 1 / x > 0", "COUNT(*) FROM t GROUP BY 1 / x"])
  test(`SELECT ${rest} of a table is right after a skipped row is corrected`, async () => {
    const [rows, failures]: [Value[], string[]] = [[], []]
    const onRow = ({ values }: { readonly values: object }): unknown => rows.push(Object.values(values)[0])
    const driver = testTopology(sql(`CREATE TABLE t; SELECT ${rest} EMIT CHANGES`, { onRow }), {
      onError: ({ error }) => {
        failures.push(String(error))
        return "skip"
      },
    })
    for (const x of [1, 0, 1, 1])
      await driver.send(topic("t", { key: string, value: string }), { key: "k", value: JSON.stringify({ x }) })
    assert.equal(rows.at(-1), 1)
    assert.equal(failures.length, 1)
    assert.match(failures[0]!, /1 \/ x has no result/)
  })

test("a record of a table without a key fails, unless it is a deletion or 0.6 has saved the query", async () => {
  const text = "CREATE TABLE t; CREATE TABLE o AS SELECT g, COUNT(*) AS n FROM t GROUP BY g"
  const rows: Input[] = [
    ["t", null, null],
    ["t", null, { g: "a" }],
    ["t", "k", { g: "a" }],
  ]
  await assert.rejects(writtenBy(text, rows), /offset \d of t-\d: .*it has no key.*as a STREAM/)
  assert.deepEqual(await writtenBy(text, rows, savedBy06(text)), [["a", '{"N":1}']])
  assert.deepEqual(await writtenBy(text, rows.toSpliced(1, 1)), [["a", '{"N":1}']])
})

test("STDDEV_SAMP is the deviation, and NaN fails its record, unless 0.6 has saved the query", async () => {
  const text = "CREATE STREAM t (x DOUBLE); CREATE TABLE o AS SELECT ROWKEY, STDDEV_SAMP(x) AS s FROM t GROUP BY ROWKEY"
  const values = (...all: Value[]): Input[] => all.map((x) => ["t", "k", { x }])
  assert.deepEqual((await writtenBy(text, values(1, 3, 5))).at(-1), ["k", '{"S":2}'])
  await assert.rejects(writtenBy(text, values(1, "NaN")), /offset 1 of t-\d: .*STDDEV_SAMP.*NaN.*WHERE/)
  assert.deepEqual((await writtenBy(text, values(1, "NaN", 3, 5), savedBy06(text))).at(-1), ["k", '{"S":4}'])
})
