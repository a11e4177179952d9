import assert from "node:assert/strict"
import { test } from "node:test"
import { mirrorClientId } from "../../../broker/requests/mirror-client.js"
import { ClientCore } from "../../../client/core.js"
import { inTwoClusters } from "./fixtures/two-clusters.js"

test("offsets follow the source forwards, backwards and when they are deleted", () =>
  inTwoClusters(async ({ source, copy, mirrors, interval }) => {
    await source.commit("g", "orders", 7, "note")
    await source.commit("console-consumer-1", "orders", 7)
    await mirrors.start("m")
    await interval()
    assert.deepEqual(await copy.admin.listGroupOffsets("g"), [
      { topic: "orders", partition: 0, offset: 7n, leaderEpoch: -1, metadata: "note" },
    ])
    assert.equal(await copy.offsetOf("console-consumer-1"), undefined)
    await source.commit("g", "orders", 2)
    await interval()
    assert.equal(await copy.offsetOf("g"), 2)
    await source.admin.deleteGroups(["g"])
    await interval()
    await interval()
    assert.equal(await copy.offsetOf("g"), undefined)
  }))

test("an offset outside the log here is clamped, and a group that is ahead of the copy is reported", () =>
  inTwoClusters(async ({ source, copy, mirrors, describe, interval }) => {
    await source.admin.deleteRecords([{ topic: "orders", partition: 0, before: 4n }])
    await source.commit("early", "orders", 1)
    await source.commit("late", "orders", 25)
    await mirrors.start("m")
    await interval()
    await interval()
    assert.deepEqual([await copy.offsetOf("early"), await copy.offsetOf("late")], [4, 10])
    assert.deepEqual(
      (await describe()).skipped.map(({ name }) => name),
      ["late"],
    )
  }))

test("a group that has moved here is neither changed while it has members, nor moved back or deleted later", () =>
  inTwoClusters(async ({ source, copy, mirrors, describe, interval }) => {
    await source.commit("g", "orders", 3)
    await source.commit("assigned", "orders", 3)
    await mirrors.start("m")
    await interval()
    await interval()
    const consumer = copy.client.consumer({ group: "g", topics: ["orders"], from: "latest" })
    assert.equal((await consumer.poll({ timeout: 10_000 }))[0]!.offset, 3n)
    await consumer.commit()
    await copy.commit("assigned", "orders", 8)
    await interval()
    const reasons = async () => (await describe()).skipped.map(({ reason }) => reason).join()
    assert.match(await reasons(), /it has members in this cluster/)
    await consumer.close()
    await interval()
    assert.deepEqual([await copy.offsetOf("g"), await copy.offsetOf("assigned")], [10, 8])
    assert.match(await reasons(), /is later here/)
    await source.commit("g", "orders", 10)
    await interval()
    await source.admin.deleteGroups(["g", "assigned"])
    await interval()
    await interval()
    assert.deepEqual([await copy.offsetOf("g"), await copy.offsetOf("assigned")], [10, 8])
  }))

test("after a stop no copy moves a group, not even one that was sent before", () =>
  inTwoClusters(async ({ t, source, copy, mirrors, interval }) => {
    await source.createTopic("other")
    await source.commit("g", "orders", 3)
    await mirrors.start("m")
    await interval()
    await mirrors.stop("m", { topics: ["orders"] })
    await source.commit("g", "orders", 9)
    await interval()
    const late = new ClientCore(t.clients.env, { bootstrap: copy.bootstrap, clientId: mirrorClientId })
    const offsets = ["orders", "other"].map((topic) => ({ topic, partition: 0, offset: 9n }))
    const results = await late.admin().alterGroupOffsets("g", offsets)
    assert.deepEqual(
      results.map(({ error }) => error?.code),
      ["INVALID_REQUEST", undefined],
    )
    assert.equal(await copy.offsetOf("g"), 3)
    await late.close()
  }))

test("during a pause no offset is copied, and the time since the last copy grows", () =>
  inTwoClusters(async ({ source, copy, mirrors, describe, interval }) => {
    await mirrors.start("m")
    await interval()
    await mirrors.pause("m")
    await source.commit("g", "orders", 3)
    await interval()
    await interval()
    assert.equal(await copy.offsetOf("g"), undefined)
    assert.ok((await describe()).tasks.find(({ task }) => task === "groups")!.sinceSuccessMs! > 8000)
  }))

test("a copy that ends at a gap is promoted, and uses none of the source's offsets again", () =>
  inTwoClusters(
    async ({ source, copy, mirrors, describe, interval }) => {
      await mirrors.start("m")
      await interval()
      await mirrors.pause("m")
      await source.send("orders", 5)
      await source.commit("g", "orders", 15)
      await source.admin.deleteRecords([{ topic: "orders", partition: 0, before: 15n }])
      await mirrors.resume("m")
      await interval()
      await interval()
      assert.deepEqual((await describe()).skipped, [])
      await mirrors.promote("m")
      const { differences } = await mirrors.compare("m")
      assert.deepEqual(
        differences.filter(({ isHarmful }) => isHarmful),
        [],
      )
      await copy.send("orders", 1)
      const consumer = copy.client.consumer({ group: "g", topics: ["orders"], from: "latest" })
      assert.deepEqual(
        (await consumer.poll({ timeout: 10_000 })).map(({ offset }) => offset),
        [16n],
      )
      await consumer.close()
    },
    { nodes: [1, 2] },
  ))
