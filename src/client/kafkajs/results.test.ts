import assert from "node:assert/strict"
import { test } from "node:test"
import { Admin } from "./admin.js"
import { inWorld, produce, until } from "./fixtures/stage.js"
import { AssignerProtocol, ConfigResourceTypes, ConfigSource, type ConsumerRunConfig, type Offsets } from "./index.js"

const handlers: Record<string, ConsumerRunConfig> = {
  eachMessage: { eachMessage: async () => {} },
  eachBatch: { eachBatch: async () => {} },
  resolveOffset: {
    eachBatchAutoResolve: false,
    eachBatch: async ({ batch, resolveOffset }) => resolveOffset(batch.messages.at(-1)!.offset),
  },
}

test("the last message of a batch resolves the marker of its transaction too, so the group has no lag", () =>
  inWorld(
    async ({ t, kafka }) => {
      await t.createTopic()
      const [producer, admin] = [kafka.producer({ transactionalId: "p" }), kafka.admin()]
      await producer.connect()
      const transaction = await producer.transaction()
      await transaction.send({ topic: "t", messages: [{ value: "a" }, { value: "b" }] })
      await transaction.commit()
      await t.passTime(100)
      for (const [groupId, config] of Object.entries(handlers)) {
        const consumer = kafka.consumer({ groupId })
        const ends: string[] = []
        consumer.on("consumer.end_batch_process", ({ payload }) => ends.push(payload.lastOffset, payload.highWatermark))
        await consumer.subscribe({ topic: "t", fromBeginning: true })
        await consumer.run(config)
        await until(t, () => ends.length > 0)
        await consumer.disconnect()
        const [committed] = await admin.fetchOffsets({ groupId })
        assert.deepEqual([...ends, committed?.partitions[0]?.offset], ["2", "3", "3"], groupId)
      }
      await Promise.all([producer.disconnect(), admin.disconnect()])
    },
    { settings: { "transaction.state.log.num.partitions": "1" } },
  ))

test("uncommittedOffsets leaves out what the program has committed, and its commits have an event", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    await produce(kafka, ["a", "b"])
    const consumer = kafka.consumer({ groupId: "g" })
    const left: Offsets[] = []
    const events: unknown[] = []
    consumer.on("consumer.commit_offsets", ({ payload }) => events.push({ topics: payload.topics }))
    const at = (offset: string): Offsets => ({ topics: [{ topic: "t", partitions: [{ partition: 0, offset }] }] })
    await consumer.subscribe({ topic: "t", fromBeginning: true })
    await consumer.run({
      autoCommit: false,
      async eachBatch({ resolveOffset, commitOffsetsIfNecessary, uncommittedOffsets }) {
        resolveOffset("1")
        for (const offset of ["1", "2"]) {
          await commitOffsetsIfNecessary(at(offset))
          left.push(uncommittedOffsets())
        }
      },
    })
    await until(t, () => left.length === 2)
    await consumer.disconnect()
    assert.deepEqual(left, [at("2"), { topics: [] }])
    assert.deepEqual(events, [at("1"), at("2")])
  }))

test("a consumer works with heartbeatInterval 0, and its messages have the fields of a record batch", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    await produce(kafka, ["a"])
    const consumer = kafka.consumer({ groupId: "g", heartbeatInterval: 0 })
    const seen: unknown[] = []
    await consumer.subscribe({ topic: "t", fromBeginning: true })
    await consumer.run({
      eachMessage: async ({ message }) => void seen.push(message.magicByte, message.isControlRecord),
    })
    await until(t, () => seen.length > 0)
    await consumer.disconnect()
    assert.deepEqual(seen, [2, false])
  }))

test("group_join lists the topics in the order of the subscription", () =>
  inWorld(async ({ t, kafka }) => {
    const topics = ["b", "c", "a"]
    const admin = kafka.admin()
    await admin.createTopics({ topics: topics.map((topic) => ({ topic })) })
    const consumer = kafka.consumer({ groupId: "g" })
    let assigned: string[] = []
    consumer.on("consumer.group_join", ({ payload }) => (assigned = Object.keys(payload.memberAssignment)))
    await consumer.subscribe({ topics })
    await consumer.run({ eachMessage: async () => {} })
    await until(t, () => assigned.length > 0)
    await Promise.all([consumer.disconnect(), admin.disconnect()])
    assert.deepEqual(assigned, topics)
  }))

test("an empty list of topics means all topics", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    const admin = kafka.admin()
    await admin.resetOffsets({ groupId: "g", topic: "t" })
    assert.ok((await admin.fetchTopicMetadata({ topics: [] })).topics.some(({ name }) => name === "t"))
    assert.equal((await admin.fetchOffsets({ groupId: "g", topics: [] }))[0]?.topic, "t")
    await admin.disconnect()
  }))

test("the result of send has the start of the log, and the broker's time if the topic uses it", () =>
  inWorld(
    async ({ t, kafka }) => {
      await t.createTopic()
      await t.createTopic("stamped", 1, { "message.timestamp.type": "LogAppendTime" })
      await produce(kafka, ["a", "b"])
      const [producer, admin] = [kafka.producer({ transactionalId: "p" }), kafka.admin()]
      await admin.deleteTopicRecords({ topic: "t", partitions: [{ partition: 0, offset: "1" }] })
      await producer.connect()
      const messages = [{ value: "c", timestamp: "5" }]
      const [plain] = await producer.send({ topic: "t", messages })
      assert.deepEqual([plain?.logStartOffset, plain?.logAppendTime], ["1", "-1"])
      const transaction = await producer.transaction()
      const [stamped] = await transaction.send({ topic: "stamped", messages })
      await transaction.commit()
      assert.equal(stamped?.logStartOffset, "0")
      assert.ok(Math.abs(Number(stamped?.logAppendTime) - t.clients.env.clock.wallMs()) < 10_000)
      await Promise.all([producer.disconnect(), admin.disconnect()])
    },
    { settings: { "transaction.state.log.num.partitions": "1" } },
  ))

test("uncommittedOffsets leaves out what a transaction has committed for the group, but not what it has aborted", () =>
  inWorld(
    async ({ t, kafka }) => {
      await t.createTopic()
      await produce(kafka, ["a"])
      const [producer, consumer] = [kafka.producer({ transactionalId: "p" }), kafka.consumer({ groupId: "g" })]
      const left: number[] = []
      await producer.connect()
      await consumer.subscribe({ topic: "t", fromBeginning: true })
      await consumer.run({
        autoCommit: false,
        async eachBatch({ resolveOffset, uncommittedOffsets }) {
          for (const [consumerGroupId, end] of [
            ["g", "abort"],
            ["other", "commit"],
            ["g", "commit"],
          ] as const) {
            const transaction = await producer.transaction()
            const topics = [{ topic: "t", partitions: [{ partition: 0, offset: "1" }] }]
            await transaction.sendOffsets({ consumerGroupId, topics })
            await transaction[end]()
            resolveOffset("0")
            left.push(uncommittedOffsets().topics.length)
          }
        },
      })
      await until(t, () => left.length === 3)
      await Promise.all([producer.disconnect(), consumer.disconnect()])
      assert.deepEqual(left, [1, 1, 0])
    },
    { settings: { "transaction.state.log.num.partitions": "1" } },
  ))

test("the description of a group has the subscription of each member", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    const consumer = kafka.consumer({ groupId: "g" })
    await consumer.subscribe({ topic: "t" })
    await consumer.run({ eachMessage: async () => {} })
    const { memberMetadata, memberAssignment } = (await consumer.describeGroup()).members[0]!
    await consumer.disconnect()
    assert.deepEqual(AssignerProtocol.MemberMetadata.decode(memberMetadata)?.topics, ["t"])
    assert.deepEqual(AssignerProtocol.MemberAssignment.decode(memberAssignment)?.assignment, { t: [0] })
  }))

test("listPartitionReassignments has the field names of kafkajs's types and those of its results", async () => {
  const ongoing = [{ topic: "t", partition: 3, replicas: [1, 2], adding: [2], removing: [1] }]
  const connection = { reportTo() {}, admin: { listPartitionReassignments: async () => ongoing } }
  const admin = new Admin({ connection } as never)
  const partitions = [{ partitionIndex: 3, partition: 3, replicas: [1, 2], addingReplicas: [2], removingReplicas: [1] }]
  assert.deepEqual(await admin.listPartitionReassignments(), { topics: [{ topic: "t", name: "t", partitions }] })
})

test("describeConfigs reads the loggers of a broker", async () => {
  const configs = [{ name: "root", value: "INFO", source: "dynamic-broker-logger", synonyms: [] }]
  const describeConfigs = async ([{ type }]: [{ type: string }]) => [{ name: type, configs }]
  const admin = new Admin({ connection: { reportTo() {}, admin: { describeConfigs } } } as never)
  const { resources } = await admin.describeConfigs({
    resources: [{ type: ConfigResourceTypes.BROKER_LOGGER, name: "1" }],
  })
  assert.equal(resources[0]?.resourceName, "broker-logger")
  assert.equal(resources[0]?.configEntries[0]?.configSource, ConfigSource.DYNAMIC_BROKER_LOGGER_CONFIG)
})
