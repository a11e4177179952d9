import assert from "node:assert/strict"
import { test } from "node:test"
import { counts, inServiceWorld } from "./fixtures/service-world.js"

const manyKeys = Array.from({ length: 600 }, (_, index) => `k${index}`)

test("a query continues after a kill, without the session timeout, and counts each record once", () =>
  inServiceWorld(async (t) => {
    await t.sql(counts)
    await t.visit(["a", "b"])
    await t.shows("a,1 b,1")
    await t.visit(["a"])
    t.machines.get("one")!.crash("kill")
    await t.visit(["a", "d"])
    const startMs = t.broker.world.nowMs
    t.start("one")
    await t.shows("a,3 b,1 d,1")
    assert.ok(t.broker.world.nowMs - startMs < 15_000)
  }))

test("while the tasks of a lost instance wait, another instance answers with a note", () =>
  inServiceWorld(async (t) => {
    await t.sql(counts)
    t.start("two")
    await t.visit(["a", "d"])
    await t.shows("a,1 d,1")
    t.machines.get("one")!.crash("kill")
    await t.visit(["a", "d"])
    await t.broker.passTime(12_000)
    assert.notEqual(await t.sql("SELECT * FROM counts"), "a,2 d,2")
    assert.match(t.notes, /may be old.* s behind/)
    await t.shows("a,2 d,2")
  }))

test("TERMINATE stops a query in all instances, and the same CREATE continues it", () =>
  inServiceWorld(async (t) => {
    await t.sql(counts)
    t.start("two")
    await t.visit(["a", "d"])
    await t.shows("a,1 d,1")
    await t.sql("TERMINATE ALL")
    await t.broker.passTime(2_000)
    await t.visit(["a", "d"])
    await t.broker.passTime(2_000)
    assert.equal(await t.sql("SELECT * FROM counts"), "a,1 d,1")
    assert.match(t.notes, /old/)
    await t.sql(counts)
    await t.shows("a,2 d,2")
  }))

test("after CREATE OR REPLACE only the new query runs, with the state of the earlier one", () =>
  inServiceWorld(async (t) => {
    await t.sql(counts)
    await t.visit(["a", "b"])
    await t.shows("a,1 b,1")
    await t.sql(counts.replace("TABLE", "OR REPLACE TABLE").replace("GROUP", "WHERE id <> 'b' GROUP"))
    await t.visit(["b", "a"])
    await t.shows("a,2 b,1")
  }))

test("a query that starts at the end gets the records that follow its CREATE", () =>
  inServiceWorld(async (t) => {
    await t.visit(["a"])
    await t.sql(`SET 'auto.offset.reset' = 'latest'; ${counts}`)
    await t.visit(["b"])
    await t.shows("b,1")
  }))

test("a pull query has all committed rows at once, and no open, aborted or deleted ones", () =>
  inServiceWorld(async (t) => {
    await t.sql(counts)
    await t.shows("")
    const producer = t.clients.admin.producer({ transactionalId: "test" })
    const row = (key: string, value: string | null) => ({ topic: "COUNTS", key, value })
    const aborted = producer.transaction(async (transaction) => {
      await transaction.send(row("a", '{"N":7}'))
      assert.equal(await t.sql("SELECT * FROM counts"), "")
      throw new Error("on purpose")
    })
    await assert.rejects(aborted, /on purpose/)
    await t.broker.passTime(200)
    const plain = t.clients.admin.producer()
    await plain.sendAll([row("b", '{"N":1}'), row("c", '{"N":2}')])
    assert.equal(await t.sql("SELECT * FROM counts"), "b,1 c,2")
    await plain.send(row("b", null))
    assert.equal(await t.sql("SELECT * FROM counts WHERE id IN ('a', 'b', 'c')"), "c,2")
  }))

for (const window of ["TUMBLING (SIZE 1 HOUR)", "SESSION (1 HOUR)"])
  test(`${window}: a key finds its windows until the topic loses them`, () =>
    inServiceWorld(async (t) => {
      await t.sql(counts.replace("GROUP", `WINDOW ${window} GROUP`))
      await t.visit(["a", "a", "ab"])
      await t.shows("a,2", "SELECT id, n FROM counts WHERE id = 'a'")
      await t.admin.deleteRecords(
        [0, 1].map((partition) => ({ topic: "COUNTS", partition, before: "latest" as const })),
      )
      assert.equal(await t.sql("SELECT * FROM counts"), "")
    }))

test("a query with too much state fails alone, and the tables that depend on it have a note", () =>
  inServiceWorld(async (t) => {
    await t.sql(`${counts}; CREATE TABLE pages AS SELECT id, COLLECT_LIST(page) AS p FROM visits GROUP BY id`)
    await t.sql("CREATE TABLE later AS SELECT id, ARRAY_LENGTH(p) AS n FROM pages")
    await t.visit(manyKeys, "x".repeat(1000))
    await t.fails(/stores in memory need more/)
    await t.shows("600", "SELECT COUNT(*) FROM counts")
    await t.broker.passTime(5_000)
    for (const table of ["pages", "later"]) {
      await t.sql(`SELECT id FROM ${table}`)
      assert.match(t.notes, /may be old.*has failed/)
    }
    assert.equal(t.launched.filter((name) => name === "COUNTS").length, 1)
  }))

test("a query that does not respond is ended and started again", () =>
  inServiceWorld(async (t) => {
    t.silent.add("COUNTS")
    await t.sql(counts)
    await t.fails(/not responded for 60 s/)
    t.silent.clear()
    await t.visit(["a"])
    await t.shows("a,1")
    assert.equal(t.launched.length, 2)
  }))

test("a query does not write to a new topic with the name of its result", () =>
  inServiceWorld(async (t) => {
    await t.sql(counts)
    await t.admin.deleteTopics(["COUNTS"])
    await t.admin.createTopics([{ name: "COUNTS", partitions: 2 }])
    await t.fails(/COUNTS was deleted/)
  }))

test("beyond the limits, CREATE is refused and a table is read from its topic", () =>
  inServiceWorld(
    async (t) => {
      await t.sql(counts)
      await assert.rejects(t.sql("CREATE STREAM more AS SELECT * FROM visits"), { code: "QUERY_LIMIT" })
      await t.visit(manyKeys)
      await t.until("all are counted", async () => (await t.sql("SELECT COUNT(*) FROM counts")) === "600")
      assert.match(t.notes, /does not fit/)
    },
    { queriesMax: 1, tableBytesMax: 16_000 },
  ))

test("queries that read the dead letters, also through another query, do not write them again and again", () =>
  inServiceWorld(async (t) => {
    t.streams = { deadLetterTopic: "letters" }
    await t.sql(`CREATE STREAM letters (id STRING KEY, page STRING) WITH (PARTITIONS = 1);
      CREATE STREAM numbers (id STRING KEY, page INT) WITH (KAFKA_TOPIC = 'letters');
      CREATE STREAM direct AS SELECT * FROM numbers;
      CREATE STREAM strict (id STRING KEY, page INT) WITH (KAFKA_TOPIC = 'visits');
      CREATE STREAM checked AS SELECT * FROM strict`)
    const staysAt = async (count: string): Promise<void> => {
      await t.broker.passTime(8_000)
      assert.equal(await t.sql("SELECT COUNT(*) FROM letters"), count)
    }
    await t.visit(["a"])
    await staysAt("1")
    await t.sql("INSERT INTO visits SELECT * FROM letters")
    await staysAt("1")
    assert.equal(await t.sql("SELECT COUNT(*) FROM visits"), "2")
  }))
