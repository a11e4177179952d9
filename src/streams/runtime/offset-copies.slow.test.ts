import assert from "node:assert/strict"
import { test } from "node:test"
import { EarlierRun } from "../formats/earlier-run.js"
import { inAppWorld } from "./fixtures/app-world.js"
import { changelog, count, expiry, run, story } from "./fixtures/expiry.js"
import { copy, windowedCount, wordCount } from "./fixtures/topologies.js"

test("an application whose offsets and internal topics are gone processes all records again", () =>
  inAppWorld(story, async (t) => {
    await count(t)
    await expiry(t)
    await t.admin.deleteTopics([changelog, "app-totals-repartition"])
    await count(t)
  }))

test("an application without state continues after an expiry, and starts again if its group is deleted", () =>
  inAppWorld(story, async (t) => {
    await t.send({ topic: "lines", value: "a" })
    await run(t, copy(String))
    await expiry(t)
    await run(t, copy(String))
    assert.deepEqual(await t.values("copies"), ["a"])
    await t.admin.deleteGroups(["app"])
    await run(t, copy(String))
    assert.deepEqual(await t.values("copies"), ["a", "a"])
  }))

test("an application that began at the end skips nothing after an expiry", () =>
  inAppWorld({ ...story, options: { from: "latest" } }, async (t) => {
    await run(t, copy(String))
    await expiry(t)
    await t.send({ topic: "lines", value: "a" })
    await run(t, copy(String))
    assert.deepEqual(await t.values("copies"), ["a"])
  }))

test("a renamed store is refused also after an expiry", () =>
  inAppWorld(story, async (t) => {
    await count(t)
    await expiry(t)
    await assert.rejects(run(t, wordCount("sums")), { code: "ORPHANED_STATE" })
  }))

test("a source that is new, or was created again, adds to the state from its start", () =>
  inAppWorld(story, async (t) => {
    await count(t)
    await t.admin.deleteTopics(["lines"])
    await t.broker.createTopic("lines", 1)
    await count(t)
    await t.send({ topic: "others", value: "new" })
    t.sent.set("new", 1)
    await run(t, wordCount("totals", { lines: "others", counts: "counts" }))
    await t.counted()
  }))

test("at least once, changes that were stored before the first commit do not stop the next start", () =>
  inAppWorld({ ...story, options: { processingGuarantee: "at_least_once" } }, async (t) => {
    await run(t, windowedCount())
    await t.send({ topic: changelog, key: "tea", value: Buffer.alloc(8) })
    await t.admin.deleteGroups(["app"])
    await run(t, windowedCount())
  }))

test("a process uses no copies that another one has deleted while both were starting", ({ mock }) =>
  inAppWorld({ ...story, topics: { lines: 1, copies: 1 } }, async (t) => {
    await t.send({ topic: "lines", value: "a" })
    await run(t, copy(String))
    await t.admin.deleteGroups(["app"])
    const asOtherProcess = async (): Promise<boolean> => {
      await t.send({ topic: "app-ottla-offsets", key: "lines 0", value: null })
      return true
    }
    mock.method(EarlierRun.prototype, "hasMembers", asOtherProcess, { times: 1 })
    await run(t, copy(String))
    assert.deepEqual(await t.values("copies"), ["a", "a"])
  }))
