import assert from "node:assert/strict"
import { test } from "node:test"
import { deleteWithoutTrace, hasDeletedKey, type Site, withSites } from "./fixtures/mirror-stories.js"

const compacted = { "cleanup.policy": "compact", "delete.retention.ms": "2000" }
const keyCount = 100

/** The broker 2 of the source has removed the key "gone" and its tombstone. The leader 1 still has both. */
const whileCopying = (story: (a: Site, b: Site) => Promise<void>): Promise<void> =>
  withSites(
    async (a, b) => {
      await a.createTopic(1, { ...compacted, "segment.ms": "500", "min.cleanable.dirty.ratio": "0" })
      a.crash(1)
      await a.start(1, { "log.cleaner.backoff.ms": "3600000" })
      await lead(a, 2)
      await a.send(["gone", ...Array.from({ length: keyCount }, (_, index) => `key ${index}`)])
      await deleteWithoutTrace(a)
      await lead(a, 1)
      await b.mirror(a, { "mirror.fetch.max.bytes": "1" }, compacted)
      while ((await b.offset(0, -1)) < 1) await b.world.sleep(1)
      await b.alter("pause")
      await b.reach("PAUSED")
      assert.ok((await hasDeletedKey(b)) && (await b.offset(0, -1)) < keyCount)
      await story(a, b)
    },
    { brokers: 2, settings: { "log.cleaner.backoff.ms": "500" } },
  )

async function lead(site: Site, id: number): Promise<void> {
  await site.until("both replicas are in sync", () => site.partition(0).isr.length === 2)
  if (site.partition(0).leader !== id) await site.moveLeader(0)
  await site.until(`broker ${id} leads`, () => site.partition(0).leader === id)
}

async function restartAndCatchUp(a: Site, b: Site): Promise<void> {
  b.crash(1)
  await b.start(1)
  await b.alter("resume")
  await b.catchUp(a, 0)
}

test("a first copy misses no deletion if the source gets a leader that has compacted further", () =>
  whileCopying(async (a, b) => {
    await lead(a, 2)
    await restartAndCatchUp(a, b)
    assert.equal(await hasDeletedKey(b), false)
    assert.equal(b.mirrored(0)!.isRepeated, false)
    assert.deepEqual(await b.offsets(), await a.offsets())
  }))

test("a first copy continues at the same leader of the source, and at any leader once it has caught up", () =>
  whileCopying(async (a, b) => {
    await restartAndCatchUp(a, b)
    await b.world.sleep(2000)
    await b.alter("pause")
    await b.reach("PAUSED")
    await lead(a, 2)
    await a.send(["late"])
    await restartAndCatchUp(a, b)
    assert.equal(b.mirrored(0)!.remark, null)
  }))
