import { test } from "node:test"
import { inServiceWorld } from "./service/fixtures/service-world.js"

test("INSERT writes a key so that it is read as the same number, also if its bytes would be digits", () =>
  inServiceWorld(async (t) => {
    await t.sql(`CREATE STREAM one (id INT KEY, n INT) WITH (PARTITIONS = 1);
      CREATE STREAM other (id INT KEY, n INT) WITH (PARTITIONS = 1);
      INSERT INTO one VALUES (825241649, 1); INSERT INTO other SELECT * FROM one`)
    await using producer = t.clients.admin.producer()
    await producer.send({ topic: "one", key: "1001", value: '{"n":2}' })
    await t.shows("1001,2 825241649,1", "SELECT * FROM other")
  }))

test("an INSERT that 0.6 has stored reads its keys as before, also after it is repeated", () =>
  inServiceWorld(async (t) => {
    await t.sql(`CREATE STREAM one (id INT KEY) WITH (PARTITIONS = 1); CREATE STREAM other (n INT) WITH (PARTITIONS = 1);
      INSERT INTO other SELECT AS_VALUE(id) AS n FROM one`)
    const { version: _, ...stored } = (await t.queries().list())[0]!.query
    await t.queries().terminate(stored.id)
    await t.queries().start(stored)
    await t.sql("INSERT INTO other SELECT AS_VALUE(id) AS n FROM one")
    await using producer = t.clients.admin.producer()
    await producer.send({ topic: "one", key: "1001", value: "{}" })
    await t.shows("825241649", "SELECT n FROM other")
  }))
