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

  const manual = { partitions: 2, consumer: { ...consumer, autoCommit: false } }

  test(`${groupProtocol}: a commit of the program also stores the starts of the partitions that it does not name`, () =>
    inGroupWorld(manual, async (t) => {
      await t.produce(2)
      const first = t.idle("a")
      await t.until("it has found its starts", () => first.consumer.status.ready)
      await t.produce(2)
      await first.consumer.commit([{ topic: "t", partition: 0, offset: 2n }])
      first.kill()
      const second = t.member("b")
      await t.until("it has the record of the other partition", () => second.values.length === 1)
      assert.deepEqual(second.values, ["v3"])
    }))

  test(`${groupProtocol}: a member that has committed stores the starts that it finds later`, () =>
    inGroupWorld(manual, async (t) => {
      await t.produce(2)
      const { consumer: member, client } = t.idle("a")
      await member.commit([])
      await t.until("it has found its starts", () => member.status.ready)
      await member.close()
      const stored = await client.admin().listGroupOffsets("g")
      assert.deepEqual(
        stored.map(({ offset }) => offset),
        [1n, 1n],
      )
    }))

  test(`${groupProtocol}: a start does not replace a commit that is on its way`, () =>
    inGroupWorld(manual, async (t) => {
      const { consumer: member } = t.idle("a")
      await t.until("it has found its starts", () => member.status.ready)
      await t.produce(2)
      await Promise.all([0, 1].map((partition) => member.commit([{ topic: "t", partition, offset: 1n }])))
      assert.deepEqual(
        (await member.committed()).map(({ offset }) => offset),
        [1n, 1n],
      )
    }))

  test(`${groupProtocol}: a group that never commits stores nothing, so each member starts at the present end`, () =>
    inGroupWorld(manual, async (t) => {
      const first = t.member("a")
      await t.until("it has found its starts", () => first.consumer.status.ready)
      await t.produce(2)
      await t.until("it has the records", () => first.values.length === 2)
      await first.close()
      assert.deepEqual(await t.idle("b").client.admin().listGroupOffsets("g"), [])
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

  test(`${groupProtocol}: a member that takes over a partition without a commit reads it from its own start`, () =>
    inGroupWorld({ consumer }, async (t) => {
      const other = t.member("a", { autoCommit: false })
      await t.settled([other])
      const member = t.member("b")
      await t.until("it is ready", () => member.consumer.status.ready)
      other.kill()
      await t.produce(1)
      await t.passTime(60_000)
      assert.deepEqual(member.values, ["v0"])
    }))

  test(`${groupProtocol}: a member without partitions starts, and a close ends the wait`, () =>
    inGroupWorld({ consumer }, async (t) => {
      await Promise.all([t.member("a"), t.member("b")].map((each) => each.consumer.storeStarts()))
      const late = t.idle("c", { group: "other" }).consumer
      await Promise.all([assert.rejects(late.storeStarts(), ClosedError), late.close()])
    }))
}
