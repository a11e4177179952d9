import assert from "node:assert/strict"
import { test } from "node:test"
import { isLong } from "../../../verify/harness/series.js"
import { inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { AssignerProtocol } from "./assigner-protocol.js"
import { CompressionTypes, ConfigResourceTypes, logLevel } from "./constants.js"
import type { Consumer } from "./consumer.js"
import type { ConsumerRunConfig } from "./consumer-types.js"
import { KafkaJSConnectionError, KafkaJSNumberOfRetriesExceeded } from "./errors.js"
import { inWorld, produce, type Stage, until } from "./fixtures/stage.js"
import { KafkaCore } from "./kafka.js"
import type { LogEntry } from "./logger.js"
import { Partitioners } from "./partitioners.js"
import type { RetryOptions } from "./retry.js"

const begin = async (kafka: KafkaCore, run: ConsumerRunConfig, groupId = "g"): Promise<Consumer> => {
  const consumer = kafka.consumer({ groupId })
  await consumer.connect()
  await consumer.subscribe({ topics: ["t"], fromBeginning: true })
  await consumer.run(run)
  return consumer
}

test("messages have the types of kafkajs: offsets and timestamps are strings, headers are buffers, keys may be null", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    const producer = kafka.producer()
    await producer.connect()
    const answers = await producer.send({
      ...{ topic: "t", compression: CompressionTypes.GZIP },
      messages: [
        { key: "k", value: "v", headers: { one: "1", two: ["2", Buffer.from("3")] }, timestamp: "1767225600001" },
        { value: null },
      ],
    })
    assert.deepEqual(answers, [
      { topicName: "t", partition: 0, errorCode: 0, baseOffset: "0", logAppendTime: "-1", logStartOffset: "0" },
    ])
    await producer.disconnect()
    const seen: unknown[] = []
    const consumer = await begin(kafka, {
      eachMessage: async ({ topic, partition, message }) => {
        const { key, value, offset, timestamp, headers } = message
        seen.push([topic, partition, offset, key?.toString(), value?.toString(), timestamp, headers])
      },
    })
    await until(t, () => seen.length === 2)
    assert.deepEqual(seen[0], [
      ...["t", 0, "0", "k", "v", "1767225600001"],
      { one: Buffer.from("1"), two: [Buffer.from("2"), Buffer.from("3")] },
    ])
    assert.deepEqual((seen[1] as unknown[]).slice(2, 5), ["1", undefined, undefined])
    await consumer.disconnect()
  }))

test("processed messages are committed, and the next consumer of the group continues after them", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    await produce(kafka, ["a", "b", "c"])
    const first: string[] = []
    const consumer = await begin(kafka, { eachMessage: async ({ message }) => void first.push(String(message.value)) })
    await until(t, () => first.length === 3)
    await consumer.disconnect()
    await produce(kafka, ["d"])
    const second: string[] = []
    const next = await begin(kafka, { eachMessage: async ({ message }) => void second.push(String(message.value)) })
    await until(t, () => second.length === 1)
    assert.deepEqual(second, ["d"])
    await next.disconnect()
  }))

/**
 * Runs a consumer whose function throws for the message "bad" a number of times. Returns the messages, events and log
 * lines.
 */
async function failing({ t, kafka }: Stage, times: number, failure: Error, retry: RetryOptions) {
  await t.createTopic()
  await produce(kafka, ["good", "bad", "after"])
  const events: string[] = []
  const consumer = kafka.consumer({ groupId: "g", retry })
  await consumer.connect()
  consumer.on("consumer.crash", ({ payload: { error, restart } }) => {
    events.push(`${error.name}: ${error.message}, ${restart ? "goes on" : "ends"}`)
  })
  await consumer.subscribe({ topic: "t", fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ message }) => {
      events.push(String(message.value))
      if (events.at(-1) === "bad" && times-- > 0) throw failure
    },
  })
  return { consumer, events }
}

test("a consumer that is disconnected twice at the same time, as by two signals, commits its processed messages first", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    await produce(kafka, ["a", "b"])
    const seen: string[] = []
    const consumer = await begin(kafka, {
      autoCommitInterval: 600_000,
      eachMessage: async ({ message }) => void seen.push(String(message.value)),
    })
    const committers: string[] = []
    consumer.on("consumer.commit_offsets", ({ payload }) => committers.push(payload.memberId))
    await until(t, () => seen.length === 2)
    await Promise.all([consumer.disconnect(), consumer.disconnect()])
    assert.equal(committers.length, 1)
    assert.notEqual(committers[0], "")
    const admin = kafka.admin()
    await admin.connect()
    assert.equal((await admin.fetchOffsets({ groupId: "g" }))[0]?.partitions[0]?.offset, "2")
    await admin.disconnect()
  }))

test("a message whose handler throws is retried, and no crash event is emitted while retries are left", () =>
  inWorld(async (stage) => {
    const { consumer, events } = await failing(stage, 2, new Error("not today"), { retries: 2 })
    await until(stage.t, () => events.includes("after"))
    assert.deepEqual(events, ["good", "bad", "bad", "bad", "after"])
    assert.match(stage.logged[0]?.log.message ?? "", /not today/)
    await consumer.disconnect()
  }))

for (const lost of ["3", "9"])
  test(`messages that the log loses while they are processed, up to lost${lost}, do not hide the messages that replace them`, () =>
    inWorld(
      async ({ t, kafka }) => {
        await t.createTopic("t", 1, { "ottla.flush.policy": "memory" })
        const named = (name: string, count: number) => Array.from({ length: count }, (_, index) => `${name}${index}`)
        await produce(kafka, named("kept", 10))
        const seen: string[] = []
        let failures = 0
        const consumer = await begin(kafka, {
          eachMessage: async ({ message }) => {
            const value = String(message.value)
            if (value === "lost1" && failures === 0) {
              await t.crash("power")
              await produce(kafka, named("new", 20))
              await t.passTime(5_000)
            }
            if ((value === `lost${lost}` || value === "new0") && failures++ < 2) throw new Error("not now")
            seen.push(value)
          },
        })
        await until(t, () => seen.length === 10)
        await t.passTime(5_000)
        await produce(kafka, named("lost", 10))
        await until(t, () => seen.includes("new19"))
        assert.deepEqual(
          seen.filter((value) => value.startsWith("new")),
          named("new", 20),
        )
        await consumer.disconnect()
      },
      { disk: { syncLatencyNs: { least: 300_000_000, spread: 1 }, writeBackChance: 0 } },
    ))

if (isLong)
  test("a message may be processed for any time while the program calls heartbeat", () =>
    inWorld(async ({ t, kafka }) => {
      await t.createTopic()
      await produce(kafka, ["long", ...Array.from({ length: 400 }, (_, index) => `${index}`)])
      const seen: string[] = []
      const consumer = await begin(kafka, {
        eachMessage: async ({ message, heartbeat }) => {
          seen.push(String(message.value))
          for (let minutes = 0; message.offset === "0" && minutes < 20; minutes++) {
            await t.passTime(60_000)
            await heartbeat()
          }
          // 400 of them take longer than the limit for a program without progress.
          await t.passTime(1000)
        },
      })
      for (let waited = 0; seen.length < 401 && waited < 3000; waited++) await t.passTime(1000)
      await t.passTime(2000)
      assert.equal(new Set(seen).size, 401)
      assert.equal(seen.length, 401)
      await consumer.disconnect()
      const admin = kafka.admin()
      await admin.connect()
      assert.equal((await admin.fetchOffsets({ groupId: "g" }))[0]?.partitions[0]?.offset, "401")
      await admin.disconnect()
    }))

test("members that join while messages are processed take over partitions, and no consumer crashes", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic("t", 2)
    for (const partition of [0, 1])
      await produce(
        kafka,
        ["a", "b", "c"].map((value) => `${value}${partition}`),
        partition,
      )
    const seen = new Set<string>()
    const crashes: string[] = []
    const run = async () => {
      const consumer = kafka.consumer({
        groupId: "g",
        sessionTimeout: 6000,
        rebalanceTimeout: 8000,
        heartbeatInterval: 1000,
      })
      consumer.on("consumer.crash", ({ payload }) => crashes.push(payload.error.message))
      await consumer.connect()
      await consumer.subscribe({ topics: ["t"], fromBeginning: true })
      const eachMessage: ConsumerRunConfig["eachMessage"] = async ({ message, heartbeat }) => {
        for (let seconds = 0; seconds < 20; seconds++) {
          await t.passTime(1000)
          await heartbeat()
        }
        seen.add(String(message.value))
      }
      await consumer.run({ eachMessage })
      return consumer
    }
    const first = await run()
    await t.passTime(3000)
    const second = await run()
    for (let waited = 0; seen.size < 6 && waited < 600; waited++) await t.passTime(1000)
    assert.deepEqual([...seen].sort(), ["a0", "a1", "b0", "b1", "c0", "c1"])
    await Promise.all([first.disconnect(), second.disconnect()])
    assert.deepEqual(crashes, [])
  }))

test("a TypeError in the program is not retried, and the consumer does not restart", () =>
  inWorld(async (stage) => {
    for (const error of [new SyntaxError("no JSON"), Object.assign(new Error("never"), { retriable: false })]) {
      const { consumer, events } = await failing(stage, 9, error, {})
      await until(stage.t, () => events.length === 3)
      await stage.t.passTime(10_000)
      assert.deepEqual(events, ["good", "bad", `KafkaJSNonRetriableError: ${error.message}, ends`])
      await consumer.disconnect()
      await stage.t.deleteTopic("t")
    }
  }))

test("a handler that fails in all attempts is a crash, after which the consumer restarts unless restartOnFailure returns false", () =>
  inWorld(async (stage) => {
    const crash = "KafkaJSNumberOfRetriesExceeded: not today"
    const { consumer, events } = await failing(stage, 3, new Error("not today"), { retries: 1 })
    await until(stage.t, () => events.includes("after"))
    assert.deepEqual(events, ["good", "bad", "bad", `${crash}, goes on`, "bad", "bad", "after"])
    await consumer.disconnect()
  }))

test("a consumer that does not restart commits its resolved offsets and leaves its group before it emits consumer.crash", () =>
  inWorld(async (stage) => {
    const restartOnFailure = async () => false
    const { events } = await failing(stage, 9, new Error("not today"), { retries: 0, restartOnFailure })
    await until(stage.t, () => events.length === 3)
    assert.deepEqual(events, ["good", "bad", "KafkaJSNumberOfRetriesExceeded: not today, ends"])
    const admin = stage.kafka.admin()
    await admin.connect()
    assert.equal((await admin.describeGroups(["g"])).groups[0]?.state, "Empty")
    assert.equal((await admin.fetchOffsets({ groupId: "g" }))[0]?.partitions[0]?.offset, "1")
    await admin.disconnect()
  }))

test("run resolves when the consumer has joined its group, also without partitions, and the assignment can be decoded", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    const joined: string[] = []
    const join = async () => {
      const consumer = kafka.consumer({ groupId: "g" })
      await consumer.connect()
      consumer.on("consumer.group_join", ({ payload: { isLeader, memberAssignment } }) => {
        joined.push(`${isLeader ? "leader" : "other"} ${memberAssignment.t ?? "nothing"}`)
      })
      await consumer.subscribe({ topic: "t" })
      await consumer.run({ eachMessage: async () => {} })
      return consumer
    }
    const consumers = [await join(), await join()]
    await until(t, () => joined.length === 3)
    assert.equal(joined[0], "leader 0")
    assert.deepEqual(
      joined
        .slice(1)
        .map((each) => each.split(" ")[1])
        .sort(),
      ["0", "nothing"],
    )
    const { members } = await consumers[0]!.describeGroup()
    const assigned = members.map(({ memberAssignment }) => AssignerProtocol.MemberAssignment.decode(memberAssignment))
    assert.deepEqual(
      assigned.flatMap((each) => each?.assignment.t ?? []),
      [0],
    )
    for (const consumer of consumers) await consumer.disconnect()
  }))

test("subscriptions and assignments of group members are decoded as they were encoded", () => {
  const userData = Buffer.from("mine")
  const { MemberAssignment, MemberMetadata } = AssignerProtocol
  const assigned = { version: 1, assignment: { t: [0, 2] }, userData }
  assert.deepEqual(MemberAssignment.decode(MemberAssignment.encode(assigned)), assigned)
  const subscribed = { version: 1, topics: ["t"], userData }
  assert.deepEqual(MemberMetadata.decode(MemberMetadata.encode(subscribed)), subscribed)
  assert.equal(MemberAssignment.decode(Buffer.alloc(0)), null)
})

test("only messages that eachBatch has resolved are committed", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    await produce(kafka, ["a", "b", "c", "d"])
    const batches: string[][] = []
    const consumer = await begin(kafka, {
      eachBatchAutoResolve: false,
      eachBatch: async ({
        batch,
        resolveOffset,
        heartbeat,
        commitOffsetsIfNecessary,
        uncommittedOffsets,
        isRunning,
      }) => {
        batches.push(batch.messages.map(({ value }) => String(value)))
        assert.equal(batch.lastOffset(), "3")
        assert.equal(batch.offsetLag(), "0")
        if (batches.length === 1) for (const { offset } of batch.messages.slice(0, 2)) resolveOffset(offset)
        await heartbeat()
        await commitOffsetsIfNecessary(uncommittedOffsets())
        assert.ok(isRunning())
      },
    })
    await until(t, () => batches.length >= 2)
    assert.deepEqual(batches.slice(0, 2), [
      ["a", "b", "c", "d"],
      ["c", "d"],
    ])
    await consumer.disconnect()
    const admin = kafka.admin()
    await admin.connect()
    assert.deepEqual(await admin.fetchOffsets({ groupId: "g", topics: ["t"] }), [
      { topic: "t", partitions: [{ partition: 0, offset: "2", metadata: null }] },
    ])
    await admin.disconnect()
  }))

test("up to partitionsConsumedConcurrently partitions are processed at the same time, each of them in order", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic("t", 3)
    for (const partition of [0, 1, 2])
      await produce(
        kafka,
        ["a", "b", "c"].map((value) => `${partition}${value}`),
        partition,
      )
    let active = 0
    let most = 0
    const seen: string[] = []
    const consumer = await begin(kafka, {
      partitionsConsumedConcurrently: 2,
      eachMessage: async ({ message }) => {
        most = Math.max(most, ++active)
        await t.passTime(20)
        seen.push(String(message.value))
        active--
      },
    })
    await until(t, () => seen.length === 9)
    assert.equal(most, 2)
    for (const partition of ["0", "1", "2"])
      assert.deepEqual(
        seen.filter((value) => value.startsWith(partition)),
        ["a", "b", "c"].map((value) => partition + value),
      )
    await consumer.disconnect()
  }))

test("a paused topic returns no messages until resume, and seek changes the position", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    await produce(kafka, ["a", "b", "c"])
    const seen: string[] = []
    const consumer = await begin(kafka, {
      eachMessage: async ({ message, pause }) => {
        seen.push(String(message.value))
        if (seen.length === 1) pause()
      },
    })
    await until(t, () => seen.length === 1)
    await t.passTime(2000)
    assert.deepEqual(seen, ["a"])
    assert.deepEqual(consumer.paused(), [{ topic: "t", partitions: [0] }])
    consumer.resume([{ topic: "t" }])
    await until(t, () => seen.length === 3)
    consumer.seek({ topic: "t", partition: 0, offset: "1" })
    await until(t, () => seen.length === 5)
    assert.deepEqual(seen, ["a", "b", "c", "b", "c"])
    await consumer.disconnect()
  }))

test("a custom partitioner receives the partitions and chooses one", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic("t", 3)
    const counts: number[] = []
    const producer = kafka.producer({
      createPartitioner:
        () =>
        ({ partitionMetadata, message }) => {
          counts.push(partitionMetadata.length)
          return Number(message.key)
        },
    })
    await producer.connect()
    await producer.send({ topic: "t", messages: [{ key: "2", value: "v" }] })
    await producer.disconnect()
    assert.deepEqual(counts, [3])
    assert.deepEqual(await t.readAll("t", 2), ["v"])
  }))

test("the default partitioner is the hash of Kafka's Java client", () => {
  const partitionMetadata = Array.from({ length: 7 }, (_, partitionId) => ({
    ...{ partitionErrorCode: 0, partitionId, leader: 1, replicas: [1], isr: [1] },
  }))
  const choose = Partitioners.DefaultPartitioner()
  const of = (message: { key?: string; value: string }) => choose({ topic: "t", partitionMetadata, message })
  assert.equal(of({ key: "21", value: "" }), (-973932308 & 0x7fffffff) % 7)
  assert.deepEqual([of({ value: "" }), of({ value: "" })], [0, 1])
})

test("the admin client returns the same results as that of kafkajs", () =>
  inWorld(async ({ kafka }) => {
    const admin = kafka.admin()
    await admin.connect()
    assert.equal(
      await admin.createTopics({
        topics: [{ topic: "t", numPartitions: 2, configEntries: [{ name: "retention.ms", value: "1000" }] }],
      }),
      true,
    )
    assert.equal(await admin.createTopics({ topics: [{ topic: "t" }] }), false)
    assert.deepEqual(await admin.listTopics(), ["t"])
    await admin.createPartitions({ topicPartitions: [{ topic: "t", count: 3 }] })
    assert.equal((await admin.fetchTopicMetadata({ topics: ["t"] })).topics[0]?.partitions.length, 3)
    await produce(kafka, ["a", "b"], 1)
    assert.deepEqual((await admin.fetchTopicOffsets("t"))[1], { partition: 1, offset: "2", high: "2", low: "0" })
    await admin.setOffsets({ groupId: "g", topic: "t", partitions: [{ partition: 1, offset: "1" }] })
    await admin.deleteTopicRecords({ topic: "t", partitions: [{ partition: 1, offset: "1" }] })
    assert.equal((await admin.fetchTopicOffsets("t"))[1]?.low, "1")
    const resource = { type: ConfigResourceTypes.TOPIC, name: "t" }
    const { resources } = await admin.describeConfigs({ resources: [{ ...resource, configNames: ["retention.ms"] }] })
    assert.deepEqual(
      resources[0]?.configEntries.map(({ configName, configValue }) => [configName, configValue]),
      [["retention.ms", "1000"]],
    )
    assert.deepEqual((await admin.listGroups()).groups, [{ groupId: "g", protocolType: "" }])
    await admin.deleteGroups(["g"])
    assert.equal((await admin.describeCluster()).brokers.length, 1)
    await admin.deleteTopics({ topics: ["t"] })
    await assert.rejects(admin.fetchTopicMetadata({ topics: ["t"] }), {
      name: "KafkaJSProtocolError",
      type: "UNKNOWN_TOPIC_OR_PARTITION",
      code: 3,
    })
    await admin.disconnect()
  }))

test("unsupported options are refused with their names, and a producer that is not connected reports it", () =>
  inWorld(async ({ t, kafka }) => {
    const brokers = [`${t.node.address}:9092`]
    assert.throws(() => new KafkaCore(t.clients.env, { brokers, socketFactory() {} }, () => {}), /socketFactory/)
    await assert.rejects(kafka.producer().send({ topic: "t", messages: [] }), /The producer is disconnected/)
    const away = new KafkaCore(t.clients.env, { brokers: [`${t.node.address}:1`], requestTimeout: 500 }, () => {})
    await assert.rejects(away.producer().connect(), /:1: nothing listens there/)
  }))

test("errors have the classes of kafkajs", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    await t.createTopic("large", 1, { "max.message.bytes": "4000000" })
    const away = new KafkaCore(t.clients.env, { brokers: [`${t.node.address}:1`], requestTimeout: 500 }, () => {})
    const exceeded = { name: "KafkaJSNumberOfRetriesExceeded", retriable: false }
    for (const each of [away.producer(), away.admin(), away.consumer({ groupId: "g" })])
      await assert.rejects(each.connect(), (error: Error) => {
        assert.ok(error instanceof KafkaJSNumberOfRetriesExceeded && error.cause instanceof KafkaJSConnectionError)
        return true
      })
    const producer = kafka.producer()
    await producer.connect()
    const messages = [{ value: Buffer.alloc(2 << 20) }]
    await assert.rejects(producer.send({ topic: "t", messages }), {
      ...{ name: "KafkaJSProtocolError", type: "MESSAGE_TOO_LARGE", code: 10 },
    })
    assert.equal((await producer.send({ topic: "large", messages })).length, 1)
    t.node.crash("kill")
    await assert.rejects(producer.send({ topic: "t", messages: [{ value: "v" }], timeout: 1_000 }), exceeded)
    await producer.disconnect()
  }))

test("brokers may be a function, which is called for each attempt to connect", () =>
  inWorld(async ({ t }) => {
    let asked = 0
    const brokers = async () => [`${t.node.address}:${asked++ === 0 ? 1 : 9092}`]
    const admin = new KafkaCore(t.clients.env, { brokers }, () => {}).admin()
    await admin.connect()
    assert.equal(asked, 2)
    assert.deepEqual(await admin.listTopics(), [])
    await admin.disconnect()
  }))

test("connect retries as often as the option `retry` says, and by default for nine seconds", () =>
  inWorld(async ({ t }) => {
    for (const [retry, expected] of [
      [undefined, 6],
      [{ retries: 1 }, 2],
      [{ retries: 0 }, 1],
    ] as const) {
      let tries = 0
      const brokers = () => {
        tries++
        return [`${t.node.address}:1`]
      }
      const kafka = new KafkaCore(t.clients.env, { brokers, ...(retry && { retry }) }, () => {})
      const beganMs = t.clients.env.clock.monotonicMs()
      await assert.rejects(kafka.producer().connect(), KafkaJSNumberOfRetriesExceeded)
      assert.equal(tries, expected)
      if (retry === undefined) assert.ok(t.clients.env.clock.monotonicMs() - beganMs >= 9_000)
    }
  }))

test("disconnect ends an attempt to connect immediately, and the program may connect again later", () =>
  inWorld(async ({ t }) => {
    let port = 1
    const kafka = new KafkaCore(t.clients.env, { brokers: () => [`${t.node.address}:${port}`] }, () => {})
    const producer = kafka.producer()
    const connecting = [producer.connect(), producer.connect()]
    const refused = Promise.all(connecting.map((each) => assert.rejects(each, /The producer is disconnected/)))
    await t.passTime(1_000)
    const beganMs = t.clients.env.clock.monotonicMs()
    await producer.disconnect()
    await refused
    assert.ok(t.clients.env.clock.monotonicMs() - beganMs < 100)
    port = 9092
    await producer.connect()
    await producer.disconnect()
  }))

test("one call of send accepts 150,000 messages, also the first call of a producer", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic()
    await produce(
      kafka,
      Array.from({ length: 150_000 }, (_, number) => `${number}`),
    )
    assert.equal((await t.offsetAt(-1)).offset, 150_000)
  }))

for (const [level, expected] of [
  [logLevel.WARN, ["WARN Client"]],
  [logLevel.NOTHING, []],
] as const)
  test(`warnings about unreachable brokers go to the logger of kafkajs at level ${logLevel[level]}`, () =>
    inBrokerWorld(async (t) => {
      const logged: LogEntry[] = []
      const config = { brokers: [`${t.node.address}:9092`], logLevel: level }
      const producer = new KafkaCore(t.clients.env, config, (entry) => logged.push(entry)).producer()
      await producer.connect()
      t.node.crash("kill")
      const sent = producer.send({ topic: "t", messages: [{ value: "v" }] })
      sent.catch(() => {})
      await t.passTime(3_000)
      assert.deepEqual(
        logged.map(({ label, namespace }) => `${label} ${namespace}`),
        expected,
      )
      await producer.disconnect()
    }))

test("the next message of a partition does not wait for a fetch of the other partitions", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic("t", 2)
    const producer = kafka.producer()
    await producer.connect()
    let count = 0
    const eachMessage = async (): Promise<void> => {
      await t.passTime(10)
      count++
    }
    const consumer = await begin(kafka, { eachMessage })
    await t.passTime(1_000)
    const beganMs = t.world.nowMs
    for (let sent = 1; sent <= 5; sent++) {
      await producer.send({ topic: "t", messages: [{ partition: 0, value: "v" }] })
      await until(t, () => count === sent)
    }
    assert.ok(t.world.nowMs - beganMs < 500, `took ${t.world.nowMs - beganMs} ms`)
    await Promise.all([consumer.disconnect(), producer.disconnect()])
  }))

test("partitions take turns, also if one of them gets new messages during each batch", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic("t", 2)
    const producer = kafka.producer()
    await producer.connect()
    const send = (partition: number) => producer.send({ topic: "t", messages: [{ partition, value: "v" }] })
    const seen: number[] = []
    const eachMessage = async ({ partition }: { partition: number }): Promise<void> => {
      seen.push(partition)
      if (seen.length === 1) await send(1)
      if (seen.length < 10) await send(0)
      await t.passTime(1_000)
    }
    const consumer = await begin(kafka, { eachMessage })
    await send(0)
    await until(t, () => seen.length >= 10)
    assert.deepEqual(seen.slice(0, 3), [0, 1, 0])
    await Promise.all([consumer.disconnect(), producer.disconnect()])
  }))

test("with concurrency, the next message of a partition does not wait for a fetch of the other partitions", () =>
  inWorld(async ({ t, kafka }) => {
    await t.createTopic("t", 2)
    const producer = kafka.producer()
    await producer.connect()
    let count = 0
    const eachMessage = async (): Promise<void> => {
      await t.passTime(10)
      count++
    }
    const consumer = await begin(kafka, { eachMessage, partitionsConsumedConcurrently: 2 })
    await t.passTime(1_000)
    const beganMs = t.world.nowMs
    for (let sent = 1; sent <= 5; sent++) {
      await producer.send({ topic: "t", messages: [{ partition: 0, value: "v" }] })
      await until(t, () => count === sent)
    }
    assert.ok(t.world.nowMs - beganMs < 500, `took ${t.world.nowMs - beganMs} ms`)
    await Promise.all([consumer.disconnect(), producer.disconnect()])
  }))
