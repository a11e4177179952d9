import assert from "node:assert/strict"
import { test } from "node:test"
import { sql, string, testTopology, topic } from "../index.js"
import { type Input, rowsOf, runSql } from "./fixtures/run-sql.js"

async function written(text: string, inputs: readonly Input[]): Promise<string[]> {
  const { driver } = await runSql(text, inputs)
  return (await driver.read("R")).map(({ key, value, timestamp }) => `${key} ${value} ${timestamp}`)
}

test("several EXPLODEs advance together, and a record without items gives no row", async () => {
  const inputs: Input[] = [
    ["t", "k", { a: [1, 2], b: ["x"] }],
    ["t", "k", { a: [] }],
    ["t", "k", null],
  ]
  const text = "CREATE STREAM r AS SELECT EXPLODE(a) * 2 a, EXPLODE(b) b FROM t"
  assert.deepEqual(await written(text, inputs), ['k {"A":2,"B":"x"} 0', 'k {"A":4,"B":null} 0'])
})

test("a RIGHT JOIN of streams has the pairs of an inner join, and the other records of its right side", async () => {
  const inputs: Input[] = [
    ["a", "k", { n: 1 }, 10],
    ["b", "k", { n: 2 }, 14],
    ["a", "k", { n: 3 }, 17],
    ["b", "j", { n: 4 }, 18],
    ["a", "i", { n: 5 }, 9000],
  ]
  for (const grace of ["", "GRACE PERIOD 0 SECONDS"]) {
    const text = `SELECT a.n, b.n FROM a RIGHT JOIN b WITHIN (1 MILLISECOND, 5 MILLISECONDS) ${grace} ON a.ROWKEY = b.ROWKEY EMIT CHANGES`
    assert.deepEqual((await rowsOf(text, inputs)).map(String), ["1,2", ",4"], grace)
  }
})

test("a RIGHT JOIN of tables has a row as long as its right side has one", async () => {
  const text = "CREATE TABLE a; CREATE TABLE b; SELECT a.n, b.n FROM a RIGHT JOIN b ON a.ROWKEY = b.ROWKEY EMIT CHANGES"
  const rows = await rowsOf(text, [
    ["a", "k", { n: 1 }],
    ["b", "k", { n: 2 }],
    ["a", "k", null],
    ["b", "k", null],
  ])
  assert.deepEqual(rows.map(String), ["1,2", ",2", ",,deleted"])
})

test("a source and a result take their times from a column", async () => {
  const text = `CREATE STREAM t WITH (TIMESTAMP = 'at', TIMESTAMP_FORMAT = 'mm/ss');
    CREATE STREAM r WITH (TIMESTAMP = 'due') AS SELECT ROWTIME + 1 due FROM t`
  assert.deepEqual(await written(text, [["t", "k", { at: "01/02" }]]), ['k {"DUE":62001} 62001'])
  await assert.rejects(written(text, [["t", "k", { at: "soon" }]]), /has no time/)
})

test("a single value is read and written without an object, and a result wraps it by default", async () => {
  const source = "CREATE STREAM t (n BIGINT) WITH (WRAP_SINGLE_VALUE = FALSE); CREATE STREAM r"
  const inputs: Input[] = [["t", "k", "9007199254740993"]]
  assert.deepEqual(await written(`${source} AS SELECT n FROM t`, inputs), ['k {"N":9007199254740993} 0'])
  assert.deepEqual(await written(`${source} WITH (WRAP_SINGLE_VALUE = FALSE) AS SELECT n FROM t`, inputs), [
    "k 9007199254740993 0",
  ])
})

test("a result has the delimiters of its source, unless it names others", async () => {
  const text = `CREATE STREAM t (a INT KEY, b INT KEY, c STRING, d STRING)
      WITH (FORMAT = 'DELIMITED', KEY_DELIMITER = 'TAB', VALUE_DELIMITER = ';');
    CREATE STREAM r WITH (KEY_DELIMITER = '|') AS SELECT a, b, d, c FROM t`
  assert.deepEqual(await written(text, [["t", "1\t2", 'x,y;"u;v"']]), ['1|2 "u;v";x,y 0'])
})

test("statistics see small differences of large values, and forget a deleted row", async () => {
  const text = "CREATE TABLE t; SELECT STDDEV_SAMPLE(x), CORRELATION(x, -x), HISTOGRAM(s), ATTR(s) FROM t EMIT CHANGES"
  const inputs = [1, 3, 5].map((n): Input => ["t", `${n}`, `{"x":100000000000000000${n},"s":"a"}`])
  const rows = await rowsOf(text, [["t", "k", { x: 0.1, s: "b" }], ...inputs, ["t", "k", null]])
  assert.equal(rows.at(-2)![3], null)
  assert.deepEqual(rows.at(-1), [2, -1, { a: 3 }, "a"])
})

test("->* and lambda functions work on the results of aggregates", async () => {
  const text = "SELECT TOPK(n, s, 1)[1]->*, TRANSFORM(COLLECT_LIST(n), x => x * COUNT(*)) FROM t EMIT CHANGES"
  const rows = await rowsOf(text, [
    ["t", "k", { n: 7, s: "a" }],
    ["t", "k", { n: 4, s: "b" }],
  ])
  assert.deepEqual(rows.at(-1), [7, "a", [14, 8]])
})

test("UNIX_TIMESTAMP() is the time of the clock, and not that of the record", async () => {
  const rows: unknown[] = []
  const driver = testTopology(
    sql("SELECT UNIX_TIMESTAMP() t FROM t EMIT CHANGES", { onRow: ({ values }) => rows.push(values.T) }),
  )
  await driver.advance(5000)
  await driver.send(topic("t", { key: string, value: string }), { value: "{}", timestamp: 1 })
  assert.deepEqual(rows, [5000])
})
