import assert from "node:assert/strict"
import { test } from "node:test"
import { type BrokerWorld, inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { ClientCore } from "../core.js"

const keyless = { topic: "t", value: "x".repeat(4_096) }
const keyed = [0, 1, 2].map((partition) => ({ topic: "t", partition, key: "k", value: "" }))

const inWorld = (story: (client: ClientCore, t: BrokerWorld) => Promise<void>): Promise<void> =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic("t", 3)
      await using client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
      await story(client, t)
    },
    { settings: { "transaction.state.log.num.partitions": "1" } },
  )

async function shares(count: number, send: () => Promise<{ partition: number } | undefined>): Promise<number[]> {
  const counts = [0, 0, 0]
  for (let sent = 0; sent < count; sent++) counts[(await send())!.partition]!++
  return counts
}

test("awaited records without a key go to the partitions in turn", () =>
  inWorld(async (client) => {
    const producer = client.producer()
    assert.deepEqual(await shares(24, () => producer.send(keyless)), [8, 8, 8])
  }))

test("they are also spread if other records have opened the batches", () =>
  inWorld(async (client) => {
    const producer = client.producer()
    assert.deepEqual(await shares(24, async () => (await producer.sendAll([...keyed, keyless])).at(-1)), [8, 8, 8])
  }))

test("they are also spread if each has its own transaction", () =>
  inWorld(async (client) => {
    const producer = client.producer({ transactionalId: "x" })
    assert.deepEqual(await shares(12, () => producer.transaction((each) => each.send(keyless))), [4, 4, 4])
  }))

test("a few small records stay in one partition, and so do the records of one batch", () =>
  inWorld(async (client) => {
    const producer = client.producer({ batchBytes: 1 << 20 })
    assert.deepEqual((await shares(20, () => producer.send({ topic: "t", value: "v" }))).sort(), [0, 0, 20])
    const stored = await producer.sendAll(Array.from({ length: 20 }, () => keyless))
    assert.equal(new Set(stored.map(({ partition }) => partition)).size, 1)
  }))
