import assert from "node:assert/strict"
import { test } from "node:test"
import { inWorld, produce, until } from "./fixtures/stage.js"
import { AssignerProtocol, ConfigResourceTypes, logLevel, type PartitionAssigner, PartitionAssigners } from "./index.js"

const notImplemented = { name: "KafkaJSNotImplemented" }

test("the admin changes settings, finds the offsets of a time and resets a group", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    await produce(kafka, ["early"])
    await t.passTime(1_000)
    const timeMs = t.clients.env.clock.wallMs()
    await produce(kafka, ["late"])
    const admin = kafka.admin()
    await admin.connect()
    assert.deepEqual(await admin.fetchTopicOffsetsByTimestamp("t", timeMs - 1), [{ partition: 0, offset: "1" }])
    assert.deepEqual(await admin.fetchTopicOffsetsByTimestamp("t", timeMs + 60_000), [{ partition: 0, offset: "2" }])
    for (const earliest of [false, true]) {
      await admin.resetOffsets({ groupId: "g", topic: "t", earliest })
      const [found] = await admin.fetchOffsets({ groupId: "g", resolveOffsets: true })
      assert.equal(found?.partitions[0]?.offset, earliest ? "0" : "2")
    }
    const topic = { type: ConfigResourceTypes.TOPIC, name: "t" }
    await admin.alterConfigs({ resources: [{ ...topic, configEntries: [{ name: "retention.ms", value: "99000" }] }] })
    const { resources } = await admin.describeConfigs({ resources: [{ ...topic, configNames: ["retention.ms"] }] })
    assert.equal(resources[0]?.configEntries[0]?.configValue, "99000")
    await admin.disconnect()
  }))

test("a batch tells its offsets and its state, and the program commits what it chooses", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    await produce(kafka, ["a", "b", "c"])
    const [consumer, admin] = [kafka.consumer({ groupId: "g" }), kafka.admin()]
    await Promise.all([consumer.connect(), admin.connect()])
    const committed = async (): Promise<string | undefined> =>
      (await admin.fetchOffsets({ groupId: "g" }))[0]?.partitions[0]?.offset
    const seen: unknown[] = []
    await consumer.subscribe({ topic: "t", fromBeginning: true })
    await consumer.run({
      autoCommit: false,
      async eachBatch(payload) {
        payload.resolveOffset("0")
        await payload.commitOffsetsIfNecessary(payload.uncommittedOffsets())
        seen.push(payload.batch.firstOffset(), payload.batch.offsetLagLow(), payload.isRunning(), payload.isStale())
        consumer.seek({ topic: "t", partition: 0, offset: "3" })
        seen.push(payload.isStale())
      },
    })
    await until(t, () => seen.length > 0)
    assert.deepEqual(seen, ["0", "2", true, false, true])
    assert.equal(await committed(), "1")
    await consumer.commitOffsets([{ topic: "t", partition: 0, offset: "2" }])
    assert.equal(await committed(), "2")
    await Promise.all([consumer.disconnect(), admin.disconnect()])
  }))

test("the cluster of an assigner has the metadata of its topics, and refuses to return brokers", () =>
  inWorld(async ({ t, kafka }) => {
    const given: Parameters<PartitionAssigner>[0][] = []
    const assigner: PartitionAssigner = (parts) => {
      given.push(parts)
      return PartitionAssigners.roundRobin(parts)
    }
    const consumer = kafka.consumer({ groupId: "g", partitionAssigners: [assigner] })
    const { cluster } = given[0]!
    const { metadata } = assigner(given[0]!).protocol({ topics: ["a"] })
    assert.deepEqual(AssignerProtocol.MemberMetadata.decode(metadata)?.topics, ["a"])
    assert.equal(cluster.isConnected(), false)
    await consumer.connect()
    assert.equal(cluster.isConnected(), true)
    await cluster.addMultipleTargetTopics(["a", "b"])
    await t.createTopic("a", 2)
    await cluster.refreshMetadata()
    assert.equal(cluster.findTopicPartitionMetadata("a").length, 2)
    await t.createTopic("b", 3)
    await cluster.refreshMetadataIfNecessary()
    assert.equal(cluster.findTopicPartitionMetadata("b").length, 3)
    assert.deepEqual(
      [true, false].map((fromBeginning) => cluster.defaultOffset({ fromBeginning })),
      [-2, -1],
    )
    assert.throws(() => cluster.findBroker({ nodeId: "1" }), notImplemented)
    assert.throws(() => cluster.findControllerBroker(), notImplemented)
    assert.throws(() => cluster.findGroupCoordinator({ groupId: "g" }), notImplemented)
    assert.throws(() => cluster.findGroupCoordinatorMetadata({ groupId: "g" }), notImplemented)
    assert.throws(() => cluster.removeBroker({ host: t.node.address, port: 9092 }), notImplemented)
    await consumer.disconnect()
  }))

test("loggers share a level, unless a namespace has its own", () =>
  inWorld(async ({ kafka, logged }) => {
    kafka.logger().info("below the level")
    kafka.producer().logger().warn("a")
    kafka.logger().setLogLevel(logLevel.INFO)
    kafka.admin().logger().info("b")
    const own = kafka.consumer({ groupId: "g" }).logger().namespace("Own", logLevel.ERROR)
    own.warn("below its own level")
    own.error("c")
    const lines = logged.map(({ namespace, label, log }) => `${namespace} ${label} ${log.message}`)
    assert.deepEqual(lines, ["Producer WARN a", "Admin INFO b", "Own ERROR c"])
  }))

test("a producer tells whether it is idempotent", () =>
  inWorld(async ({ kafka }) => {
    for (const idempotent of [true, false]) assert.equal(kafka.producer({ idempotent }).isIdempotent(), idempotent)
  }))
