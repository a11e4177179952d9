import assert from "node:assert/strict"
import { test } from "node:test"
import { withTwoClusters } from "./fixtures/two-clusters.js"
import { offsetSyncRecord } from "./mirror-maker.js"
import { registryTopic } from "./registry.js"

test("reading creates no topic, secrets are not stored, and start says that no runner is alive", () =>
  withTwoClusters(async (a, b) => {
    assert.deepEqual(await b.mirrors.list(), [])
    await assert.rejects(b.mirrors.describe("m"), { code: "MIRROR_NOT_FOUND" })
    assert.deepEqual(await b.admin.listTopics(), [])
    await assert.rejects(b.define("m", a, { "mirror.guarantee": "never" }), /not one of exactly_once, at_least_once/)
    await assert.rejects(b.define("m", a, { "mirror.nothing": "1" }), /mirror.nothing/)
    await b.define("m", a, { "sasl.password": "hidden" })
    await b.mirrors.alter("m", { "ssl.key.password": "hidden" })
    assert.doesNotMatch((await b.values(registryTopic)).join(), /hidden/)
    const said: string[] = []
    const { sourceProblem } = await b.mirrors.start("m", { onWaiting: (text) => said.push(text) })
    for (const text of [said.join(), sourceProblem]) assert.match(text!, /no runner is alive.*ottla mirror run m/)
    await assert.rejects(b.mirrors.promote("m"), /no runner is alive/)
  }))

test("promote copies the last records and offsets; start continues only if nothing else was written", () =>
  withTwoClusters(async (a, b) => {
    await a.create("t")
    const { ended } = await b.mirror("m", a, { "mirror.groups.refresh.interval.ms": "600000" })
    await assert.rejects(b.mirrors.delete("m"), /still copies t/)
    await a.send("t", ["1", "2"])
    await a.commit("g", "t", 1)
    assert.deepEqual((await b.mirrors.promote("m")).partitionsByState, { STOPPED: 1 })
    assert.deepEqual(await b.unread("g", "t"), ["2"])
    await a.send("t", ["3"])
    assert.deepEqual((await b.mirrors.resume("m")).partitionsByState, { STOPPED: 1 })
    await b.mirrors.start("m")
    await b.has("t", ["1", "2", "3"])
    await b.mirrors.stop("m")
    await b.send("t", ["local"])
    assert.match((await b.mirrors.start("m")).skipped[0]!.reason, /other records after the mirror stopped/)
    await b.mirrors.delete("m")
    await ended
    assert.deepEqual(await b.mirrors.list(), [])
  }))

test("promote needs the source and is withdrawn without it; stop does not", () =>
  withTwoClusters(async (a, b) => {
    await a.create("t")
    await b.mirror("m", a)
    a.cluster.crash(1)
    await assert.rejects(b.mirrors.promote("m"), /needs the source/)
    await b.reports("m", "MIRRORING", /the source/)
    assert.deepEqual((await b.mirrors.stop("m")).partitionsByState, { STOPPED: 1 })
  }))

test("a second runner waits for the first, and continues when it is killed", () =>
  withTwoClusters(async (a, b, world) => {
    await a.create("t")
    const first = await b.mirror("m", a)
    const second = b.run("m")
    await a.send("t", ["1"])
    await world.sleep(12_000)
    assert.deepEqual([first.runner.topics.length, second.runner.topics.length], [1, 0])
    first.machine.crash("kill")
    await a.send("t", ["2"])
    await b.has("t", ["1", "2"])
  }))

test("a topic takes one mirror, and no records that come from its own cluster", () =>
  withTwoClusters(async (a, b) => {
    await a.create("t")
    await b.mirror("first", a)
    assert.match((await b.mirror("second", a)).started.skipped[0]!.reason, /the mirror first copies into t/)
    const { started } = await a.mirror("back", b)
    assert.match(started.skipped.find(({ name }) => name === "t")!.reason, /come from the destination/)
  }))

test("with prefixes, two clusters mirror each other without a cycle", () =>
  withTwoClusters(async (a, b, world) => {
    for (const place of [a, b]) {
      await place.create("t")
      await place.send("t", [place.name])
    }
    await b.mirror("a", a, { "mirror.naming": "prefix", "mirror.target.alias": "b" })
    await a.mirror("b", b, { "mirror.naming": "prefix", "mirror.target.alias": "a" })
    await Promise.all([b.has("a.t", ["a"]), a.has("b.t", ["b"]), world.sleep(8000)])
    const names = (await b.mirrors.describe("a")).mirroredTopics.map(({ name }) => name)
    assert.deepEqual(names, ["a.heartbeats", "a.t"])
  }))

test("a topic whose records are the source's first ones is continued; others need permission", () =>
  withTwoClusters(async (a, b) => {
    const topics = { same: ["1", "2"], diverged: ["1", "2", "late"], foreign: ["x"] }
    for (const [topic, values] of Object.entries(topics)) {
      await Promise.all([a.create(topic), b.create(topic)])
      await Promise.all([a.send(topic, ["1", "2", "3", "4"]), b.send(topic, values)])
    }
    await Promise.all([a.commit("g", "same", 1), a.commit("h", "same", 3)])
    const { started } = await b.mirror("back", a)
    const reasons = Object.fromEntries(started.skipped.map(({ name, reason }) => [name, reason]))
    assert.match(reasons.diverged!, /same in both clusters below offset 2, but the destination got other records/)
    assert.match(reasons.foreign!, /has records that the source does not have/)
    await b.has("same", ["1", "2", "3", "4"])
    await b.eventually(async () => assert.deepEqual(await b.unread("h", "same"), ["4"]))
    assert.deepEqual(await b.unread("g", "same"), ["2", "3", "4"])
    await assert.rejects(b.mirrors.promote("back"), /the topic diverged is not copied/)
    await b.mirrors.alter("back", { "mirror.allow.nonempty.topics": "true" })
    await b.has("diverged", ["1", "2", "late", "3", "4"])
    await b.has("foreign", ["x", "1", "2", "3", "4"])
  }))

test("a take-over waits for MirrorMaker 2, continues at its offsets, and reports records that may be twice", () =>
  withTwoClusters(async (a, b) => {
    await Promise.all([a.create("t"), ...["t", "mm2-offsets.a.internal"].map((name) => b.create(name))])
    await a.create("mm2-offset-syncs.b.internal")
    await a.send("t", ["1", "2", "3", "4", "5"])
    await b.send("t", ["1", "2", "3", "4"])
    const key = JSON.stringify(["MirrorSourceConnector", { cluster: "a", partition: 0, topic: "t" }])
    await b.producer.send({ topic: "mm2-offsets.a.internal", key, value: '{"offset":2}' })
    const sync = offsetSyncRecord({ topic: "t", partition: 0, upstream: 0, downstream: 0 })
    await a.producer.send({ topic: "mm2-offset-syncs.b.internal", ...sync })
    await a.commit("g", "t", 2)
    const worker = b.client.consumer({ group: "a-mm2", topics: ["t"], from: "latest" })
    await worker.poll({ timeout: 2000 })
    const { started } = await b.mirror("a", a, { "mirror.takeover": "wait", "mirror.target.alias": "b" })
    assert.match(started.skipped[0]!.reason, /MirrorMaker 2 is running/)
    await worker.close()
    await b.has("t", ["1", "2", "3", "4", "4", "5"])
    await b.reports("a", "MIRRORING", /from offset 3 of the source on may be in the destination twice/)
    await b.eventually(async () => assert.deepEqual(await b.unread("g", "t"), ["2", "3", "4", "4", "5"]))
  }))

test("a take-over into a topic that MirrorMaker 2 has not filled copies all records", () =>
  withTwoClusters(async (a, b) => {
    await Promise.all([a.create("t"), b.create("mm2-offsets.a.internal")])
    await a.send("t", ["1", "2", "3"])
    const key = JSON.stringify(["MirrorSourceConnector", { cluster: "a", partition: 0, topic: "t" }])
    await b.producer.send({ topic: "mm2-offsets.a.internal", key, value: '{"offset":1}' })
    await b.mirror("a", a, { "mirror.takeover": "now" })
    await b.has("t", ["1", "2", "3"])
  }))
