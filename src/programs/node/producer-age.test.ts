import assert from "node:assert/strict"
import { test } from "node:test"
import { type BrokerWorld, batchOf, inBrokerWorld } from "./fixtures/broker-world.js"

const dayMs = 86_400_000
const hourMs = 3_600_000
/** A little more than the time between two checks for expired producers. */
const untilExpiryCheckMs = 601_000

/** A producer sends a batch, gets no response, and sends it again after `meanwhile`. */
async function sendsAgain(t: BrokerWorld, timestamp: number, meanwhile: () => Promise<void>): Promise<void> {
  const batch = () => batchOf(["once"], { producerId: 7, producerEpoch: 0, baseSequence: 0, timestamp })
  assert.equal((await t.produce(batch())).baseOffset, 0)
  await meanwhile()
  t.client = await t.connect()
  assert.equal((await t.produce(batch())).baseOffset, 0)
  assert.deepEqual(await t.readAll(), ["once"])
}

const keepsAll = { "retention.ms": "-1" }

test("a broker whose clock jumps a day ahead stores no record twice", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic("t", 1, keepsAll)
    await sendsAgain(t, t.node.clock.wallMs(), async () => {
      t.node.clock.jump(dayMs)
      await t.passTime(untilExpiryCheckMs)
    })
  }))

test("a topic that is filled with old timestamps has no record twice, also after a restart", () =>
  inBrokerWorld(async (t) => {
    await t.createTopic("t", 1, keepsAll)
    await sendsAgain(t, t.node.clock.wallMs() - 2 * dayMs, async () => {
      await t.passTime(untilExpiryCheckMs)
      await t.crash("power")
      await t.passTime(untilExpiryCheckMs)
      await t.restart()
      await t.passTime(untilExpiryCheckMs)
    })
  }))

test("a producer without a batch for producer.id.expiration.ms is forgotten, and one that repeats batches is kept", () =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic("t", 1, keepsAll)
      const send = (producerId: number) =>
        t.produce(batchOf(["x"], { producerId, producerEpoch: 0, baseSequence: 0, timestamp: t.node.clock.wallMs() }))
      await send(1)
      await send(2)
      for (let quarter = 0; quarter < 5; quarter++) {
        await t.passTime(hourMs / 4)
        t.client = await t.connect()
        assert.equal((await send(2)).baseOffset, 1)
      }
      assert.equal((await send(1)).baseOffset, 2)
    },
    { settings: { "producer.id.expiration.ms": String(hourMs) }, virtualMsMax: 2 * hourMs },
  ))
