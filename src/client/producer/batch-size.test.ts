import assert from "node:assert/strict"
import { test } from "node:test"
import { inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { ClientCore } from "../core.js"
import { unobserved } from "../tracing/observer.js"
import type { ProducerConfig } from "../options/options.js"

/** Stores all records at once and returns the number of stored batches. */
async function batchesFor(options: ProducerConfig, topic: Record<string, string> = {}, count = 400): Promise<number> {
  const records = Array.from({ length: count }, (_, index) => ({ topic: "t", value: `${index}`.padEnd(1000) }))
  let batches = 0
  const send = { hasSubscribers: true, publish: () => batches++ }
  await inBrokerWorld(async (t) => {
    await t.createTopic("t", 1, topic)
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` }, { ...unobserved, send })
    await client.producer(options).sendAll(records)
    // With acks 0, the broker may still be reading.
    await t.passTime(100)
    assert.deepEqual(
      await t.readAll(),
      records.map(({ value }) => value),
    )
    await client.close()
  })
  return batches
}

test("while full batches wait, the next ones are larger, unless the program has chosen a size", async () => {
  assert.ok((await batchesFor({})) <= 4)
  assert.ok((await batchesFor({ batchBytes: 16 << 10 })) >= 400 / 16)
})

test("a topic that refuses large batches gets small ones", async () => {
  assert.ok((await batchesFor({}, { "max.message.bytes": "50000" })) <= 40)
})

for (const acks of [0, 1] as const)
  test(`a topic that refuses large batches stores all records in order, also with acks ${acks}`, async () => {
    // The last batch is small enough for the topic.
    await batchesFor({ acks, linger: 0 }, { "max.message.bytes": "50000" }, 310)
  })

test("the parts of refused batches stay within bufferBytes", () =>
  inBrokerWorld(async (t) => {
    const [partitions, bufferBytes] = [8, 8 << 20]
    await t.createTopic("t", partitions, { "max.message.bytes": "20000" })
    let buffered = 0
    const request = { hasSubscribers: true, publish: () => (buffered = Math.max(buffered, producer.bufferedBytes)) }
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` }, { ...unobserved, request })
    const producer = client.producer({ bufferBytes })
    const value = "x".repeat(1000)
    await producer.sendAll(
      Array.from({ length: 6000 }, (_, index) => ({ topic: "t", partition: index % partitions, value })),
    )
    assert.ok(buffered <= bufferBytes, `${buffered} bytes`)
    await client.close()
  }))
