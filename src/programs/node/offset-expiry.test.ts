import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors } from "../../core/protocol/errors.js"
import { AnyMember, findGroup, groupProtocols } from "./fixtures/any-member.js"
import { type BrokerWorld, inBrokerWorld } from "./fixtures/broker-world.js"
import { commitOffset, committedOffset } from "./fixtures/group-member.js"

const settings = {
  "offsets.topic.num.partitions": "1",
  "offsets.retention.minutes": "1",
  "offsets.retention.check.interval.ms": "3000",
}

async function offsetAfter(t: BrokerWorld, ms: number): Promise<number> {
  await t.passTime(ms)
  const { offset, errorCode } = await committedOffset(t.client, "g")
  assert.equal(errorCode, Errors.NONE)
  return offset
}

for (const protocol of groupProtocols) {
  /** The story begins with a member that reads `topic`, and an offset in `t` that is older than the retention. */
  const withOldOffset = (topic: string, story: (t: BrokerWorld, member: AnyMember) => Promise<void>): Promise<void> =>
    inBrokerWorld(
      async (t) => {
        for (const name of new Set(["t", topic])) await t.createTopic(name)
        await findGroup(t.client)
        assert.equal(await commitOffset(t.client, "g", 10), Errors.NONE)
        const member = new AnyMember(protocol, t.client, "a", { topics: [topic] })
        await member.join()
        for (let beat = 0; beat < 2; beat++) {
          await t.passTime(35_000)
          assert.equal(await member.heartbeat(), Errors.NONE)
        }
        await story(t, member)
      },
      { settings },
    )

  test(`${protocol}: the retention of offsets begins when the last member leaves, and a restart does not move it`, () =>
    withOldOffset("t", async (t, member) => {
      await member.leave()
      assert.equal(await offsetAfter(t, 30_000), 10)
      await t.restart()
      assert.equal(await offsetAfter(t, 20_000), 10)
      assert.equal(await offsetAfter(t, 15_000), -1)
    }))

  test(`${protocol}: the retention of offsets begins when a new coordinator ends the last session`, () =>
    withOldOffset("t", async (t) => {
      await t.restart()
      assert.equal(await offsetAfter(t, 45_000 + 55_000), 10)
      assert.equal(await offsetAfter(t, 10_000), -1)
    }))

  test(`${protocol}: an offset that is committed in an empty group is kept for the whole retention`, () =>
    withOldOffset("t", async (t, member) => {
      await member.leave()
      await t.passTime(50_000)
      await commitOffset(t.client, "g", 3)
      assert.equal(await offsetAfter(t, 55_000), 3)
      assert.equal(await offsetAfter(t, 10_000), -1)
    }))

  test(`${protocol}: a group with members keeps the offsets of a topic whose reader is away`, () =>
    withOldOffset("other", async (t) => assert.equal(await offsetAfter(t, 0), 10)))
}

test("an expiry that pauses after each group reaches all groups", ({ mock }) =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic()
      await findGroup(t.client)
      for (const group of ["a", "b", "g"]) assert.equal(await commitOffset(t.client, group, 10), Errors.NONE)
      mock.method(t.node.env.longWork, "mustPause", () => true)
      assert.equal(await offsetAfter(t, 64_000), -1)
    },
    { settings },
  ))
