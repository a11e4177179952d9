import assert from "node:assert/strict"
import { test } from "node:test"
import { Kafka, logLevel, Partitioners } from "original-kafkajs"
import { BrokerProcess } from "./harness/broker-process.js"

test("a server keeps the records and the offsets of kafkajs through kill -9", async (t) => {
  let broker = await BrokerProcess.start({ settings: { "group.initial.rebalance.delay.ms": "0" } })
  t.after(() => broker.kill())
  const kafka = new Kafka({ brokers: [broker.bootstrap], logLevel: logLevel.NOTHING, retry: { retries: 20 } })

  /** Sends the values, and returns what the group reads up to the last of them. */
  async function sendAndRead(...values: string[]): Promise<string[]> {
    const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
    await producer.connect()
    await producer.send({ topic: "orders", messages: values.map((value) => ({ key: "ann", value })) })
    await producer.disconnect()
    const consumer = kafka.consumer({ groupId: "billing", maxWaitTimeInMs: 100 })
    await consumer.subscribe({ topic: "orders", fromBeginning: true })
    const read: string[] = []
    await new Promise<void>((resolve, reject) => {
      consumer.on(consumer.events.END_BATCH_PROCESS, () => read.at(-1) === values.at(-1) && resolve())
      consumer.run({ eachMessage: async ({ message }) => void read.push(String(message.value)) }).catch(reject)
    })
    await consumer.disconnect()
    return read
  }

  assert.deepEqual(await sendAndRead("first", "second"), ["first", "second"])
  await broker.kill()
  broker = await BrokerProcess.start(broker.options)
  assert.deepEqual(await sendAndRead("third"), ["third"])
  const admin = kafka.admin()
  await admin.connect()
  assert.deepEqual(await admin.fetchTopicOffsets("orders"), [{ partition: 0, offset: "3", low: "0", high: "3" }])
  await admin.disconnect()
  await broker.stop()
})
