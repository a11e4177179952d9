import assert from "node:assert/strict"
import { test } from "node:test"
import type { ConsumerRecord } from "../../../client/record.js"
import { malformedBatch } from "../../../core/protocol/fixtures/malformed-batches.js"
import type { RequestInputOf } from "../../../core/protocol/message.js"
import { endTxn } from "../../../core/protocol/messages/end-txn.js"
import { produce } from "../../../core/protocol/messages/produce.js"
import type { FaultAction } from "../../../programs/testing/faults.js"
import { withTwoClusters } from "./fixtures/two-clusters.js"
import { offsetSyncOf } from "./mirror-maker.js"
import { all } from "./side.js"

const contentOf = ({ key, value, timestamp, headers }: ConsumerRecord) => ({ key, value, timestamp, headers })

test("committed records keep partition, key, headers and time; new topics, partitions and settings follow", () =>
  withTwoClusters(async (a, b) => {
    await a.create("orders", 2, { "retention.ms": "-1", "message.timestamp.type": "LogAppendTime" })
    const producer = a.client.producer({ transactionalId: "t", compression: "zstd" })
    const record = (value: string | null) => ({ topic: "orders", partition: 1, key: "k", value, headers: { h: "1" } })
    await producer.transaction((transaction) => transaction.sendAll([record("kept"), record(null)]))
    const aborted = await producer.begin()
    await aborted.send(record("aborted"))
    await aborted.abort()
    const { started } = await b.mirror("m", a)
    assert.deepEqual(started.partitionsByState, { MIRRORING: 2 })
    await b.has("orders", ["kept", "null"], 1)
    assert.deepEqual((await b.records("orders", 1)).map(contentOf), (await a.records("orders", 1)).map(contentOf))

    all(await a.admin.createPartitions([{ name: "orders", count: 3 }]))
    await a.create("later", 1, { "retention.ms": "-1" })
    await Promise.all([a.send("orders", ["third"], 2), a.send("later", ["new"])])
    await b.has("orders", ["third"], 2)
    await b.has("later", ["new"])
    const topic = { type: "topic", name: "later" } as const
    const changes = [{ name: "cleanup.policy", value: "compact" }]
    all(await a.admin.incrementalAlterConfigs([{ ...topic, changes }]))
    await b.eventually(async () => {
      const [found] = all(await b.admin.describeConfigs([{ ...topic, keys: ["cleanup.policy"] }]))
      assert.equal(found!.configs[0]!.value, "compact")
      const { mirroredTopics, tasks } = await b.mirrors.describe("m")
      assert.ok(mirroredTopics.every(({ partitions }) => partitions.every((p) => p.lagRecords === 0 && p.lagMs === 0)))
      assert.ok(tasks.every(({ problem, sinceSuccessMs }) => problem === null && sinceSuccessMs !== null))
    })
  }))

test("new topics follow again after the source was down for so long that tasks have failed", () =>
  withTwoClusters(async (a, b) => {
    await a.create("t")
    await b.mirror("m", a)
    await a.cluster.stop(1)
    await b.eventually(async () =>
      assert.ok((await b.mirrors.describe("m")).tasks.some(({ problem }) => problem !== null)),
    )
    await a.cluster.start([1])
    await a.create("later")
    await a.send("later", ["new"])
    await b.has("later", ["new"])
    await b.eventually(async () =>
      assert.ok((await b.mirrors.describe("m")).tasks.every(({ problem }) => problem === null)),
    )
  }))

test("a group continues at the same record, is clamped, and is not moved back or while it has members", () =>
  withTwoClusters(async (a, b) => {
    await a.create("t", 2)
    await b.mirror("m", a)
    const values = ["1", "2", "3", "4", "5"]
    for (const [index, value] of values.entries()) {
      await a.send("t", [value])
      await b.has("t", values.slice(0, index + 1))
    }
    await Promise.all([a.commit("g", "t", 3), a.commit("ahead", "t", 50), a.commit("empty", "t", 7, 1)])
    await a.commit("console-consumer-1", "t", 1)
    await b.eventually(async () => assert.deepEqual(await b.unread("g", "t"), ["4", "5"]))
    await b.eventually(async () => assert.equal((await b.admin.listGroupOffsets("empty"))[0]?.offset, 0n))
    assert.deepEqual(await b.unread("ahead", "t"), [])
    assert.equal(await b.unread("console-consumer-1", "t"), undefined)
    await a.commit("g", "t", 1)
    await b.eventually(async () => assert.deepEqual(await b.unread("g", "t"), values.slice(1)))

    const skips = (reason: RegExp) =>
      b.eventually(async () => assert.match((await b.mirrors.describe("m")).skipped[0]?.reason ?? "", reason))
    const consumer = b.client.consumer({ group: "g", topics: ["t"], from: "latest" })
    for (let count = 0; count < 4;) count += (await consumer.poll({ timeout: 1000 })).length
    await skips(/has members in the destination/)
    await consumer.commit()
    await consumer.close()
    await skips(/further in t-0/)
    assert.deepEqual(await b.unread("g", "t"), [])
    const sync = (await b.records("mm2-offset-syncs.m.internal")).at(-1)!
    const downstream = Number((await b.records("t")).at(-1)!.offset)
    assert.deepEqual(offsetSyncOf({ key: sync.key!, value: sync.value! }), {
      topic: "t",
      partition: 0,
      upstream: 4,
      downstream,
    })
  }))

test("a large batch is split, and a record that is too large fails its partition by name until recover", () =>
  withTwoClusters(async (a, b) => {
    await a.create("t")
    await b.create("t", 1, { "max.message.bytes": "2000" })
    const small = Array.from({ length: 30 }, (_, index) => `${index}`.padEnd(100, "x"))
    const large = "y".repeat(3000)
    await a.send("t", [...small, large, "after"])
    await b.mirror("m", a, { "mirror.topic.properties.exclude": "max.message.bytes" })
    await b.reports("m", "FAILED", /record at offset 30 .*MESSAGE_TOO_LARGE/)
    assert.deepEqual(await b.values("t"), small)
    await assert.rejects(b.mirrors.promote("m"), /t-0 has failed/)
    const changes = [{ name: "max.message.bytes", value: "100000" }]
    all(await b.admin.incrementalAlterConfigs([{ type: "topic", name: "t", changes }]))
    await b.mirrors.recover("m")
    await b.has("t", [...small, large, "after"])
  }))

test("a malformed batch fails its partition by name, and the copy continues when the source is trimmed", () =>
  withTwoClusters(async (a, b) => {
    await a.create("t", 1, { "ottla.batch.validation": "header", "retention.ms": "-1" })
    await a.send("t", ["a", "b"])
    const records = malformedBatch("a cut record", Array(3).fill({ value: Buffer.from("bad") }), "zstd", 1_000_000)
    const topicData = [
      { name: "t", topicId: a.client.cluster.topic("t")!.topicId, partitionData: [{ index: 0, records }] },
    ]
    await a.client.cluster.askAny(produce, { acks: -1, timeoutMs: 1000, topicData })
    await a.send("t", ["after"])
    await b.mirror("m", a)
    await b.reports("m", "FAILED", /batch at offset 2 .*ottla topic trim t -p 0 --before 5/)
    assert.deepEqual(await b.values("t"), ["a", "b"])
    all(await a.admin.deleteRecords([{ topic: "t", partition: 0, before: 5n }]))
    await b.mirrors.recover("m")
    await b.has("t", ["a", "b", "after"])
  }))

test("before transaction version 2, a commit that arrives late does not commit the next transaction", () =>
  withTwoClusters(async (a, b, world) => {
    all(await b.admin.updateFeatures([{ name: "transaction.version", level: 1, type: "unsafe-downgrade" }]))
    await a.create("t")
    await b.mirror("m", a)
    const next = (api: string, text: string, action: FaultAction) =>
      new Promise<object>((resolve) => {
        const where = (request: object) => {
          const matches = JSON.stringify(request).includes(text)
          if (matches) resolve(request)
          return matches
        }
        b.requests.on({ api, times: 1, where }, action)
      })
    // The runner repeats the commit. Its first attempt arrives between the next records and their progress.
    const late = (await next("EndTxn", "", { drop: "request" })) as RequestInputOf<typeof endTxn>
    await a.send("t", ["once"])
    await next("Produce", "__ottla", { delayMs: 1000 })
    await b.client.cluster.askAny({ ...endTxn, maxVersion: 4 }, late)
    await world.sleep(10_000)
    await b.has("t", ["once"])
  }))

test("records that the source has deleted before they were copied are reported", () =>
  withTwoClusters(async (a, b) => {
    await a.create("t")
    await a.send("t", ["1"])
    await b.mirror("m", a)
    await b.has("t", ["1"])
    assert.deepEqual((await b.mirrors.pause("m")).partitionsByState, { PAUSED: 1 })
    await a.send("t", ["2", "3", "4"])
    await b.eventually(async () => {
      const { lagRecords, lagMs } = (await b.mirrors.describe("m")).mirroredTopics[0]!.partitions[0]!
      assert.ok(lagRecords === 3 && lagMs! > 0)
    })
    all(await a.admin.deleteRecords([{ topic: "t", partition: 0, before: 3n }]))
    await b.mirrors.resume("m")
    await b.has("t", ["1", "4"])
    await b.reports("m", "MIRRORING", /deleted the offsets 1 to 2 before they were copied/)
  }))

test("a topic that is deleted and created again fails, on either side, until recover", () =>
  withTwoClusters(async (a, b) => {
    await a.create("t")
    await a.send("t", ["old"])
    await b.mirror("m", a)
    await b.has("t", ["old"])
    all(await a.admin.deleteTopics(["t"]))
    await b.reports("m", "MIRRORING", /the source has no topic t/)
    await a.create("t")
    await a.send("t", ["new 1", "new 2"])
    await b.reports("m", "FAILED", /created again in the source/)
    assert.deepEqual(await b.values("t"), ["old"])
    await b.mirrors.recover("m")
    await b.has("t", ["old", "new 1", "new 2"])
    all(await b.admin.deleteTopics(["t"]))
    await b.create("t")
    await b.reports("m", "FAILED", /created again in the destination/)
    await b.mirrors.recover("m")
    await b.has("t", ["new 1", "new 2"])
  }))

test("an unclean election in the source fails the partition, and groups are copied while a broker is down", () =>
  withTwoClusters(
    async (a, b) => {
      const configs = { "unclean.leader.election.enable": "true", "min.insync.replicas": "1" }
      all(await a.admin.createTopics([{ name: "t", assignments: [[1, 2]], configs }]))
      await a.send("t", ["1", "2"])
      await b.mirror("m", a)
      await a.cluster.stop(2)
      await a.send("t", ["lost"])
      await a.commit("g", "t", 1)
      await b.has("t", ["1", "2", "lost"])
      await b.eventually(async () => assert.deepEqual(await b.unread("g", "t"), ["2", "lost"]))
      await b.mirrors.pause("m")
      a.cluster.crash(1)
      await a.cluster.start([2])
      await a.send("t", ["3", "4"])
      await b.mirrors.resume("m")
      await b.reports("m", "FAILED", /lost its records from offset 2 on/)
      await b.mirrors.recover("m")
      await b.has("t", ["1", "2", "lost", "3", "4"])
    },
    { sourceBrokers: 3 },
  ))
