import assert from "node:assert/strict"
import { test } from "node:test"
import { inFollowWorld } from "./fixtures/follow-world.js"
import { TopicEnds } from "./topic-end.js"

test("a topic that is missing at the request for its end is looked up again", () =>
  inFollowWorld(async (f) => {
    const admin = f.client.admin()
    let calls = 0
    const listOffsets: typeof admin.listOffsets = (queries, options) =>
      admin.listOffsets(calls++ === 0 ? [{ topic: "deleted", partition: 0 }] : queries, options)
    const client = { cluster: f.client.cluster, admin: () => ({ listOffsets }) as typeof admin }
    assert.deepEqual((await new TopicEnds(f.t.clients.env, client).of("t")).offsets, [0, 0, 0])
  }))

test("an end before a position counts as a loss, unless a later leader has the position", () =>
  inFollowWorld(async (f) => {
    const ends = new TopicEnds(f.t.clients.env, f.client)
    const empty = await ends.of("t")
    assert.equal(await ends.notBefore("t", empty, [1, 0, 0]), undefined)
    await f.send("a:1@0")
    assert.equal(await ends.notBefore("t", empty, [1, 0, 0]), undefined)
    const ofFormerLeader = { ...empty, leaderEpochs: empty.leaderEpochs.map((epoch) => epoch - 1) }
    assert.deepEqual((await ends.notBefore("t", ofFormerLeader, [1, 0, 0]))?.offsets, [1, 0, 0])
  }))
