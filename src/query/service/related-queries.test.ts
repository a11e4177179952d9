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
