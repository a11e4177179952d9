import assert from "node:assert/strict"
import { test } from "node:test"
import { ClosedError } from "../../errors.js"
import { inGroupWorld } from "./fixtures/group-world.js"

for (const groupProtocol of ["classic", "consumer"] as const) {
  const consumer = { from: "latest", groupProtocol } as const

  test(`${groupProtocol}: storeStarts commits the starts of a member without automatic commits`, () =>
    inGroupWorld({ partitions: 2, consumer: { ...consumer, autoCommit: false } }, async (t) => {
      await t.produce(2)
      const first = t.idle("a")
      await t.until("it has found its starts", () => first.consumer.status.ready)
      assert.deepEqual(await first.client.admin().listGroupOffsets("g"), [])
      await first.consumer.storeStarts()
      first.kill()
      await t.produce(2)
      const second = t.member("b")
      await t.until("it has the later records", () => second.values.length === 2)
      assert.deepEqual(second.values.toSorted(), ["v2", "v3"])
    }))

  test(`${groupProtocol}: a member waits for the starts of another one, but not for ever`, () =>
    inGroupWorld({ partitions: 2, consumer }, async (t) => {
      const other = t.member("a", { autoCommit: false })
      const member = t.member("b")
      await t.settled([other, member])
      await t.passTime(2_000)
      const isStored = (await member.client.admin().listGroupOffsets("g")).length === 2
      assert.equal(member.consumer.status.ready, isStored)
      await t.until("it is ready", () => member.consumer.status.ready)
    }))

  test(`${groupProtocol}: a member without partitions starts, and a close ends the wait`, () =>
    inGroupWorld({ consumer }, async (t) => {
      await Promise.all([t.member("a"), t.member("b")].map((each) => each.consumer.storeStarts()))
      const late = t.idle("c", { group: "other" }).consumer
      await Promise.all([assert.rejects(late.storeStarts(), ClosedError), late.close()])
    }))
}
