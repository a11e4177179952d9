import assert from "node:assert/strict"
import { test } from "node:test"
import { inTwoClusters, sourceNode } from "../../services/mirror/exact/fixtures/two-clusters.js"
import { changeMirror } from "./mirror-requests.js"
import { Routing } from "../cluster/routing.js"

test("a promotion has the last records, partitions and offsets, and makes the topic writable", () =>
  inTwoClusters(async ({ source, copy, mirrors, interval }) => {
    await mirrors.start("m")
    await interval()
    await source.admin.createPartitions([{ name: "orders", count: 2 }])
    await source.send("orders", 3000)
    await source.commit("g", "orders", 3005)
    const { partitionsByState, settings } = await mirrors.promote("m")
    assert.deepEqual([partitionsByState, settings["mirror.topics.include"]], [{ STOPPED: 2 }, undefined])
    assert.equal(await copy.offsetOf("g"), 3005)
    await copy.send("orders", 1)
    await mirrors.delete("m")
    assert.deepEqual(await mirrors.list(), [])
    await assert.rejects(mirrors.describe("m"), { code: "MIRROR_NOT_FOUND" })
  }))

test("a promotion changes nothing while producers write, a transaction is open or the mirror is paused", () =>
  inTwoClusters(async ({ source, mirrors, describe }) => {
    await mirrors.start("m")
    let isWriting = true
    const producer = source.client.producer({ linger: 0 })
    const writing = (async () => {
      while (isWriting) await producer.send({ topic: "orders", value: "more" })
    })()
    await assert.rejects(mirrors.promote("m", { timeout: 1500 }), /producers still write to orders/)
    isWriting = false
    await writing
    const transaction = await source.client.producer({ transactionalId: "x" }).begin()
    await transaction.send({ topic: "orders", value: "open" })
    const notices: string[] = []
    const onWaiting = (reason: string) => notices.push(reason)
    await assert.rejects(mirrors.promote("m", { timeout: 5000, quietMs: 1000, onWaiting }), /open transaction/)
    assert.deepEqual(notices, ["waiting: orders has an open transaction in the source"])
    await transaction.commit()
    assert.deepEqual((await mirrors.pause("m")).partitionsByState, { PAUSED: 1 })
    await assert.rejects(mirrors.promote("m"), /resume or recover/)
    await mirrors.resume("m")
    assert.deepEqual((await describe()).partitionsByState, { MIRRORING: 1 })
  }))

test("without the source a promotion is refused, and a stop works", () =>
  inTwoClusters(async ({ t, copy, mirrors, interval }) => {
    await mirrors.start("m")
    await interval()
    t.crash(sourceNode)
    await assert.rejects(mirrors.promote("m", { timeout: 15_000 }), /the source/)
    await assert.rejects(copy.send("orders", 1), /read-only/)
    assert.deepEqual((await mirrors.stop("m")).partitionsByState, { STOPPED: 1 })
    await copy.send("orders", 1)
  }))

test("only a fail-back removes records, also moves groups back, and cannot close a loop", () =>
  inTwoClusters(async ({ source, copy, mirrors, interval }) => {
    await mirrors.start("m")
    await interval()
    const back = source.admin.mirrors
    await back.create({ name: "back", settings: { "bootstrap.servers": copy.bootstrap } })
    assert.match((await back.start("back", { failBack: true })).skipped[0]!.reason, /loop/)
    await mirrors.stop("m")
    await source.send("orders", 20)
    await source.commit("g", "orders", 30)
    await copy.send("orders", 40)
    await copy.commit("g", "orders", 15)
    assert.match((await back.start("back")).skipped[0]!.reason, /--fail-back/)
    assert.deepEqual((await mirrors.start("m")).partitionsByState, { STOPPED: 1 })
    await interval()
    assert.equal(await source.endOf("orders"), 30)
    await back.start("back", { failBack: true })
    await back.promote("back")
    assert.equal(await source.offsetOf("g"), 15)
    assert.ok((await source.endOf("orders")) >= (await copy.endOf("orders")))
  }))

test("wrong patterns are refused before anything is stored", () =>
  inTwoClusters(async ({ mirrors, describe }) => {
    const { settings } = await describe()
    await assert.rejects(mirrors.start("m", { topics: ["(a"] }), /the pattern \(a is not valid/)
    await assert.rejects(mirrors.alter("m", { "mirror.acl.include": "queue" }), /queue is not one of/)
    assert.deepEqual((await describe()).settings, settings)
  }))

test("each of many topics in one request is decided on the result of the previous ones", () =>
  inTwoClusters(async ({ t, copy }) => {
    const names = ["a.b", "a_b", ...Array.from({ length: 80 }, (_, index) => `t${index}`)]
    const topics = names.map((name) => ({ name, partitions: 1, chain: ["source"] }))
    const routing = new Routing(t.clients.env, copy.client.cluster, 10_000)
    const results = await changeMirror(routing, routing.begin(), "m", "addTopics", { topics })
    assert.deepEqual(
      results.flatMap(({ name, error }) => (error === undefined ? [] : [name])),
      ["a_b"],
    )
    assert.equal((await copy.admin.listTopics()).length, 81)
  }))
