import assert from "node:assert/strict"
import { test } from "node:test"
import { exposition } from "../../core/observe/exposition.js"
import { counts, inServiceWorld, type ServiceWorld } from "./service/fixtures/service-world.js"

const pull = "SELECT * FROM counts WHERE id = 'a'"

async function requestCount(t: ServiceWorld): Promise<number> {
  const text = exposition(await t.broker.broker.metrics()).toString()
  return [...text.matchAll(/^ottla_requests_total\S* (\d+)$/gm)].reduce((sum, [, count]) => sum + Number(count), 0)
}

async function repeat(t: ServiceWorld, text: string, rows: string, user?: "bob"): Promise<void> {
  for (let left = 3; left > 0; left--) assert.equal(await t.sql(text, user), rows)
}

test("a repeated pull query needs four requests, and sees a lost right at once", () =>
  inServiceWorld(async (t) => {
    await t.sql(counts)
    await t.visit(["a"])
    await t.shows("a,1")
    await t.allowBob("read", "COUNTS")
    const needed: number[] = []
    while (needed.length < 20) {
      const before = await requestCount(t)
      assert.equal(await t.sql(pull, "bob"), "a,1")
      needed.push((await requestCount(t)) - before)
    }
    // The running query also sends requests.
    assert.equal(Math.min(...needed), 4)
    await t.allowBob("read", "COUNTS", { permission: "deny" })
    await assert.rejects(t.sql(pull, "bob"), /may not read the topic COUNTS/)
  }))

test("a repeated SELECT sees at once that its definition or its topic was replaced", () =>
  inServiceWorld(async (t) => {
    const text = "SELECT * FROM pages"
    await t.allowBob("read", "visits")
    await t.visit(["a"])
    await t.sql("CREATE STREAM pages (id STRING KEY, page STRING) WITH (KAFKA_TOPIC = 'visits')")
    await repeat(t, text, "a,/", "bob")
    await t.sql("DROP STREAM pages; CREATE STREAM pages (page STRING) WITH (KAFKA_TOPIC = 'visits')")
    await repeat(t, text, "/", "bob")
    await t.admin.deleteTopics(["visits"])
    await t.admin.createTopics([{ name: "visits" }])
    await assert.rejects(t.sql(text, "bob"), { code: "UNKNOWN_SOURCE" })
  }))
