import assert from "node:assert/strict"
import { test } from "node:test"
import { inServiceWorld } from "./service/fixtures/service-world.js"

test("a push query reads partitions that are added while it runs", () =>
  inServiceWorld(async (t) => {
    let result = ""
    void t.sql("SELECT page FROM visits EMIT CHANGES LIMIT 2").then((rows) => (result = rows))
    await t.visit(["a"], "/before")
    await t.broker.passTime(3_000)
    assert.ifError((await t.admin.createPartitions([{ name: "visits", count: 3 }]))[0]!.error)
    await using producer = t.clients.bob.producer()
    await t.allowBob("write", "visits")
    await producer.send({ topic: "visits", partition: 2, value: '{"page":"/added"}' })
    await t.until("the query has both rows", () => result === "/added /before")
  }))

test("a push query finds the rows of a history that is larger than its memory", () =>
  inServiceWorld(async (t) => {
    await t.sql("CREATE TABLE prices (id STRING PRIMARY KEY, n INT, text STRING) WITH (PARTITIONS = 1)")
    await using producer = t.clients.admin.producer()
    const startMs = t.broker.clients.env.clock.wallMs() - 10_000
    const text = "x".repeat(10_000)
    for (let n = 0; n < 2_000; n++) {
      const timestamp = startMs + n
      void producer.send({ topic: "prices", key: "tea", value: JSON.stringify({ n, text }), timestamp })
      if (n % 500 === 100) await producer.send({ topic: "visits", key: "tea", value: "{}", timestamp })
    }
    await producer.flush()
    const rows = await t.sql("SELECT p.n FROM visits v JOIN prices p ON v.id = p.id EMIT CHANGES LIMIT 4")
    assert.equal(rows, "100 1100 1600 600")
    assert.match(t.notes, /do not fit into memory/)
  }))

test("a push query does not wait for a writer that was terminated", () =>
  inServiceWorld(async (t) => {
    await t.visit(["a"], "/tea")
    await t.sql("CREATE TABLE pages AS SELECT page, COUNT(*) AS n FROM visits GROUP BY page")
    await t.shows("/tea,1", "SELECT * FROM pages")
    await t.sql("TERMINATE ALL")
    await t.visit(["a"], "/tea")
    const startMs = t.broker.world.nowMs
    assert.equal(await t.sql("SELECT p.n FROM visits v JOIN pages p ON v.page = p.page EMIT CHANGES LIMIT 2"), "1 1")
    assert.match(t.notes, /the query that writes PAGES does not run/)
    assert.ok(t.broker.world.nowMs - startMs < 10_000)
  }))

test("a query that groups by a missing field with the name key is told about ROWKEY", () =>
  inServiceWorld(async (t) => {
    await t.admin.createTopics([{ name: "plain", partitions: 1 }])
    await using producer = t.clients.admin.producer()
    await producer.send({ topic: "plain", key: "a", value: '{"n":1}' })
    assert.equal(await t.sql("SELECT key, COUNT(*) FROM plain GROUP BY key"), ",1")
    assert.match(t.notes, /has the field key, so it is NULL\. The key of a record is ROWKEY/)
  }))
