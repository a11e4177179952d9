import assert from "node:assert/strict"
import { createHash } from "node:crypto"
import { test } from "node:test"
import { Partitioners as originals } from "original-kafkajs"
import { inWorld } from "./fixtures/stage.js"
import { type Message, type PartitionerArgs, Partitioners } from "./index.js"

for (const [name, ours] of [
  ["LegacyPartitioner", Partitioners.LegacyPartitioner()],
  ["DefaultPartitioner", Partitioners.DefaultPartitioner()],
  ["JavaCompatiblePartitioner", Partitioners.JavaCompatiblePartitioner()],
] as const)
  test(`${name} gives each key the partition that it has with kafkajs`, () => {
    const theirs = originals[name]()
    const keys = Array.from({ length: 1_000 }, (_, index) => {
      const bytes = createHash("sha512").update(`${index}`).digest()
      return [bytes.subarray(0, index % 65), `key-${index}`, bytes.toString("utf16le", 0, index % 20)]
    }).flat()
    for (const length of [2, 12, 1009]) {
      const led = { partitionErrorCode: 0, leader: 1, replicas: [1], isr: [1] }
      const partitionMetadata = Array.from({ length }, (_, partitionId) => ({ ...led, partitionId }))
      const all = keys.map((key) => ({ topic: "t", partitionMetadata, message: { key, value: null } }))
      assert.deepEqual(all.map(ours), all.map(theirs))
    }
  })

test("a producer with a partitioner creates a missing topic, and requests no metadata for each call", () =>
  inWorld(async ({ t, kafka }) => {
    const producer = kafka.producer({ createPartitioner: Partitioners.LegacyPartitioner })
    await producer.connect()
    await producer.send({ topic: "new", messages: [{ key: "k", value: "first" }] })
    await t.passTime(2_000)
    const requests: string[] = []
    producer.on("producer.network.request", ({ payload }) => requests.push(payload.apiName))
    await producer.send({ topic: "new", messages: [{ key: "k", value: "second" }] })
    await producer.disconnect()
    assert.deepEqual(
      requests.filter((name) => name !== "ApiVersions"),
      ["Produce"],
    )
  }))

test("a partitioner is asked once for each message, with the replicas of the partitions", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    const asked: PartitionerArgs[] = []
    const producer = kafka.producer({ createPartitioner: () => (args) => asked.push(args) * 0 })
    await producer.connect()
    const messages = [{ value: "a" }, { value: "b" }]
    await producer.send({ topic: "t", messages })
    await producer.disconnect()
    const partitionMetadata = (await kafka.admin().fetchTopicMetadata({ topics: ["t"] })).topics[0]!.partitions
    assert.deepEqual(
      asked,
      messages.map((message) => ({ topic: "t", partitionMetadata, message })),
    )
  }))

test("if a partitioner fails for one message, the call stores no message of its topic", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    const producer = kafka.producer({
      createPartitioner:
        () =>
        ({ message }) =>
          JSON.parse(String(message.value)),
    })
    await producer.connect()
    const send = (...values: string[]) => producer.send({ topic: "t", messages: values.map((value) => ({ value })) })
    await assert.rejects(send("0", "{"), SyntaxError)
    await assert.rejects(send("0", "-1"), { name: "KafkaJSNonRetriableError", message: /-1 is not a partition/ })
    await send("0.0")
    await producer.disconnect()
    assert.deepEqual(await t.readAll(), ["0.0"])
  }))

test("a partition that is null counts as absent", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    for (const config of [{}, { createPartitioner: Partitioners.DefaultPartitioner }]) {
      const producer = kafka.producer(config)
      await producer.connect()
      await producer.send({ topic: "t", messages: [{ value: "a", partition: null } as unknown as Message] })
      await producer.disconnect()
    }
    assert.deepEqual(await t.readAll(), ["a", "a"])
  }))

test("with acks 0 the messages are sent in order, also just before disconnect, and there is no result", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    const producer = kafka.producer()
    await producer.connect()
    const values = ["a", "b", "c"]
    const sent = Promise.all(values.map((value) => producer.send({ topic: "t", acks: 0, messages: [{ value }] })))
    await producer.disconnect()
    assert.deepEqual(await sent, [[], [], []])
    await t.passTime(1_000)
    assert.deepEqual(await t.readAll(), values)
  }))

test("awaited messages without a key go to the partitions in turn, as with kafkajs", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic("t", 3)
    const producer = kafka.producer()
    await producer.connect()
    for (let sent = 0; sent < 6; sent++) await producer.send({ topic: "t", messages: [{ value: "v" }] })
    for (const partition of [0, 1, 2]) assert.deepEqual(await t.readAll("t", partition), ["v", "v"])
    await producer.disconnect()
  }))
