import assert from "node:assert/strict"
import { test } from "node:test"
import { inWorld, produce } from "./fixtures/stage.js"
import { type KafkaJSAggregateError, type KafkaJSDeleteTopicRecordsError, KafkaJSProtocolError } from "./index.js"

const name = "KafkaJSNonRetriableError"
/** Calls a method as a program in JavaScript can. */
const call = async (client: object, method: string, argument: unknown): Promise<unknown> =>
  Reflect.get(client, method)(argument)

test("the admin client refuses invalid arguments with the error class of kafkajs, and names them", () =>
  inWorld(async ({ kafka }) => {
    const admin = kafka.admin()
    const mistakes: [method: string, argument: unknown, message: RegExp][] = [
      ["createTopics", { topics: [{ topic: 1 }] }, /topic names/],
      ["createTopics", { topics: [{ topic: "t", configEntries: [{ name: "a" }] }] }, /configEntries/],
      ["createTopics", { topics: [{ topic: "t" }, { topic: "t" }] }, /multiple entries/],
      ["createTopics", { topics: [{ topic: "t", configEntries: [{ name: "a", value: 1 }] }] }, /"value" property/],
      ["deleteTopics", { topics: "t" }, /topics array t/],
      ["createPartitions", { topicPartitions: null }, /topic partitions array null/],
      ["fetchTopicMetadata", { topics: [null] }, /topic null/],
      ["fetchTopicOffsets", null, /topic null/],
      ["fetchOffsets", { groupId: null }, /groupId null/],
      ["setOffsets", { groupId: "g", topic: "t" }, /partitions/],
      ["resetOffsets", { topic: "t" }, /groupId undefined/],
      ["describeConfigs", { resources: [{ type: 2 }] }, /resource name/],
      ["alterConfigs", { resources: [{ type: 2, name: "t", configEntries: [{}] }] }, /config value/],
      ["alterConfigs", { resources: [{ type: 2 }, { type: 77 }] }, /type 77: {"type":77}/],
      ["deleteGroups", "g", /groupIds array g/],
      ["deleteTopicRecords", { topic: ["t"] }, /topic "t"/],
      ["alterPartitionReassignments", { topics: [{ topic: "t", partitionAssignment: [{}] }] }, /partitions index/],
      ["listPartitionReassignments", { topics: [{ topic: "t", partitions: ["a"] }] }, /partition array/],
    ]
    for (const [method, argument, message] of mistakes)
      await assert.rejects(call(admin, method, argument), { name, message }, method)
    await admin.disconnect()
  }))

test("the admin client accepts what a release has carried out, although kafkajs refuses it", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    const admin = kafka.admin()
    await admin.resetOffsets({ groupId: "", topic: "t" })
    assert.equal((await admin.fetchOffsets({ groupId: "" }))[0]?.partitions[0]?.offset, "0")
    await admin.setOffsets({ groupId: "g", topic: "t", partitions: [] })
    await admin.deleteTopicRecords({ topic: "absent", partitions: [] })
    assert.deepEqual((await admin.describeConfigs({ resources: [] })).resources, [])
    const twice = [0, 1].map((partition) => ({ topic: "t", partitions: [partition] }))
    assert.deepEqual(await admin.listPartitionReassignments({ topics: twice }), { topics: [] })
    await admin.disconnect()
  }))

test("a consumer refuses invalid arguments, and does not ignore them", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    assert.throws(() => kafka.consumer({ groupId: "g", sessionTimeout: 3_000 }), { name, message: /heartbeatInterval/ })
    const consumer = kafka.consumer({ groupId: "g" })
    await consumer.subscribe({ topic: "t" })
    await consumer.run({ eachMessage: async () => {} })
    for (const [method, argument] of [
      ["pause", ["t"]],
      ["resume", [{ topic: "t", partitions: ["first"] }]],
      ["seek", { partition: 0, offset: "0" }],
      ["seek", { topic: "t", offset: "0" }],
      ["commitOffsets", [{ topic: "t", offset: "0" }]],
    ] as const)
      await assert.rejects(call(consumer, method, argument), { name, message: /^Invalid (topic|partition)/ }, method)
    await call(consumer, "pause", [{ topic: "t", partitions: ["0"] }])
    assert.deepEqual(consumer.paused(), [{ topic: "t", partitions: [0] }])
    await consumer.disconnect()
  }))

test("the offsets of a group with members cannot be set, and the error has its state", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    const [consumer, admin] = [kafka.consumer({ groupId: "g" }), kafka.admin()]
    await consumer.subscribe({ topic: "t" })
    await consumer.run({ eachMessage: async () => {} })
    await assert.rejects(admin.resetOffsets({ groupId: "g", topic: "t" }), { name, message: /state: Stable/ })
    await Promise.all([consumer.disconnect(), admin.disconnect()])
  }))

test("the error of a call with several items tells which have failed", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    await produce(kafka, ["a"])
    const admin = kafka.admin()
    const failure = <T>(work: Promise<unknown>): Promise<T> =>
      work.then(
        () => assert.fail("the call has succeeded"),
        (error: T) => error,
      )
    const firstOf = async (work: Promise<unknown>): Promise<unknown[]> => {
      const error = (await failure<KafkaJSAggregateError>(work)).errors[0] as Error
      return ["name", "topic", "partition"].map((field) => Reflect.get(error, field))
    }
    const created = admin.createTopics({ topics: [{ topic: "u", replicationFactor: 9 }] })
    assert.deepEqual(await firstOf(created), ["KafkaJSCreateTopicError", "u", undefined])
    const partitionAssignment = [{ partition: 0, replicas: [9] }]
    const moved = admin.alterPartitionReassignments({ topics: [{ topic: "t", partitionAssignment }] })
    assert.deepEqual(await firstOf(moved), ["KafkaJSAlterPartitionReassignmentsError", "t", 0])

    const listed = ({ partitions }: KafkaJSDeleteTopicRecordsError): string[] =>
      partitions.map(({ partition, offset, error }) => `${partition} ${offset} ${error.name}`)
    const partitions = [0, 5].map((partition) => ({ partition, offset: "1" }))
    assert.deepEqual(listed(await failure(admin.deleteTopicRecords({ topic: "t", partitions }))), [
      "5 1 KafkaJSBrokerNotFound",
    ])
    assert.equal((await admin.fetchTopicOffsets("t"))[0]?.low, "0")
    const beyond = admin.deleteTopicRecords({ topic: "t", partitions: [{ partition: 0, offset: "9" }] })
    const { cause } = await failure<{ cause: KafkaJSDeleteTopicRecordsError }>(beyond)
    assert.deepEqual(listed(cause), ["0 9 KafkaJSOffsetOutOfRange"])
    await admin.disconnect()
  }))

test("an invalid topic name is a KafkaJSProtocolError with its type", () =>
  inWorld(async ({ kafka }) => {
    const producer = kafka.producer()
    await producer.connect()
    await assert.rejects(producer.send({ topic: "a*b", messages: [{ value: "a" }] }), {
      name: "KafkaJSProtocolError",
      type: "INVALID_TOPIC_EXCEPTION",
      code: 17,
    })
    await producer.disconnect()
  }))

test("a program can make a KafkaJSProtocolError as with kafkajs", () => {
  const { type, code, retriable } = new KafkaJSProtocolError({ message: "m", type: "T", code: 3, retriable: true })
  assert.deepEqual([type, code, retriable], ["T", 3, true])
})
