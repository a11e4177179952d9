import assert from "node:assert/strict"
import { test } from "node:test"
import { inConsoleWorld } from "../../console/fixtures/console-world.js"
import { type GatewayWorld, inGatewayWorld } from "../fixtures/gateway-world.js"
import { loadSqlCode, sqlRunsMax } from "./sql-runs.js"

await loadSqlCode()

const push = "SELECT * FROM t EMIT CHANGES"
const open = (g: GatewayWorld, sql: string, settings = {}): Promise<Response> =>
  g.request("POST", "/sql", JSON.stringify({ sql, settings }))

test("POST /sql sends events with all digits; an early error is a problem, and a later one the last event", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("t")
    const sql = "INSERT INTO t (n) VALUES (9007199254740993); SELECT n FROM t;\nDESCRIBE none; SHOW TOPICS"
    const lines = (await (await open(g, sql)).text()).trim().split("\n")
    assert.deepEqual(lines.slice(0, -1), [
      '{"type":"columns","columns":[{"name":"N","type":"ANY"}]}',
      '{"type":"rows","rows":[{"values":{"N":9007199254740993},"deleted":false}]}',
      '{"type":"end"}',
    ])
    assert.match(lines.at(-1)!, /"code":"UNKNOWN_SOURCE".*"line":2,"column":10/)
    await g.refused(g.post("/sql", { sql: "SELEKT" }), 400, "sql")
    await g.refused(g.post("/sql", { sql: "DESCRIBE none" }), 404, "sql")
    await g.refused(g.post("/sql", { sql: "CREATE STREAM c AS SELECT * FROM t" }), 400, "sql")
    assert.equal((await g.get("/topics/C")).status, 404)
  }))

test("a SELECT ends with an error at a record that fails, after the earlier rows, and SET skips that record", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("t")
    await g.post("/sql", { sql: [2, 0, 3].map((n) => `INSERT INTO t (n) VALUES (${n})`).join(";") })
    const linesOf = async (sql: string): Promise<string> => (await open(g, sql)).text()
    assert.match(await linesOf("SELECT 6 / n AS x FROM t"), /"X":3.*\n{"type":"error".*offset 1 of t-0.*'skip'.*\n$/)
    const sum = "SELECT SUM(6 / n) AS x FROM t"
    assert.match(await linesOf(sum), /^{"type":"columns".*\n{"type":"error".*\n$/)
    assert.match(await linesOf(`SET 'ottla.on.error' = 'skip'; ${sum}`), /"X":5.*"done","skipped":1/s)
  }))

test("a push query from the latest offset misses no record that is sent after its columns", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("t")
    await g.post("/sql", { sql: "INSERT INTO t (n) VALUES (1)" })
    const response = await open(g, `${push} LIMIT 1`, { "auto.offset.reset": "latest" })
    await g.post("/sql", { sql: "INSERT INTO t (n) VALUES (2)" })
    assert.match(await response.text(), /"n":2.*"done"/s)
  }))

test("statements wait for a client that does not read", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("t")
    const response = await open(g, `${"SHOW TOPICS;".repeat(10)} CREATE STREAM late WITH (PARTITIONS = 1)`)
    await g.t.passTime(5000)
    assert.equal((await g.get("/topics/late")).status, 404)
    await response.text()
    assert.equal((await g.get("/topics/late")).status, 200)
  }))

test("large rows are sent in parts, and the rows of one record have a limit", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("t")
    await g.post("/sql", { sql: "INSERT INTO t (n) VALUES (1);".repeat(3) })
    const large = "LPAD('', 600000, 'x')"
    assert.equal((await g.post("/sql", { sql: `SELECT ${large} FROM t` })).text.match(/"type":"rows"/g)?.length, 3)
    const { text } = await g.post("/sql", { sql: `SELECT ${large}, EXPLODE(GENERATE_SERIES(1, 20)) FROM t` })
    assert.match(text.slice(-300), /STATE_TOO_LARGE.*use CREATE TABLE/)
  }))

test("the number of SQL requests is limited, and a client that disconnects frees its place", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("t")
    const responses = await Promise.all(Array.from({ length: sqlRunsMax }, () => open(g, push)))
    assert.equal((await open(g, push)).status, 429)
    await responses[0]!.body!.cancel()
    await g.t.passTime(2000)
    assert.equal((await open(g, push)).status, 200)
  }))

test("a read-only console runs only statements that read, and ends a query whose page is gone", () =>
  inConsoleWorld(
    async (c) => {
      await c.g.t.createTopic("t")
      const changes = [
        "INSERT INTO t (n) VALUES (1)",
        "INSERT INTO t SELECT * FROM u",
        "CREATE STREAM t",
        "DROP STREAM t",
        "TERMINATE ALL",
      ]
      for (const sql of changes) {
        const events = await c.call("sql.next", await c.call("sql.start", { sql: `SHOW TOPICS; ${sql}`, settings: {} }))
        assert.match(JSON.stringify(events), /the console is read-only/)
      }
      const started = await c.call("sql.start", { sql: push, settings: {} })
      assert.equal((await c.call("sql.next", started))[0]!.type, "columns")
      await c.g.t.passTime(31_000)
      assert.equal((await c.send("sql.next", started)).status, 404)
    },
    { console: { isReadOnly: true } },
  ))

test("SQL with an Idempotency-Key is refused, and stores nothing", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("t")
    const headers = { "idempotency-key": "k" }
    await g.refused(g.post("/sql", { sql: "INSERT INTO t (n) VALUES (1)" }, { headers }), 400, "header Idempotency-Key")
    assert.doesNotMatch((await g.post("/sql", { sql: "SELECT * FROM t" })).text, /"values"/)
  }))
