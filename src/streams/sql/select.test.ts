import assert from "node:assert/strict"
import { test } from "node:test"
import { aggregateFunctions } from "./aggregates.js"
import { type Input, rowsOf, runSql } from "./fixtures/run-sql.js"
import { types } from "./types.js"

const visit = (page: string | null, second: number, n = 1): Input => ["visits", null, { page, n }, second * 1000]

test("a count in windows needs no declaration, and is correct with several partitions", async () => {
  const text = "SELECT page, WINDOWSTART, COUNT(*) FROM visits WINDOW TUMBLING (1 MINUTE) GROUP BY page EMIT CHANGES"
  const { rows, names } = await runSql(text, [visit("a", 1), visit(null, 2), visit("a", 61), visit("a", 59)], 3)
  assert.deepEqual(rows.map(String), ["a,0,1", ",0,1", "a,60000,1", "a,0,2"])
  assert.deepEqual(names[0], ["PAGE", "WINDOWSTART", "KSQL_COL_0"])
})

test("EMIT FINAL sends a window once, after its grace period", async () => {
  const window = "HOPPING (SIZE 10 SECONDS, ADVANCE BY 5 SECONDS, GRACE PERIOD 2 SECONDS)"
  const text = `SELECT WINDOWEND, COUNT(*) FROM visits WINDOW ${window} GROUP BY page EMIT FINAL`
  const inputs = [6, 11, 7, 12, 8, 17].map((second) => visit("a", second))
  assert.deepEqual((await rowsOf(text, inputs)).map(String), ["10000,2", "15000,5"])
})

test("merged sessions are deleted, and their aggregates are combined", async () => {
  const text =
    "SELECT page, WINDOWEND, SUM(n), EARLIEST_BY_OFFSET(n) FROM visits WINDOW SESSION (5 SECONDS) GROUP BY page EMIT CHANGES"
  const rows = await rowsOf(text, [visit("a", 10, 1), visit("a", 0, 2), visit("a", 5, 4)])
  assert.deepEqual(rows.slice(2).map(String), ["a,0,,,deleted", "a,10000,,,deleted", "a,10000,7,1"])
})

test("aggregates ignore NULL, except those that collect", async () => {
  const calls = "COUNT COUNT_DISTINCT SUM AVG MIN MAX EARLIEST_BY_OFFSET LATEST_BY_OFFSET COLLECT_LIST COLLECT_SET"
  const text = `SELECT ${calls.split(" ").join("(n), ")}(n), TOPK(n, 2), COUNT(*) FROM t EMIT CHANGES`
  const rows = await rowsOf(
    text,
    [3, 10, 3, 4, null].map((n) => ["t", null, { n }]),
  )
  assert.deepEqual(rows.at(-1), [4, 3, 20, 5, 3, 10, 3, 4, [3, 10, 3, 4, null], [3, 10, 4, null], [10, 4], 5])
})

test("the state of an aggregate is bounded, and APPROX_COUNT_DISTINCT is then near the true number", () => {
  const filled = (name: string, from: number, to: number) => {
    const aggregate = aggregateFunctions.get(name)!.create(types.any, undefined, true)
    let state = aggregate.initial
    for (let value = from; value < to; value++) state = aggregate.add(state, value, value)
    assert.ok(JSON.stringify(state).length < 20_000)
    return { aggregate, state, result: aggregate.result(state) }
  }
  assert.throws(() => filled("COLLECT_LIST", 0, 1100), /more than 1000 values/)
  assert.equal(filled("APPROX_COUNT_DISTINCT", 0, 1000).result, 1000)
  const { aggregate, state } = filled("APPROX_COUNT_DISTINCT", 0, 4000)
  const merged = aggregate.result(aggregate.merge(state, filled("APPROX_COUNT_DISTINCT", 3000, 6000).state)) as number
  assert.ok(Math.abs(merged - 6000) < 120, String(merged))
})

test("a changed row of a table leaves its group, and HAVING deletes the group", async () => {
  const text =
    "CREATE TABLE users; SELECT city, plan, COUNT(*) FROM users GROUP BY city, plan HAVING COUNT(*) > 1 EMIT CHANGES"
  const user = (id: string, city: string): Input => ["users", id, { city, plan: 1 }]
  const rows = await rowsOf(text, [user("a", "Rome"), user("b", "Rome"), user("b", "Oslo")], 2)
  assert.deepEqual(rows.map(String), ["Rome,1,2", "Rome,1,,deleted"])
})

test("a stream meets the present row of a table, also with a number for a key that is text", async () => {
  const text = "CREATE TABLE users; SELECT item, name FROM orders o LEFT JOIN users u ON o.user = u.ROWKEY EMIT CHANGES"
  const order: Input = ["orders", null, { user: 7, item: "tea" }]
  const rows = await rowsOf(text, [order, ["users", "7", { name: "Ada" }], order, ["users", "7", null], order], 3)
  assert.deepEqual(rows.map(String), ["tea,", "tea,Ada", "tea,"])
})

test("an outer join of streams waits for a partner only with GRACE PERIOD", async () => {
  const text = (grace: string) =>
    `SELECT a.x, b.x FROM a FULL OUTER JOIN b WITHIN 5 SECONDS ${grace} ON a.id = b.id EMIT CHANGES`
  const of = (topic: string, id: number, second: number): Input => [topic, null, { id, x: topic + id }, second * 1000]
  const inputs = [of("a", 1, 0), of("b", 1, 5), of("b", 2, 6), of("a", 2, 20)]
  assert.deepEqual((await rowsOf(text(""), inputs)).map(String), ["a1,", "a1,b1", ",b2", "a2,"])
  assert.deepEqual((await rowsOf(text("GRACE PERIOD 1 SECOND"), inputs)).map(String), ["a1,b1", ",b2"])
})

test("tables are joined by their keys or by a foreign key", async () => {
  const tables = "CREATE TABLE a (id STRING PRIMARY KEY, ref STRING); CREATE TABLE b (id STRING PRIMARY KEY, n INT);"
  const inputs: Input[] = [
    ["a", "1", { ref: "2" }],
    ["b", "2", { n: 5 }],
    ["b", "2", null],
  ]
  const rows = async (select: string) => (await rowsOf(`${tables} ${select} EMIT CHANGES`, inputs, 3)).map(String)
  assert.deepEqual(await rows("SELECT a.id, n FROM a JOIN b ON a.ref = b.id"), ["1,5", "1,,deleted"])
  assert.deepEqual(await rows("SELECT ROWKEY, n FROM a FULL JOIN b ON a.id = b.id"), ["1,", "2,5", "2,,deleted"])
})

test("a query writes its key to the key of the topic, and later statements read it", async () => {
  const text = `CREATE STREAM v WITH (KAFKA_TOPIC = 'visits', TIMESTAMP = 'at');
    CREATE STREAM big AS SELECT page, n * 2 AS twice FROM v WHERE n > 1 PARTITION BY page;
    SELECT page, twice, ROWTIME FROM big EMIT CHANGES LIMIT 1;`
  const inputs = [1, 2, 3].map((n): Input => ["visits", null, { page: "é", n, at: "1970-01-01T00:00:09Z" }])
  const { rows, driver } = await runSql(text, inputs)
  assert.deepEqual(rows, [["é", 4, 9000]])
  const written = (await driver.read("BIG")).map(({ key, value }) => `${key} ${value}`)
  assert.deepEqual(written, ['é {"TWICE":4}', 'é {"TWICE":6}'])
})

test("DELIMITED values keep their quotes and empty fields", async () => {
  const text =
    "CREATE STREAM s (a STRING, b INT, c DOUBLE) WITH (VALUE_FORMAT = 'DELIMITED'); CREATE STREAM o AS SELECT c, b, a FROM s"
  const { driver } = await runSql(text, [["s", null, '"x,""y",,2']])
  assert.equal(String((await driver.read("O"))[0]!.value), '2.0,,"x,""y"')
})
