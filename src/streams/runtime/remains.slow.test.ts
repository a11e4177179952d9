import assert from "node:assert/strict"
import { test } from "node:test"
import { inAppWorld } from "./fixtures/app-world.js"
import { asEarlierVersion, changelog, count, expiry, run, story } from "./fixtures/expiry.js"
import { windowedCount, wordCount } from "./fixtures/topologies.js"

for (const processingGuarantee of ["exactly_once", "at_least_once"] as const) {
  const own = { ...story, options: { processingGuarantee, commitInterval: 100 } }
  test(`${processingGuarantee}: one start without records is enough to make earlier offsets last`, () =>
    inAppWorld(own, async (t) => {
      await count(t)
      await asEarlierVersion(t)
      await run(t)
      await expiry(t)
      await count(t)
    }))

  test(`${processingGuarantee}: state whose offsets have expired without copies stops each start`, () =>
    inAppWorld(own, async (t) => {
      await count(t)
      await asEarlierVersion(t)
      await expiry(t)
      for (const _ of [1, 2])
        await assert.rejects(run(t), { code: "STATE_WITHOUT_OFFSETS", message: /streams reset app --topic lines/ })
    }))
}

test("state whose group was deleted continues only after its offsets were set", () =>
  inAppWorld(story, async (t) => {
    await count(t)
    await t.admin.deleteGroups(["app"])
    await assert.rejects(run(t), { code: "STATE_WITHOUT_OFFSETS" })
    await t.admin.alterGroupOffsets("app", [{ topic: "lines", partition: 0, offset: 5n }])
    await count(t)
  }))

for (const isEarlier of [false, true])
  test(`offsets of ${isEarlier ? "an earlier" : "this"} version without their state stop each start`, () =>
    inAppWorld(story, async (t) => {
      await count(t)
      if (isEarlier) await asEarlierVersion(t)
      await t.admin.deleteTopics([changelog])
      for (const _ of [1, 2])
        await assert.rejects(run(t), { code: "OFFSETS_WITHOUT_STATE", message: /streams reset app.*removedStores/ })
      await run(t, wordCount("sums"), { removedStores: ["totals"] })
    }))

// Apache Kafka lets each offset of a streams group expire by the time of its own commit.
test("a partition whose offset is gone without a copy stops the start, although others have theirs", () =>
  inAppWorld({ ...story, topics: { lines: 2 } }, async (t) => {
    await t.send(...[0, 1].map((partition) => ({ topic: "lines", partition, key: `${partition}`, value: "" })))
    await run(t, windowedCount())
    await asEarlierVersion(t)
    assert.ifError((await t.admin.deleteGroupOffsets("app", [{ topic: "lines", partition: 1 }]))[0]!.error)
    await assert.rejects(run(t, windowedCount()), { code: "STATE_WITHOUT_OFFSETS", message: /lines-1/ })
    await t.admin.alterGroupOffsets("app", [{ topic: "lines", partition: 1, offset: 1n }])
    await run(t, windowedCount())
  }))
