import assert from "node:assert/strict"
import { test } from "node:test"
import { counts, inServiceWorld } from "./fixtures/service-world.js"
import { Progress } from "./progress.js"

const strict = "CREATE STREAM strict (id STRING KEY, page INT) WITH (KAFKA_TOPIC = 'visits')"
const checked = counts.replace("visits", "strict").replace("*", "page")

for (const from of ["earliest", "latest"])
  test(`a query from ${from} stays before a record that it cannot process, until its author chooses to skip`, () =>
    inServiceWorld(async (t) => {
      const create = `SET 'auto.offset.reset' = '${from}'; ${checked}`
      await t.sql(`${strict}; ${create}`)
      for (const page of ["1", "x", "2"]) await t.visit(["a"], page)
      await t.fails(/offset 1 of visits.*SET 'ottla.on.error' = 'skip'/s)
      await t.until("it has failed again", () => t.launched.length > 2)
      await t.sql(`SET 'ottla.on.error' = 'skip'; ${create}`)
      await t.shows("a,2")
      await t.sql(create)
      await t.visit(["a"], "y")
      await t.fails(/offset 3 of visits/)
    }))

test("a query that can write no dead letter stops", () =>
  inServiceWorld(async (t) => {
    t.streams = { deadLetterTopic: "visits" }
    await t.sql(`${strict}; ${checked}`)
    await t.visit(["a"])
    await t.fails(/offset 0 of visits/)
  }))

test("a failed check of the progress is logged, but not in each round", ({ mock }) =>
  inServiceWorld(async (t) => {
    mock.method(Progress.prototype, "check", () => Promise.reject(new Error("on purpose")))
    const log = mock.method(t.machines.get("one")!.env.log, "log")
    await t.sql(counts)
    await t.broker.passTime(5_000)
    assert.equal(
      log.mock.calls.filter((call) => /CTAS_COUNTS.*on purpose/.test(JSON.stringify(call.arguments))).length,
      1,
    )
  }))
