import assert from "node:assert/strict"
import { mock, test } from "node:test"
import { mirrorName, topic } from "./fixtures/mirror-site.js"
import { deleteWithoutTrace, hasDeletedKey, stop, tiered, tiering, withSites } from "./fixtures/mirror-stories.js"

test("a fail-back does not mistake the partitions that both clusters have added for copies", () =>
  withSites(async (a, b) => {
    await a.createTopic(1)
    await b.follow(a)
    await stop(b)
    for (const site of [a, b]) {
      await site.admin.createPartitions([{ name: topic, count: 2 }])
      await site.send([site.name], 1)
    }
    const own = (await a.read(1)).batches
    await a.follow(b, { failBack: true })
    await a.catchUp(b, 1)
    assert.deepEqual(await a.read(1), await b.read(1))
    assert.deepEqual(await a.savedBatches(), own)
  }))

test("a fail-back moves groups that the source lacks back to the first removed record", () =>
  withSites(async (a, b) => {
    await a.createTopic(1)
    await a.send(["1", "2"])
    await b.follow(a)
    await stop(b)
    await a.send(["a1", "a2", "a3"])
    await Promise.all([a.commit("late", 5), a.commit("early", 1), a.commit("console-consumer-1", 4)])
    await b.send(["b1", "b2", "b3", "b4"])
    await a.follow(b, { failBack: true })
    await a.admin.mirrors.promote(mirrorName)
    const offsets = await Promise.all(["late", "early", "console-consumer-1"].map((group) => a.offsetOf(group)))
    assert.deepEqual(offsets, [2, 1, 2])
  }))

test("after a promotion that accepts repeated jobs, a share group continues at its oldest unfinished record", () =>
  withSites(async (a, b) => {
    await a.createTopic(1)
    await a.send(["1", "2", "3"])
    await b.follow(a)
    await Promise.all([a.work("done"), a.work("open", "2")])
    await b.admin.mirrors.promote(mirrorName, { accept: ["group"] })
    await b.send(["4"])
    assert.deepEqual([await b.work("done"), await b.work("open")], [["4"], ["2", "3", "4"]])
  }))

test("a group whose id belongs to the other type of group here is reported, and a promotion can accept that", () =>
  withSites(async (a, b) => {
    await a.createTopic(1)
    await a.send(["1", "2"])
    await b.follow(a)
    await Promise.all([b.commit("x", 1), b.work("y", "2")])
    await Promise.all([a.work("x"), a.commit("y", 2)])
    await b.world.sleep(2000)
    const { skipped } = await b.admin.mirrors.describe(mirrorName)
    assert.deepEqual(skipped.map(({ name }) => name).sort(), ["x", "y"])
    await b.admin.mirrors.promote(mirrorName, { accept: ["group"] })
    assert.deepEqual([await b.offsetOf("x"), await b.work("y")], [1, ["2"]])
  }))

test("after a fail-back, share groups get the records that have replaced finished ones", () =>
  withSites(async (a, b) => {
    await a.createTopic(1)
    await a.send(["1", "2"])
    await b.follow(a)
    await stop(b)
    await a.send(["a1", "a2", "a3"])
    await Promise.all([a.work("here"), a.work("here, open", "2"), a.work("both"), a.work("both, open", "2")])
    await b.send(["b1"])
    await Promise.all([b.work("both"), b.work("both, open", "2")])
    await b.send(["b2"])
    await a.follow(b, { failBack: true })
    await a.admin.mirrors.promote(mirrorName, { accept: ["group"] })
    const keys = await Promise.all(["here", "here, open", "both", "both, open"].map((group) => a.work(group)))
    assert.deepEqual(keys.map(String), ["b1,b2", "2,b1,b2", "b2", "2,b1,b2"])
  }))

test("a compacted topic is copied again at a fail-back after the source has removed deletions", () =>
  withSites(
    async (a, b) => {
      const compacted = { "cleanup.policy": "compact", "delete.retention.ms": "2000", "segment.ms": "500" }
      await a.createTopic(1, { ...compacted, "min.cleanable.dirty.ratio": "0" })
      await a.send(["gone"])
      await b.follow(a)
      await stop(b)
      await deleteWithoutTrace(b)
      await a.follow(b, { failBack: true, settings: { "mirror.compaction.lag.min.ms": "0" } })
      assert.equal(await hasDeletedKey(a), false)
    },
    { settings: { "log.cleaner.backoff.ms": "500" } },
  ))

const keysOf = (count: number) => Array.from({ length: count }, (_, index) => `key ${index}`)
const slowCopy = { "mirror.compaction.lag.min.ms": "0", "mirror.fetch.max.bytes": "1" }

test("a first copy starts again if the source has removed deletions meanwhile, also after a restart", () =>
  withSites(
    async (a, b) => {
      const compacted = { "cleanup.policy": "compact", "delete.retention.ms": "2000" }
      await a.createTopic(1, { ...compacted, "segment.ms": "500", "min.cleanable.dirty.ratio": "0" })
      await a.send(["gone", ...keysOf(400)])
      await b.mirror(a, slowCopy, compacted)
      while ((await b.offset(0, -1)) < 1) await b.world.sleep(1)
      await b.alter("pause")
      await b.reach("PAUSED")
      assert.ok((await b.offset(0, -1)) < 400)
      await deleteWithoutTrace(a)
      b.crash(1)
      await b.start(1)
      await b.alter("resume")
      await b.catchUp(a, 0)
      assert.equal(await hasDeletedKey(b), false)
    },
    { settings: { "log.cleaner.backoff.ms": "500" } },
  ))

test("a copy that takes longer than delete.retention.ms is repeated once, and again only after it has caught up", () =>
  withSites(async (a, b) => {
    const compacted = { "cleanup.policy": "compact", "delete.retention.ms": "500" }
    const repeats = () => b.world.logLines.filter((line) => JSON.stringify(line).includes("copied again")).length
    await a.createTopic(1, compacted)
    await a.send(keysOf(2000))
    await b.mirror(a, slowCopy, compacted)
    for (const key of keysOf(60)) {
      await a.send([key])
      await a.world.sleep(100)
    }
    assert.deepEqual([repeats(), await b.offset(0, -1)], [1, 2060])
    assert.match(b.mirrored(0)!.remark!, /may have keys that the source has deleted/)
    await b.alter("pause")
    await b.world.sleep(2000)
    await a.send(["late"])
    await b.alter("resume")
    await b.catchUp(a, 0)
    assert.equal(repeats(), 2)
  }))

test("a copy with its own retention keeps the records that the source deletes", () =>
  withSites(async (a, b) => {
    await a.createTopic(1, { "retention.ms": "5000" })
    await b.follow(a, { settings: { "mirror.topic.properties.exclude": "retention.*" } })
    await a.send(["1", "2"])
    await a.until("the source has deleted them", async () => (await a.offset(0, -2)) === 2)
    await a.send(["3"])
    await b.catchUp(a, 0)
    await b.world.sleep(2000)
    assert.deepEqual(await b.offsets(), [0, 1, 2])
  }))

test("groups are copied while a broker of the source is down", () =>
  withSites(
    async (a, b) => {
      await a.createTopic(1)
      await a.send(["1", "2"])
      await a.commit("g", 1)
      await b.follow(a)
      await b.until("the first offset", async () => (await b.offsetOf("g")) === 1)
      a.crash(3)
      await a.until("it is fenced", () => a.image.brokers.get(3)!.fenced)
      await a.commit("g", 2)
      await b.until("the second offset", async () => (await b.offsetOf("g")) === 2)
    },
    { brokers: 3 },
  ))

test("after a restart, a copied offset still follows the source backwards, and one of a consumer here stays", () =>
  withSites(async (a, b) => {
    await a.createTopic(1)
    await a.send(["1", "2", "3"])
    await Promise.all([a.commit("copied", 3), a.commit("moved", 1)])
    await b.follow(a)
    await b.until("the offsets", async () => (await b.offsetOf("copied")) + (await b.offsetOf("moved")) === 4)
    await b.commit("moved", 2)
    await b.world.sleep(3000)
    b.crash(1)
    await a.commit("copied", 1)
    await b.start(1)
    await b.admin.mirrors.promote(mirrorName)
    assert.deepEqual([await b.offsetOf("copied"), await b.offsetOf("moved")], [1, 2])
  }))

test("a fail-back saves records that are only in the object store, and keeps the common ones there", () =>
  withSites(
    async (a, b) => {
      await a.createTopic(1, tiered)
      await a.send(["1", "2"])
      await a.offload()
      await b.follow(a)
      await a.send(["3"])
      await b.catchUp(a, 0)
      await stop(b)
      await a.send(["a1", "a2"])
      await a.offload()
      const own = (await a.read(0)).batches.slice(3)
      await b.send(["b1", "b2", "b3"])
      await a.follow(b, { failBack: true })
      assert.deepEqual(await a.savedBatches(), own)
      assert.deepEqual(await a.read(0), await b.read(0))
      assert.ok((await a.offset(0, -4)) >= 2)
      await a.offload()
      await a.until("the other replica leads", () => a.moveLeader(0).then(() => a.partition(0).leader === 2))
      assert.deepEqual(await a.read(0), await b.read(0))
    },
    { brokers: 2, settings: tiering },
  ))

test("a fail-back removes nothing while the disk has no room for the saved records", () =>
  withSites(async (a, b) => {
    await a.createTopic(1)
    await b.follow(a)
    await stop(b)
    await a.send(["own"])
    const { disk } = a.machines.get(1)!.env
    const full = mock.method(disk, "freeBytes", async () => ({ free: 1 << 24, total: 2 ** 40 }))
    await a.mirror(b)
    await a.reach("FAILED")
    assert.match(a.mirrored(0)!.failure!, /no room/)
    const own = (await a.read(0)).batches
    full.mock.restore()
    await a.alter("recover")
    await a.catchUp(b, 0)
    assert.deepEqual([own.length, await a.savedBatches()], [1, own])
  }))

test("a tiered copy of a tiered source keeps the records before and after a gap", () =>
  withSites(
    async (a, b) => {
      await a.createTopic(1, tiered)
      await a.send(["0", "1"])
      await a.offload()
      await b.follow(a)
      await b.set(tiered)
      await b.offload()
      await b.admin.mirrors.pause(mirrorName)
      await a.send(["2", "3", "4", "5"])
      await a.offload()
      await a.admin.deleteRecords([{ topic, partition: 0, before: 4n }])
      await b.admin.mirrors.resume(mirrorName)
      await b.catchUp(a, 0)
      await b.offload()
      b.crash(1, "power")
      await b.start(1)
      assert.deepEqual(await b.offsets(), [0, 1, 4, 5])
    },
    { settings: tiering },
  ))
