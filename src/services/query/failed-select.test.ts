import assert from "node:assert/strict"
import { test } from "node:test"
import { inServiceWorld } from "./service/fixtures/service-world.js"

const skip = "SET 'ottla.on.error' = 'skip'"

test("a SELECT stops at a record that it cannot process, and skips it after the SET that the error names", () =>
  inServiceWorld(async (t) => {
    for (const page of ["1", "x", "2"]) await t.visit(["a"], page)
    await t.sql("CREATE STREAM numbers (page INT) WITH (KAFKA_TOPIC = 'visits')")
    for (const [text, rows] of Object.entries({
      "SELECT SUM(page) FROM numbers": "3",
      "SELECT SUM(CAST(page AS INT)) FROM visits": "3",
      "SELECT page FROM numbers EMIT CHANGES LIMIT 2": "1 2",
    })) {
      await assert.rejects(t.sql(text), new RegExp(`offset 1 of visits-\\d.*${skip}`), text)
      assert.equal(await t.sql(`${skip}; ${text}`), rows)
      assert.match(t.notes, /skipped the record at offset 1 of visits/)
    }
  }))

test("a result of a group that fails is an error, and NULL with a note only after that SET", () =>
  inServiceWorld(async (t) => {
    await t.visit(["a", "a"], "5000000000000000000")
    for (const item of ["SUM(CAST(page AS BIGINT))", "1 / (COUNT(*) - 2)"]) {
      const text = `SELECT ${item}, COUNT(*) FROM visits`
      await assert.rejects(t.sql(text), new RegExp(`offset 1 of visits-\\d.*${skip}`), text)
      assert.equal(await t.sql(`${skip}; ${text}`), ",2")
      assert.match(t.notes, /a result is NULL/)
    }
  }))

test("a pull query does not fail for a state of a group, or a row of a table, that a later record replaces", () =>
  inServiceWorld(async (t) => {
    for (const page of ["0", "2"]) await t.visit(["a"], page)
    await t.sql("CREATE TABLE pages (id STRING PRIMARY KEY, page INT) WITH (KAFKA_TOPIC = 'visits')")
    for (const text of [
      "SELECT 2 / SUM(CAST(page AS INT)) FROM visits",
      "SELECT 1 FROM visits GROUP BY id HAVING 2 / SUM(CAST(page AS INT)) = 1",
      "SELECT 2 / page FROM pages",
      "SELECT 1 FROM pages WHERE 2 / page = 1",
      "SELECT SUM(2 / page) FROM pages",
    ])
      assert.deepEqual([await t.sql(text), t.notes], ["1", ""], text)
    await assert.rejects(t.sql("SELECT 1 FROM pages WHERE 2 / (page - 2) = 1"), /offset 1 of visits.*division by 0/)
  }))

test("records without a key are one group in a SELECT", () =>
  inServiceWorld(async (t) => {
    await using producer = t.clients.admin.producer()
    await producer.sendAll([0, 1].map((partition) => ({ topic: "visits", partition, value: "{}" })))
    await t.visit(["a"])
    assert.equal(await t.sql("SELECT id, COUNT(*) FROM visits GROUP BY id"), ",2 a,1")
  }))
