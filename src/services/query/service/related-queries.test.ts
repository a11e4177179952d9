import assert from "node:assert/strict"
import { test } from "node:test"
import { counts, inServiceWorld } from "./fixtures/service-world.js"

const copy = "CREATE STREAM copy AS SELECT * FROM visits"

test("CREATE refuses a query whose results would return to its source", () =>
  inServiceWorld(async (t) => {
    await t.sql(copy)
    await assert.rejects(t.sql("CREATE STREAM back WITH (KAFKA_TOPIC = 'visits') AS SELECT * FROM copy"), /never end/)
  }))

test("a query stops if its source is created again, and a query with a new result takes its place", () =>
  inServiceWorld(
    async (t) => {
      await t.sql(counts)
      await t.visit(["a"])
      await t.shows("a,1")
      await t.admin.deleteTopics(["visits"])
      await t.sql("CREATE STREAM visits (id STRING KEY, page STRING) WITH (KAFKA_TOPIC = 'visits', PARTITIONS = 2)")
      await t.visit(["a", "a"])
      await t.broker.passTime(2_000)
      assert.match(await t.sql("SHOW QUERIES"), /its source visits was deleted/)
      await t.admin.deleteTopics(["COUNTS"])
      await t.sql(counts)
      await t.shows("a,2")
    },
    { queriesMax: 1 },
  ))

test("a pull query has a note if a query before its own was terminated", () =>
  inServiceWorld(async (t) => {
    await t.sql(`${copy}; ${counts.replace("visits", "copy")}; CREATE STREAM later AS SELECT * FROM copy`)
    await t.shows("")
    await t.queries().terminate((await t.queries().list())[0]!.query.id)
    await t.broker.passTime(2_000)
    for (const name of ["counts", "later"]) {
      await t.sql(`SELECT * FROM ${name}`)
      assert.match(t.notes, /be old/, name)
    }
  }))

const other = "CREATE STREAM other (id STRING KEY, page STRING) WITH (KAFKA_TOPIC = 'other', PARTITIONS = 2)"

for (const instances of [1, 2])
  test(`of two queries that form a cycle and start at once in ${instances} instances, only one runs`, () =>
    inServiceWorld(async (t) => {
      await t.sql(other)
      const queries = []
      for (const text of ["INSERT INTO other SELECT * FROM visits", "INSERT INTO visits SELECT * FROM other"]) {
        await t.sql(text)
        queries.push((await t.queries().list())[0]!.query)
        await t.sql("TERMINATE ALL")
      }
      t.launched.length = 0
      const first = t.queries()
      if (instances === 2) t.start("two")
      const results = await Promise.allSettled([first.start(queries[0]!), t.queries().start(queries[1]!)])
      assert.deepEqual(
        results.flatMap((each) => (each.status === "rejected" ? each.reason.code : [])),
        ["QUERY_CYCLE"],
      )
      await t.broker.passTime(3_000)
      assert.equal((await first.list()).length, 1)
      assert.equal(new Set(t.launched).size, 1)
    }))

test("DESCRIBE EXTENDED has the statement as it was written, also after TERMINATE", () =>
  inServiceWorld(async (t) => {
    for (const before of [counts, "TERMINATE ALL"])
      assert.ok((await t.sql(`${before}; DESCRIBE counts EXTENDED`)).includes(`query,${counts}`))
  }))
