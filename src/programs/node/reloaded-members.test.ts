import assert from "node:assert/strict"
import { test } from "node:test"
import { reconnectMsMax } from "../../broker/coordinator/group/reloaded-members.js"
import { Errors } from "../../core/protocol/errors.js"
import { AnyMember, findGroup, groupProtocols } from "./fixtures/any-member.js"
import { type BrokerWorld, inBrokerWorld } from "./fixtures/broker-world.js"

const settings = { "offsets.topic.num.partitions": "1", "group.initial.rebalance.delay.ms": "0" }
const marginMs = 200

/** Sends a heartbeat on a new connection. */
async function isMember(t: BrokerWorld, member: AnyMember): Promise<boolean> {
  member.client = await t.connect()
  return (await member.heartbeat()) !== Errors.UNKNOWN_MEMBER_ID
}

for (const protocol of groupProtocols) {
  /** The story begins when the connection of the only member closes. */
  const afterClose = (
    story: (t: BrokerWorld, old: AnyMember) => Promise<void>,
    { isForDevelopment = true, ...own }: { isForDevelopment?: boolean; instanceId?: string } = {},
  ): Promise<void> =>
    inBrokerWorld(
      async (t) => {
        await t.createTopic("t")
        await findGroup(t.client)
        const old = new AnyMember(protocol, await t.connect(), "old", { topics: ["t"], ...own })
        await old.join()
        old.client.close()
        await story(t, old)
      },
      { settings, isForDevelopment },
    )

  /** Lets another member join for this time. In a classic group, its request may still wait afterwards. */
  async function joinFor(t: BrokerWorld, ms: number): Promise<void> {
    new AnyMember(protocol, await t.connect(), "new").join().catch(() => {})
    await t.passTime(ms)
  }

  const expectBesideSuccessor =
    (stays: boolean) =>
    async (t: BrokerWorld, old: AnyMember): Promise<void> => {
      await joinFor(t, 5000)
      assert.equal(await isMember(t, old), stays)
    }

  test(`${protocol}: a broker for development removes a member without a connection when its successor joins`, async () => {
    for (const pauseMs of [0, 5000])
      await afterClose(async (t, old) => {
        await t.passTime(pauseMs)
        await joinFor(t, Math.max(0, reconnectMsMax - pauseMs) + marginMs)
        assert.equal(await isMember(t, old), false)
      })
  })

  test(`${protocol}: a member that reconnects stays, however late without a successor, and in time with one`, () =>
    afterClose(async (t, old) => {
      await t.passTime(30_000)
      assert.equal(await isMember(t, old), true)
      old.client.close()
      await joinFor(t, reconnectMsMax - marginMs)
      assert.equal(await isMember(t, old), true)
      old.client.close()
      await t.passTime(5000)
      assert.equal(await isMember(t, old), true)
    }))

  test(`${protocol}: an ordinary broker waits for the session of a member without a connection`, () =>
    afterClose(expectBesideSuccessor(true), { isForDevelopment: false }))

  if (protocol !== "streams")
    test(`${protocol}: a broker for development also removes a static member that was reloaded`, () =>
      afterClose(expectBesideSuccessor(false), { instanceId: "named" }))
}
