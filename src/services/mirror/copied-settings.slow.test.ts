import assert from "node:assert/strict"
import { test } from "node:test"
import { copiedSettings } from "../../client/admin/mirror-rules.js"
import { ClientCore } from "../../client/core.js"
import "../registry/record-check.js"
import { inTwoClusters } from "./exact/fixtures/two-clusters.js"
import { bothKinds, ownSettings, setSettings } from "./fixtures/both-kinds.js"
import { withTwoClusters } from "./translated/fixtures/two-clusters.js"
import { translatedMirrors } from "./translated/index.js"
import { Runner } from "./translated/runner.js"
import { all } from "./translated/side.js"

const dayMs = 86_400_000
const store = {
  "remote.log.storage.system.enable": "true",
  "rsm.config.storage.s3.bucket.name": "bucket",
  "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
}

for (const { kind, start } of bothKinds) {
  for (const end of ["promote", "stop"] as const)
    test(`after ${end}, the topics of ${kind} treat records as those of the source do`, () =>
      withTwoClusters(async (a, b) => {
        const inDays = (days: number): number => Math.floor(b.cluster.observer.env.clock.wallMs()) + days * dayMs
        await a.create("stamped", 1, { "message.timestamp.type": "LogAppendTime" })
        await a.create("planned", 1, { "message.timestamp.after.max.ms": String(2 * dayMs) })
        await a.create("checked")
        await Promise.all([a.send("stamped", ["1"]), a.send("checked", ["early"])])
        await a.producer.send({ topic: "planned", value: "tomorrow", timestamp: inDays(1) })
        await setSettings(a, "topic", "checked", { "confluent.value.schema.validation": "true" })
        const { mirrors, runner } = await start(a, b)
        await Promise.all([b.has("planned", ["tomorrow"]), b.has("checked", ["early"]), b.has("stamped", ["1"])])
        const { timestamp } = (await a.records("stamped"))[0]!
        if (end === "stop") {
          a.cluster.crash(1)
          runner?.machine.crash("kill")
        }
        await mirrors[end]("m")
        await b.send("stamped", ["2"])
        const [copied, own] = await b.records("stamped")
        assert.equal(copied!.timestamp, timestamp)
        assert.ok(own!.timestamp > timestamp)
        await b.producer.send({ topic: "planned", value: "", timestamp: inDays(1) })
        await assert.rejects(b.producer.send({ topic: "planned", value: "", timestamp: inDays(3) }), {
          code: "INVALID_TIMESTAMP",
        })
        await assert.rejects(b.send("checked", ["garbage"]), { code: "INVALID_RECORD" })
        await setSettings(b, "topic", "stamped", { "message.timestamp.type": "CreateTime" })
        await mirrors.stop("m")
        assert.equal((await ownSettings(b, "topic", "stamped"))["message.timestamp.type"], "CreateTime")
      }))

  test(`${kind} tiers the copy of a tiered topic, whose local retention then belongs to the destination`, () =>
    withTwoClusters(
      async (a, b, world) => {
        await a.create("t", 1, { "remote.storage.enable": "true", "local.retention.ms": "5000" })
        await start(a, b)
        const settled = async (): Promise<unknown[]> => {
          await world.sleep(3000)
          const own = await ownSettings(b, "topic", "t")
          return [own["remote.storage.enable"], own["local.retention.ms"], own["retention.ms"]]
        }
        assert.deepEqual(await settled(), ["true", "5000", "604800000"])
        await setSettings(b, "topic", "t", { "local.retention.ms": "90000" })
        assert.deepEqual(await settled(), ["true", "90000", "604800000"])
        await setSettings(a, "topic", "t", { "retention.ms": "60000" })
        assert.deepEqual(await settled(), ["true", undefined, "60000"])
      },
      { settings: store },
    ))

  test(`${kind} copies the settings of groups and their removal, but not over a group of other topics`, () =>
    withTwoClusters(
      async (a, b, world) => {
        await Promise.all([a.create("t"), b.create("local")])
        all(await a.admin.alterShareGroupOffsets("queue", [{ topic: "t", partition: 0, offset: 0n }]))
        await Promise.all([a.commit("reader", "t", 0), b.commit("other", "local", 0)])
        const groups = ["queue", "reader", "not-started", "other", "console-consumer-1"]
        const setting = { "share.isolation.level": "read_committed" }
        for (const group of groups) await setSettings(a, "group", group, setting)
        await start(a, b)
        const settled = () => world.sleep(3000).then(() => Promise.all(groups.map((id) => ownSettings(b, "group", id))))
        assert.deepEqual(await settled(), [setting, setting, setting, {}, {}])
        for (const group of groups) await setSettings(a, "group", group, { "share.isolation.level": null })
        assert.deepEqual(await settled(), [{}, {}, {}, {}, {}])
      },
      { settings: { "share.coordinator.state.topic.num.partitions": "1" } },
    ))

  test(`${kind} names the settings that the destination refuses, and copies the others`, () =>
    withTwoClusters(
      async (a, b) => {
        await a.create("t", 1, { "remote.storage.enable": "true" })
        await a.send("t", ["1"])
        await setSettings(a, "group", "g", {
          "consumer.session.timeout.ms": "90000",
          "share.auto.offset.reset": "earliest",
        })
        const { mirrors } = await start(a, b)
        await b.has("t", ["1"])
        await b.eventually(async () => {
          const names = (await mirrors.describe("m")).skipped.map(({ name }) => name).sort()
          assert.deepEqual(names, ["consumer.session.timeout.ms of the group g", "remote.storage.enable of t"])
        })
        assert.deepEqual(await ownSettings(b, "group", "g"), { "share.auto.offset.reset": "earliest" })
      },
      { sourceSettings: { ...store, "group.consumer.max.session.timeout.ms": "90000" } },
    ))
}

test("without a number in the mirror or the destination, a copy gets the replicas of its original", () =>
  inTwoClusters(
    async ({ t, source, copy, mirrors }) => {
      const names = ["exact", "given", "translated"]
      all(await source.admin.createTopics(names.map((name) => ({ name, replicationFactor: 3 }))))
      await mirrors.start("m", { topics: ["exact"] })
      await mirrors.alter("m", { "mirror.replication.factor": "1" })
      await mirrors.start("m", { topics: ["given"] })
      const translated = translatedMirrors(copy.client)
      await translated.create({ name: "n", settings: { "bootstrap.servers": source.bootstrap } })
      const runner = new Runner(
        copy.client,
        "n",
        async () => new ClientCore(t.clients.env, { bootstrap: source.bootstrap }),
      )
      const ended = runner.run()
      await translated.start("n", { topics: ["translated"] })
      runner.stop()
      await ended
      const topics = await copy.admin.listTopics()
      assert.deepEqual(
        names.map((name) => topics.find((each) => each.name === name)?.replicationFactor),
        [2, 1, 2],
      )
    },
    { nodes: [1, 2], sourceNodes: [7, 8, 9] },
  ))

test("the one limit for timestamps of an old source becomes the limit in both directions", () => {
  assert.deepEqual(copiedSettings([{ name: "message.timestamp.difference.max.ms", value: "5", source: "default" }]), {
    "message.timestamp.after.max.ms": "5",
    "message.timestamp.before.max.ms": "5",
  })
})
