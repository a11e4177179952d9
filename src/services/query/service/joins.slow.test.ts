import assert from "node:assert/strict"
import { test } from "node:test"
import { inServiceWorld, type ServiceWorld } from "./fixtures/service-world.js"

const pages = "CREATE TABLE pages AS SELECT page, COUNT(*) AS n FROM visits GROUP BY page"
const clicks = "CREATE STREAM clicks (page STRING) WITH (KAFKA_TOPIC = 'clicks', PARTITIONS = 3)"
const select = "SELECT c.page, p.n FROM clicks c LEFT JOIN pages p ON c.page = p.page"
const click = (page: string) => `INSERT INTO clicks (page) VALUES ('${page}')`
const saved = `CREATE STREAM counted AS ${select}`
const counted = "SELECT * FROM counted"

async function terminateWriter(t: ServiceWorld) {
  const { query } = (await t.queries().list()).find((each) => each.query.name === "PAGES")!
  await t.queries().terminate(query.id)
}

test("a saved join and a push join wait for the query that writes their table", () =>
  inServiceWorld(async (t) => {
    await t.visit(["a", "b", "c"], "/tea")
    await t.sql(`${clicks}; ${click("/tea")}`)
    assert.equal(await t.sql(`${pages}; ${saved}; ${select} EMIT CHANGES LIMIT 1`), "/tea,3")
    await t.shows("/tea,3", counted)
    await t.visit(["a"], "/milk")
    await t.sql(click("/milk"))
    await t.shows("/milk,1 /tea,3", counted)
  }))

test("a join waits as long as the query of its table has failed, and continues when that is terminated", () =>
  inServiceWorld(async (t) => {
    await t.visit(["a"], "/tea")
    await t.sql(`${clicks}; ${click("/tea")}; ${pages}; ${saved}`)
    await t.shows("/tea,1", counted)
    await using producer = t.clients.admin.producer()
    await producer.send({ topic: "visits", key: "a", value: "no JSON" })
    await t.fails(/JSON/)
    await t.sql(click("/milk"))
    await t.broker.passTime(60_000)
    assert.equal(await t.sql(counted), "/tea,1")
    await terminateWriter(t)
    await t.until("the click is joined", async () => (await t.sql(counted)) === "/milk, /tea,1")
  }))

test("a saved query finds a key in each partition, and the row of a table is the last one of its topic", () =>
  inServiceWorld(async (t) => {
    await using producer = t.clients.admin.producer()
    const nowMs = t.broker.clients.env.clock.wallMs()
    const visit = (partition: number, key: string, page: string | null, ageMs: number) =>
      producer.send({ topic: "visits", partition, key, value: page && `{"page":"${page}"}`, timestamp: nowMs - ageMs })
    for (const [key, newer] of [
      ["a", 0],
      ["b", 1],
    ] as const) {
      await visit(1 - newer, key, "/old", 20)
      await visit(newer, key, "/new", 10)
      await visit(1 - newer, `gone-${key}`, "/old", 20)
      await visit(newer, `gone-${key}`, null, 10)
    }
    await t.sql(`CREATE TABLE last (id STRING PRIMARY KEY, page STRING) WITH (KAFKA_TOPIC = 'visits');
      CREATE TABLE by_page AS SELECT page, COUNT(*) AS n FROM last GROUP BY page;
      CREATE TABLE by_id AS SELECT id, COUNT(*) AS n, LATEST_BY_OFFSET(page) AS page FROM visits GROUP BY id`)
    await t.shows("a,2,/new b,2,/new gone-a,1,/old gone-b,1,/old", "SELECT * FROM by_id")
    await t.broker.passTime(5_000)
    assert.equal(await t.sql("SELECT * FROM by_page"), "/new,2")
  }))
