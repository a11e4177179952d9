import assert from "node:assert/strict"
import { test } from "node:test"
import { exact } from "../fixtures/both-kinds.js"
import { type Place, withTwoClusters } from "./fixtures/two-clusters.js"
import { countSurplusKeys } from "./missed-deletions.js"
import { Runs } from "./runs.js"
import { all, Side } from "./side.js"

const compacted = {
  "cleanup.policy": "compact",
  "delete.retention.ms": "2000",
  "segment.ms": "500",
  "min.cleanable.dirty.ratio": "0.01",
}
const eagerCleaner = { settings: { "log.cleaner.backoff.ms": "500" } }

const keysOf = async (place: Place): Promise<string[]> => (await place.records("t")).map(({ key }) => String(key))

/** Writes the key "a", and then "z" until the cleaner has removed all that it can of "a". */
async function replaceAndClean(place: Place, value: string | null): Promise<void> {
  await place.producer.send({ topic: "t", key: "a", value })
  const untilMs = place.world.nowMs + 3000
  await place.eventually(async () => {
    await place.producer.send({ topic: "t", key: "z", value: "z" })
    assert.equal((await keysOf(place)).filter((key) => key === "a").length, value === null ? 0 : 1)
    assert.ok(place.world.nowMs > untilMs)
  })
}

/** Moves a topic with the keys a, b and c by an exact mirror. */
async function move(from: Place, to: Place, settings: Record<string, string>): Promise<void> {
  await from.create("t", 2, settings)
  await from.send("t", ["a", "b", "c"])
  const { mirrors } = await exact.start(from, to)
  await to.has("t", ["a", "b", "c"])
  await mirrors.stop("m")
}

test("the way back refuses a topic with a key whose deletion has expired, and copies it anew on request", () =>
  withTwoClusters(async (a, b) => {
    await move(a, b, compacted)
    await replaceAndClean(b, null)
    await a.mirror("back", b)
    await assert.rejects(a.mirrors.promote("back"))
    await a.reports("back", "FAILED", /has 1 key that the source has deleted/)
    await a.mirrors.recover("back")
    await a.reports("back", "FAILED", /has 1 key/)
    all(await a.admin.deleteTopics(["t"]))
    await a.mirrors.recover("back")
    await a.mirrors.promote("back")
    assert.deepEqual([...new Set(await keysOf(a))], ["b", "c", "z"])
  }, eagerCleaner))

for (const absence of ["a pause", "a time without a runner"])
  test(`after ${absence}, a compacted topic fails only if it has missed a deletion`, () =>
    withTwoClusters(async (a, b, world) => {
      await a.create("t", 1, compacted)
      await a.send("t", ["a", "b"])
      const { machine } = await b.mirror("m", a)
      await b.has("t", ["a", "b"])
      for (const value of ["2", null]) {
        await (absence === "a pause" ? b.mirrors.pause("m") : machine.crash("kill"))
        await replaceAndClean(a, value)
        await (absence === "a pause" ? b.mirrors.resume("m") : b.run("m", machine))
        await world.sleep(10_000)
        await (value === null ? b.reports("m", "FAILED", /has 1 key/) : b.reports("m", "MIRRORING", /^$/))
      }
    }, eagerCleaner))

test("the way back refuses a topic until it lacks the records that the source has trimmed", () =>
  withTwoClusters(async (a, b) => {
    await move(a, b, { "retention.ms": "-1" })
    await b.send("t", ["d"])
    const trimmed = [{ topic: "t", partition: 0, before: 2n }]
    all(await b.admin.deleteRecords(trimmed))
    assert.match((await a.mirror("back", b)).started.skipped[0]?.reason ?? "", /ottla topic trim t -p 0 --before 2/)
    assert.deepEqual(await a.values("t"), ["a", "b", "c"])
    all(await a.admin.deleteRecords(trimmed))
    await a.mirrors.start("back")
    await a.has("t", ["c", "d"])
  }))

for (const [which, retentionMs, exclude] of [
  ["have expired", "60000", ""],
  ["have their own retention", "-1", "retention.*"],
] as const)
  test(`the way back accepts older records of the destination that ${which}`, () =>
    withTwoClusters(async (a, b) => {
      await move(a, b, { "retention.ms": retentionMs })
      all(await b.admin.deleteRecords([{ topic: "t", partition: 0, before: 2n }]))
      assert.deepEqual((await a.mirror("back", b, { "mirror.topic.properties.exclude": exclude })).started.skipped, [])
      assert.deepEqual(await a.values("t"), ["a", "b", "c"])
    }))

for (const [which, retentionMs] of [
  ["has expired", "60000"],
  ["was trimmed", "-1"],
] as const)
  test(`the way back copies no record twice into a partition that ${which} completely`, () =>
    withTwoClusters(async (a, b) => {
      await move(a, b, { "retention.ms": retentionMs })
      await b.send("t", ["d"])
      all(await a.admin.deleteRecords([{ topic: "t", partition: 0, before: 3n }]))
      await a.mirror("back", b)
      await a.has("t", ["d"])
      if (retentionMs === "-1") await assert.rejects(a.mirrors.promote("back"), /3 are missing here/)
      else await a.mirrors.promote("back")
    }))

test("keys that do not fit into the memory are compared in parts", () =>
  withTwoClusters(async (a, b) => {
    const keys = Array.from({ length: 30 }, (_, index) => String(index))
    await Promise.all([a.create("t"), b.create("t")])
    await Promise.all([a.send("t", keys.slice(12)), b.send("t", keys)])
    await b.producer.send({ topic: "t", key: "0", value: null })
    const sides = { source: new Side(a.client), destination: new Side(b.client) }
    const at = { topic: "t", partition: 0 }
    assert.equal(await countSurplusKeys(sides, { source: at, destination: at, runs: new Runs() }, false, 4), 11)
  }))
