import assert from "node:assert/strict"
import { test } from "node:test"
import { withTwoClusters } from "./fixtures/two-clusters.js"

test("an offset in a source topic that was created again does not move a group in the copy of the old one", () =>
  withTwoClusters(async (a, b, world) => {
    await a.create("t")
    await a.send("t", ["old 1", "old 2"])
    await a.commit("g", "t", 1)
    await b.mirror("m", a)
    await b.eventually(async () => assert.deepEqual(await b.unread("g", "t"), ["old 2"]))
    // The copying of the groups has begun before the deletion, and reads the offsets after it.
    a.requests.on({ api: "ListGroups", times: 1 }, { delayMs: 3_000 })
    await world.sleep(1_500)
    await a.admin.deleteTopics(["t"])
    await a.create("t")
    await a.send("t", ["new 1", "new 2"])
    await a.commit("g", "t", 2)
    await world.sleep(5_000)
    assert.deepEqual(await b.unread("g", "t"), ["old 2"])
  }))
