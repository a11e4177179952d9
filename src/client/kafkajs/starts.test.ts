import assert from "node:assert/strict"
import { test } from "node:test"
import type { Consumer } from "./consumer.js"
import { inWorld, produce, until } from "./fixtures/stage.js"
import type { KafkaCore } from "./kafka.js"

const settings = { "transaction.state.log.num.partitions": "1" }
const afterFirst = { partition: 0, offset: "1" }

async function runAtEnd(kafka: KafkaCore, seen: string[]): Promise<Consumer> {
  const consumer = kafka.consumer({ groupId: "g" })
  await consumer.subscribe({ topic: "t" })
  await consumer.run({ autoCommit: false, eachMessage: async ({ message }) => void seen.push(String(message.value)) })
  return consumer
}

async function commitInTransaction(kafka: KafkaCore, awaitsOffsets: boolean): Promise<void> {
  const producer = kafka.producer({ transactionalId: "x" })
  await producer.connect()
  const transaction = await producer.transaction()
  const sent = transaction.sendOffsets({ consumerGroupId: "g", topics: [{ topic: "t", partitions: [afterFirst] }] })
  if (awaitsOffsets) await sent
  await Promise.all([transaction.commit(), sent])
  await producer.disconnect()
}

const ways: Record<string, (consumer: Consumer, kafka: KafkaCore) => Promise<void>> = {
  commitOffsets: (consumer) => consumer.commitOffsets([{ topic: "t", ...afterFirst }]),
  sendOffsets: (_, kafka) => commitInTransaction(kafka, true),
  "sendOffsets that is not awaited": (_, kafka) => commitInTransaction(kafka, false),
  async "sendOffsets and then commitOffsets"(consumer, kafka) {
    await commitInTransaction(kafka, true)
    await consumer.commitOffsets([])
  },
}

for (const [name, commit] of Object.entries(ways))
  test(`without autoCommit, a restart after ${name} skips and repeats nothing in any partition`, () =>
    inWorld(
      async ({ t, kafka }) => {
        await t.createTopic("t", 2)
        const seen: string[] = []
        const first = await runAtEnd(kafka, seen)
        await produce(kafka, ["first"], 0)
        await until(t, () => seen.length === 1)
        await commit(first, kafka)
        await first.disconnect()
        for (const partition of [0, 1]) await produce(kafka, [`later ${partition}`], partition)
        const second = await runAtEnd(kafka, seen)
        await until(t, () => seen.length >= 3)
        await second.disconnect()
        assert.deepEqual(seen.toSorted(), ["first", "later 0", "later 1"])
      },
      { settings },
    ))

for (const commits of [true, false])
  test(`without autoCommit, a restart ${commits ? "after commitOffsets([]) skips nothing" : "without a commit reads from the present end"}`, () =>
    inWorld(async ({ t, kafka }) => {
      await t.createTopic("t", 1)
      const seen: string[] = []
      const first = await runAtEnd(kafka, seen)
      if (commits) await first.commitOffsets([])
      await first.disconnect()
      await produce(kafka, ["while stopped"])
      const second = await runAtEnd(kafka, seen)
      await produce(kafka, ["later"])
      await until(t, () => seen.includes("later"))
      await second.disconnect()
      assert.deepEqual(seen, commits ? ["while stopped", "later"] : ["later"])
    }))

test("a transaction whose group cannot store its starts is not committed without its offsets", () =>
  inWorld(
    async ({ t, kafka }) => {
      await t.createTopic("t", 1)
      const consumer = await runAtEnd(kafka, [])
      const producer = kafka.producer({ transactionalId: "x" })
      await producer.connect()
      const transaction = await producer.transaction()
      t.node.crash("kill")
      const topics = [{ topic: "t", partitions: [afterFirst] }]
      await assert.rejects(transaction.sendOffsets({ consumerGroupId: "g", topics }))
      await assert.rejects(transaction.commit())
      await transaction.abort()
      await Promise.all([consumer.disconnect(), producer.disconnect()])
    },
    { settings },
  ))
