import assert from "node:assert/strict"
import { test } from "node:test"
import { committedOffset } from "../../../programs/node/fixtures/group-member.js"
import { type GroupWorld, inGroupWorld, type Member } from "./fixtures/group-world.js"

const committed = async (t: GroupWorld) => (await committedOffset(t.world.client, "g", "t", 0)).offset
const readers: Record<string, (member: Member) => void> = {
  iteration: (member) => member.read(),
  run: (member) => void member.consumer.run((record) => member.take(record)),
}

for (const [name, read] of Object.entries(readers)) {
  test(`${name}: a consumer with default options commits as soon as it has nothing to do`, () =>
    inGroupWorld({}, async (t) => {
      await t.produce(3)
      read(t.idle("a"))
      await t.until("all are read", () => t.readCount === 3)
      await t.passTime(100)
      assert.equal(await committed(t), 3)
    }))

  test(`${name}: the position where reading starts is committed although no record arrives`, () =>
    inGroupWorld({}, async (t) => {
      await t.produce(3)
      const member = t.idle("a", { from: "latest" })
      read(member)
      await t.settled([member])
      await t.passTime(100)
      assert.equal(await committed(t), 3)
    }))
}

test("a consumer with its own autoCommitInterval commits only at that interval", () =>
  inGroupWorld({}, async (t) => {
    await t.produce(3)
    t.member("a", { autoCommitInterval: 60_000 })
    await t.until("all are read", () => t.readCount === 3)
    await t.passTime(10_000)
    assert.equal(await committed(t), -1)
  }))

for (const [everyMs, commitsMax] of [
  [10, 3],
  [80, 23],
] as const)
  test(`a record every ${everyMs} ms causes at most ${commitsMax} commits in ten seconds`, () =>
    inGroupWorld({}, async (t) => {
      await t.settled([t.member("a")])
      t.produceSteadily(everyMs)
      await t.passTime(1_000)
      const offsets = new Set<number>()
      for (const endMs = t.world.world.nowMs + 10_000; t.world.world.nowMs < endMs; await t.passTime(20))
        offsets.add(await committed(t))
      await t.stopProducing()
      assert.ok(offsets.size > 1 && offsets.size <= commitsMax + 1, `${offsets.size} offsets`)
    }))
