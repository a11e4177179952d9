import assert from "node:assert/strict"
import { test } from "node:test"
import { pause } from "../../core/env/waiting.js"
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
      await assert.rejects(producer.send({ topic: "t", messages: [{ value: "late" }] }), /is disconnecting/)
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

for (const eachBatchAutoResolve of [true, false])
  test(`a batch that resolves its offsets ends soon in a rebalance, with eachBatchAutoResolve ${eachBatchAutoResolve}`, () =>
    inWorld(async ({ t, kafka }) => {
      await t.createTopic()
      await produce(kafka, values)
      const handled: string[] = []
      let joins = 0
      const start = async () => {
        const consumer = kafka.consumer({ groupId: "g", heartbeatInterval: 300 })
        consumer.on("consumer.group_join", () => void joins++)
        await consumer.subscribe({ topic: "t", fromBeginning: true })
        await consumer.run({
          eachBatchAutoResolve,
          async eachBatch({ batch, isStale, resolveOffset, heartbeat }) {
            for (const { value, offset } of batch.messages) {
              if (isStale()) break
              await pause(t.clients.env.timers, 1_000)
              handled.push(String(value))
              resolveOffset(offset)
              await heartbeat()
            }
          },
        })
      }
      await start()
      await until(t, () => handled.length > 0)
      await start()
      await until(t, () => joins > 1)
      assert.ok(handled.length < 5, `the rebalance has waited for ${handled}`)
      await until(t, () => handled.length >= values.length)
      assert.deepEqual(handled, values)
    }))

test("a batch that is left because the consumer stops is not committed to its end", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    await produce(kafka, values)
    const consumer = kafka.consumer({ groupId: "g" })
    let handled = 0
    await consumer.subscribe({ topic: "t", fromBeginning: true })
    await consumer.run({
      async eachBatch({ batch, isRunning, resolveOffset }) {
        for (const { offset } of batch.messages) {
          if (!isRunning()) break
          await pause(t.clients.env.timers, 1_000)
          handled++
          resolveOffset(offset)
        }
      },
    })
    await until(t, () => handled > 0)
    await consumer.disconnect()
    const [committed] = await kafka.admin().fetchOffsets({ groupId: "g", topics: ["t"] })
    assert.deepEqual([handled, committed!.partitions[0]!.offset], [2, "2"])
  }))

test("a seek before the first wait of a handler ends its batch", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    await produce(kafka, values)
    const consumer = kafka.consumer({ groupId: "g" })
    const offsets: string[] = []
    await consumer.subscribe({ topic: "t", fromBeginning: true })
    await consumer.run({
      async eachMessage({ topic, partition, message }) {
        if (offsets.push(message.offset) === 1) consumer.seek({ topic, partition, offset: "11" })
      },
    })
    await until(t, () => offsets.length >= 3)
    assert.deepEqual(offsets, ["0", "11", "12"])
  }))

test("a batch does not become stale by a pause", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    await produce(kafka, values)
    const consumer = kafka.consumer({ groupId: "g" })
    const answers: boolean[] = []
    await consumer.subscribe({ topic: "t", fromBeginning: true })
    await consumer.run({
      eachBatchAutoResolve: false,
      async eachBatch({ isStale, pause: pausePartition }) {
        pausePartition()
        answers.push(isStale())
      },
    })
    await until(t, () => answers.length > 0)
    assert.deepEqual(answers, [false])
  }))
