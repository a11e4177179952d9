import assert from "node:assert/strict"
import { test } from "node:test"
import { expiringIds, idExpiredMs } from "../fixtures/expiring-ids.js"
import { type BrokerWorld, inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { CompressionTypes, logLevel } from "./constants.js"
import { KafkaCore } from "./kafka.js"
import type { Producer } from "./producer.js"

const inWorld = (
  story: (t: BrokerWorld, kafka: KafkaCore, producer: Producer) => Promise<void>,
  settings = {},
): Promise<void> =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic()
      const config = { brokers: [`${t.node.address}:9092`], logLevel: logLevel.NOTHING }
      const kafka = new KafkaCore(t.clients.env, config, () => {})
      const producer = kafka.producer({ transactionalId: "x", idempotent: true, maxInFlightRequests: 1 })
      await producer.connect()
      await story(t, kafka, producer)
      await producer.disconnect()
    },
    { settings: { ...settings, "offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1" } },
  )

const committed = async (t: BrokerWorld) => {
  await t.passTime(100)
  const { values, abortedTransactions } = await t.fetch(0, { isolationLevel: 1 })
  // The last value of a transaction is its marker.
  return { values: values.filter((value) => !value.includes("\0")), aborted: abortedTransactions?.length }
}

test("transactions of kafkajs are committed or aborted, with the offsets of a group", () =>
  inWorld(async (t, kafka, producer) => {
    const first = await producer.transaction()
    assert.equal(first.isActive(), true)
    const messages = [{ value: "a" }, { value: "b" }]
    const stored = await first.send({ topic: "t", messages, compression: CompressionTypes.GZIP })
    assert.deepEqual(
      stored.map(({ topicName, baseOffset }) => [topicName, baseOffset]),
      [["t", "0"]],
    )
    await first.sendOffsets({
      consumerGroupId: "g",
      topics: [{ topic: "t", partitions: [{ partition: 0, offset: "1" }] }],
    })
    await first.commit()
    assert.equal(first.isActive(), false)
    const second = await producer.transaction()
    await second.sendBatch({ topicMessages: [{ topic: "t", messages: [{ value: "c" }] }] })
    await second.abort()
    // Outside of transactions.
    await producer.send({ topic: "t", messages: [{ value: "d" }] })
    const { values, aborted } = await committed(t)
    assert.deepEqual([values, aborted], [["a", "b", "c", "d"], 1])
    const admin = kafka.admin()
    await admin.connect()
    const [offsets] = await admin.fetchOffsets({ groupId: "g", topics: ["t"] })
    assert.equal(offsets?.partitions[0]?.offset, "1")
    await admin.disconnect()
  }))

test("mistakes with transactions have the errors of kafkajs", () =>
  inWorld(async (_, kafka, producer) => {
    await assert.rejects(kafka.producer().transaction(), {
      name: "KafkaJSNonRetriableError",
      message: "Must provide transactional id for transactional producer",
    })
    const transaction = await producer.transaction()
    await assert.rejects(producer.transaction(), /There is already an ongoing transaction for this producer/)
    await assert.rejects(transaction.send({ topic: "t", acks: 1, messages: [] }), /Not requiring ack for all messages/)
    await transaction.commit()
    const ended = { name: "KafkaJSNonRetriableError", message: "Cannot continue to use transaction once ended" }
    await assert.rejects(transaction.send({ topic: "t", messages: [{ value: "a" }] }), ended)
    await assert.rejects(transaction.commit(), ended)
    await assert.rejects(transaction.abort(), ended)
    await assert.rejects(transaction.sendOffsets({ consumerGroupId: "g", topics: [] }), ended)
  }))

test("a fenced producer of kafkajs gets the broker's error", () =>
  inWorld(async (_, kafka, producer) => {
    const transaction = await producer.transaction()
    await transaction.send({ topic: "t", messages: [{ value: "a" }] })
    const next = kafka.producer({ transactionalId: "x" })
    await next.connect()
    await (await next.transaction()).commit()
    await assert.rejects(transaction.commit(), { name: "KafkaJSProtocolError", type: "PRODUCER_FENCED", code: 90 })
    await assert.rejects(producer.transaction(), { type: "PRODUCER_FENCED" })
    await next.disconnect()
  }))

test("records of a fenced producer are refused because of its epoch", () =>
  inWorld(async (_, kafka, producer) => {
    const transaction = await producer.transaction()
    await transaction.send({ topic: "t", messages: [{ value: "a" }] })
    const next = kafka.producer({ transactionalId: "x" })
    await next.connect()
    await (await next.transaction()).commit()
    await assert.rejects(transaction.send({ topic: "t", messages: [{ value: "b" }] }), /epoch of the producer is older/)
    await next.disconnect()
  }))

test("a producer whose transactional id has expired does not take it again", () =>
  inWorld(async (t, _kafka, producer) => {
    const transaction = await producer.transaction()
    await t.passTime(idExpiredMs)
    const final = { type: "INVALID_PRODUCER_ID_MAPPING", retriable: false }
    await assert.rejects(transaction.send({ topic: "t", messages: [{ value: "a" }] }), final)
    await assert.rejects(transaction.abort())
    await assert.rejects(producer.transaction(), final)
  }, expiringIds))
