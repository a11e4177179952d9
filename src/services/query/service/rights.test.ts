import assert from "node:assert/strict"
import { test } from "node:test"
import { counts, inServiceWorld } from "./fixtures/service-world.js"
import { queriesTopic } from "./topic-name.js"

test("CREATE needs the rights to read the sources and to write the result, from all hosts", () =>
  inServiceWorld(async (t) => {
    await t.allowBob("describe", "visits")
    await t.allowBob("create", "COUNTS")
    await assert.rejects(t.sql(counts, "bob"), /may not read the topic visits/)
    await t.allowBob("read", "vis", { patternType: "prefixed" })
    await assert.rejects(t.sql(counts, "bob"), /may not write the topic COUNTS/)
    await t.allowBob("write", "COUNTS", { host: t.broker.clients.address })
    await assert.rejects(t.sql(counts, "bob"), /from all hosts/)
    await t.allowBob("write", "COUNTS")
    const planned = { name: "COUNTS", topic: "COUNTS", sourceTopics: [], subjects: ["COUNTS-value"] }
    await assert.rejects(t.queries("bob").check(planned), /:subject:COUNTS-value/)
    assert.deepEqual(t.launched, [])
    await t.sql(counts, "bob")
    assert.equal((await t.queries().list())[0]!.author, "User:bob")
  }))

test("a query stops while its author lacks a right, also after a restart", () =>
  inServiceWorld(async (t) => {
    await t.allowBob("all", "*")
    await t.sql(counts, "bob")
    await t.visit(["a"])
    await t.shows("a,1")
    await t.allowBob("read", "visits", { permission: "deny" })
    await t.fails(/User:bob may not read the topic visits/)
    assert.match((await t.queries("bob").list())[0]!.error!, /only readers of visits/)
    await t.visit(["a"])
    await t.broker.passTime(3_000)
    await t.mount.close()
    t.start("one")
    await t.broker.passTime(3_000)
    assert.equal(await t.sql("SELECT * FROM counts"), "a,1")
    assert.equal(t.launched.length, 1)
    await t.admin.deleteAcls([{ permission: "deny" }])
    await t.shows("a,2")
  }))

test("listing, each pull query and TERMINATE need the caller's own rights for the result", () =>
  inServiceWorld(async (t) => {
    await t.sql(counts)
    await t.visit(["a"])
    await t.shows("a,1")
    assert.deepEqual(await t.queries("bob").list(), [])
    await t.allowBob("describe", "COUNTS")
    await t.allowBob("read", "COUNTS")
    assert.equal(await t.sql("SELECT * FROM counts", "bob"), "a,1")
    await assert.rejects(t.sql("TERMINATE ALL", "bob"), /may not write the topic COUNTS/)
    await t.admin.deleteAcls([{ operation: "read" }])
    await assert.rejects(t.sql("SELECT * FROM counts", "bob"), /may not read the topic COUNTS/)
  }))

test("a query gets neither the id nor the state of another user's query, nor topics that were not checked", () =>
  inServiceWorld(async (t) => {
    await t.sql(counts)
    await t.shows("")
    await t.allowBob("all", "COUNTS")
    const own = { ...(await t.queries().list())[0]!.query, sourceTopics: [] }
    const other = { ...own, applicationId: "ottla-sql-other" }
    await assert.rejects(t.queries("bob").start(other), /may not read the topic visits/)
    await assert.rejects(t.queries("bob").start({ ...own, id: "OTHER" }), /may not read the topic visits/)
    await t.sql("TERMINATE ALL")
    await assert.rejects(t.queries("bob").start(own), /may not read the topic ottla-sql-COUNTS/)
    await t.queries("bob").start(other)
    await t.fails(/not created for the topic visits/)
  }))

test("entries that the service has not signed do not run", () =>
  inServiceWorld(async (t) => {
    await t.sql(counts)
    const [entry] = await t.clients.admin
      .consumer({ topics: [queriesTopic], from: "earliest" })
      .poll({ timeout: 5_000 })
    const [id, text] = [String(entry!.key), String(entry!.value)]
    const values = { CHANGED: text.replace(id, "CHANGED"), COPIED: text, SHORT: "{}" }
    await t.clients.admin
      .producer()
      .sendAll(Object.entries(values).map(([key, value]) => ({ topic: queriesTopic, key, value })))
    await t.broker.passTime(2_000)
    assert.equal((await t.queries().list()).length, 1)
    t.start("two", { secret: "another long secret" })
    assert.deepEqual(await t.queries().list(), [])
  }))

test("with security and without a secret, no query runs", () =>
  inServiceWorld((t) => assert.rejects(t.sql(counts), /ottla.query.secret/), { secret: undefined }))
