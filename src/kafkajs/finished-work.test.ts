import assert from "node:assert/strict"
import { test } from "node:test"
import { inWorld, produce, until } from "./fixtures/stage.js"
import type { ProducerConfig } from "./producer.js"

const values = Array.from({ length: 13 }, (_, index) => `${index}`)

for (const options of [{ autoCommitThreshold: 10 }, { autoCommitInterval: 120_000 }])
  test(`the end of a batch is committed also with ${Object.keys(options)}`, () =>
    inWorld(async ({ t, kafka }) => {
      await t.createTopic()
      await produce(kafka, values)
      const consumer = kafka.consumer({ groupId: "g" })
      let batches = 0
      consumer.on("consumer.end_batch_process", () => void batches++)
      await consumer.subscribe({ topic: "t", fromBeginning: true })
      await consumer.run({ ...options, eachMessage: async () => {} })
      await until(t, () => batches > 0)
      await t.passTime(1_000)
      const [committed] = await kafka.admin().fetchOffsets({ groupId: "g", topics: ["t"] })
      assert.equal(committed!.partitions[0]!.offset, "13")
    }))

const configs: Record<string, ProducerConfig> = {
  "the default partitioner": {},
  "a partitioner of the program": { createPartitioner: () => () => 0 },
}

for (const [name, config] of Object.entries(configs)) {
  test(`disconnect stores the messages of earlier calls of send and refuses later ones, with ${name}`, () =>
    inWorld(async ({ t, kafka }) => {
      await t.createTopic()
      const producer = kafka.producer(config)
      await producer.connect()
      const sent = Promise.allSettled(values.map((value) => producer.send({ topic: "t", messages: [{ value }] })))
      const disconnected = producer.disconnect()
      await assert.rejects(producer.send({ topic: "t", messages: [{ value: "late" }] }), /disconnected/)
      await disconnected
      assert.deepEqual(await t.readAll(), values)
      assert.ok((await sent).every(({ status }) => status === "fulfilled"))
    }))

  test(`a commit includes the messages of earlier calls of send, with ${name}`, () =>
    inWorld(async ({ t, kafka }) => {
      await t.createTopic()
      const producer = kafka.producer({ ...config, transactionalId: "p" })
      await producer.connect()
      const transaction = await producer.transaction()
      const sent = transaction.send({ topic: "t", messages: [{ value: "a" }] })
      await Promise.all([sent, transaction.commit()])
      await t.passTime(100)
      assert.equal((await t.fetch(0, { isolationLevel: 1 })).values[0], "a")
    }))
}
