import assert from "node:assert/strict"
import { test } from "node:test"
import { inWorld, produce, until } from "./fixtures/stage.js"

test("an aborted transaction alone is a batch without messages, and its offsets are committed", () =>
  inWorld(
    async ({ t, kafka }) => {
      await t.createTopic()
      const [producer, consumer] = [kafka.producer({ transactionalId: "p" }), kafka.consumer({ groupId: "g" })]
      const events: unknown[] = []
      for (const name of ["consumer.start_batch_process", "consumer.end_batch_process"] as const)
        consumer.on(name, ({ payload }) => events.push([payload.batchSize, payload.firstOffset, payload.lastOffset]))
      consumer.on("consumer.commit_offsets", ({ payload }) => events.push(payload.topics[0]?.partitions[0]?.offset))
      await consumer.subscribe({ topic: "t", fromBeginning: true })
      await consumer.run({ eachBatch: async () => void events.push("called") })
      await producer.connect()
      const transaction = await producer.transaction()
      await transaction.send({ topic: "t", messages: [{ value: "a" }] })
      await transaction.abort()
      await until(t, () => events.length >= 3)
      await Promise.all([producer.disconnect(), consumer.disconnect()])
      assert.deepEqual(events, [[0, "0", "1"], [0, "0", "1"], "2"])
    },
    { settings: { "transaction.state.log.num.partitions": "1" } },
  ))

test("a member that has nothing to fetch still emits the events of a fetch, once per maxWaitTimeInMs", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    const consumer = kafka.consumer({ groupId: "g", maxWaitTimeInMs: 2_000 })
    await consumer.subscribe({ topic: "t" })
    await consumer.run({ eachMessage: async () => {} })
    consumer.pause([{ topic: "t" }])
    await t.passTime(5_000)
    const events: string[] = []
    for (const name of ["consumer.fetch_start", "consumer.fetch"] as const) consumer.on(name, () => events.push(name))
    await t.passTime(4_000)
    await consumer.disconnect()
    assert.deepEqual(events, ["consumer.fetch_start", "consumer.fetch", "consumer.fetch_start", "consumer.fetch"])
  }))

test("an aborted transaction after a message that is not resolved is not committed", () =>
  inWorld(
    async ({ t, kafka }) => {
      await t.createTopic()
      await produce(kafka, ["a"])
      const [producer, admin] = [kafka.producer({ transactionalId: "p" }), kafka.admin()]
      const consumer = kafka.consumer({ groupId: "g" })
      await consumer.subscribe({ topic: "t", fromBeginning: true })
      await consumer.run({ partitionsConsumedConcurrently: 2, eachMessage: () => Promise.reject(new Error("not yet")) })
      await producer.connect()
      const transaction = await producer.transaction()
      await transaction.send({ topic: "t", messages: [{ value: "b" }] })
      await transaction.abort()
      await t.passTime(5_000)
      await consumer.disconnect()
      assert.deepEqual(await admin.fetchOffsets({ groupId: "g" }), [])
      await Promise.all([producer.disconnect(), admin.disconnect()])
    },
    { settings: { "transaction.state.log.num.partitions": "1" } },
  ))
