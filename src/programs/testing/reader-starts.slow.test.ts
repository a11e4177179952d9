import assert from "node:assert/strict"
import { test } from "node:test"
import { ClientCore } from "../../client/core.js"
import { logLevel } from "../../client/kafkajs/constants.js"
import { KafkaCore } from "../../client/kafkajs/kafka.js"
import { inScene, type Scene } from "./fixtures/reader-scene.js"
import { readers } from "./fixtures/readers.js"

const kafkaOf = (s: Scene) =>
  new KafkaCore(s.t.clients.env, { brokers: [s.bootstrap], logLevel: logLevel.NOTHING }, () => {})

async function runAtEnd(s: Scene, during = async () => {}) {
  const { node } = await s.start("a", undefined, true)
  await s.wait(2_000)
  await during()
  await s.wait(6_000)
  node.crash("kill")
}

async function growAndSend(s: Scene) {
  await s.client.admin().createPartitions([{ name: "bulk", count: 3 }])
  s.client.cluster.refresh()
  await s.wait(1_000)
  return s.send("bulk", 2)
}

for (const name of ["eachMessage", "process"])
  test(`${name}: the mark of a start at the end does not overrule a later start at the beginning`, () =>
    inScene(readers[name]!, async (s) => {
      await s.create(2, 3)
      await runAtEnd(s)
      await s.start("b")
      await s.until("the old records arrive", () => s.finished.length === 6, 70_000)
    }))

for (const [name, sends] of [
  ["run by partition", false],
  ["process", true],
] as const)
  test(`${name}: the start of a group that has ${sends ? "read a record" : "automatic commits"} is final`, () =>
    inScene(readers[name]!, async (s) => {
      await s.create(2, 3)
      await runAtEnd(s, async () => void (sends && (await s.send("bulk", 0))))
      await s.start("b")
      const key = await s.send("bulk", 1)
      await s.until("the new record arrives", () => s.has(key), 70_000)
      assert.equal(Math.min(...s.finished.map(Number)), 6)
    }))

test("a partition without a commit that is as old as the group starts at its end", () =>
  inScene(readers["run by partition"]!, async (s) => {
    await s.create(2, 3)
    await s.client.admin().alterGroupOffsets("g", [{ topic: "bulk", partition: 0, offset: 3n }])
    await runAtEnd(s)
    assert.deepEqual(s.finished, [])
  }))

for (const name of ["run by partition", "process", "eachMessage", "stream application"])
  test(`${name}: commits without a note get one, also if no record arrives`, () =>
    inScene(readers[name]!, async (s) => {
      await s.create(2, 3)
      const offsets = [0, 1].map((partition) => ({ topic: "bulk", partition, offset: 3n }))
      await s.client.admin().alterGroupOffsets("g", [...offsets, { topic: "quiet", partition: 0, offset: 0n }])
      await runAtEnd(s)
      const key = await growAndSend(s)
      await s.start("b", undefined, true)
      await s.until("the new record arrives", () => s.has(key), 70_000)
    }))

test("a new group does not take the partitions that its client has not seen yet for added ones", () =>
  inScene(readers.poll!, async (s) => {
    await s.create(2, 3)
    const other = new ClientCore(s.t.clients.env, { bootstrap: s.bootstrap, metadataMaxAge: 1_000 })
    await other.admin().createPartitions([{ name: "bulk", count: 3 }])
    await other.producer().send({ topic: "bulk", partition: 2, value: "old" })
    const consumer = s.client.consumer({ group: "g", topics: ["bulk"], from: "latest" })
    assert.deepEqual(await consumer.poll({ timeout: "5s" }), [])
    assert.equal(consumer.assignment.length, 3)
  }))

/** Starts a member that never commits. The result lets another one come and go. */
async function withoutCommits(s: Scene) {
  const client = new ClientCore(s.t.clients.env, { bootstrap: s.bootstrap, metadataMaxAge: 1_000 })
  const config = { group: "g", topics: ["bulk"], from: "latest", autoCommit: false } as const
  const consumer = client.consumer(config)
  void consumer.run(({ key }) => s.finished.push(String(key)))
  await s.wait(2_000)
  const rebalance = async () => {
    const other = s.client.consumer(config)
    await s.wait(5_000)
    await other.close()
    await s.wait(5_000)
  }
  return { consumer, rebalance }
}

test("a member that never commits reads an added partition from its start only once", () =>
  inScene(readers.poll!, async (s) => {
    await s.create(2, 3)
    const { rebalance } = await withoutCommits(s)
    const key = await growAndSend(s)
    await s.until("the new record arrives", () => s.has(key))
    await rebalance()
    assert.deepEqual(s.finished, [key])
  }))

test("a paused partition without a commit continues at its position when it returns", () =>
  inScene(readers.poll!, async (s) => {
    await s.create(2, 0)
    const { consumer, rebalance } = await withoutCommits(s)
    consumer.pause("bulk")
    for (const partition of [0, 1]) await s.send("bulk", partition, 5)
    await rebalance()
    consumer.resume("bulk")
    await s.until("all arrive", () => s.finished.length === s.sent, 5_000)
  }))

test("kafkajs: a batch that a rebalance cuts short does not report that its lag is 0", () =>
  inScene(readers.eachMessage!, async (s) => {
    await s.create(1, 100)
    const consumer = kafkaOf(s).consumer({ groupId: "g" })
    const counts: number[] = []
    consumer.on("consumer.end_batch_process", () => counts.push(s.finished.length))
    await consumer.subscribe({ topics: ["bulk", "quiet"], fromBeginning: true })
    await consumer.run({ eachMessage: ({ message }) => s.wait(100).then(() => void s.finished.push(`${message.key}`)) })
    await s.start("b")
    await s.until("all are finished", () => s.finished.length === 100)
    assert.deepEqual(
      counts.filter((count) => count < 100),
      [],
    )
  }))

test("commits of the program tell the next member which partitions are added, and it sees only its own metadata", () =>
  inScene(readers["run by partition"]!, async (s) => {
    await s.create(2, 3)
    const consumer = s.client.consumer({ group: "g", topics: ["bulk"], autoCommit: false, from: "latest" })
    await s.until("it has joined", () => consumer.assignment.length > 0)
    await consumer.commit([
      { topic: "bulk", partition: 0, offset: 3n },
      { topic: "bulk", partition: 1, offset: 3n, metadata: "mine" },
    ])
    for (const offsets of [await consumer.committed(), await s.client.admin().listGroupOffsets("g")])
      assert.deepEqual(
        offsets.map(({ metadata }) => metadata),
        ["", "mine"],
      )
    await consumer.close()
    const key = await growAndSend(s)
    await runAtEnd(s)
    assert.deepEqual(s.finished, [key])
  }))

test("offsets that a transaction of kafkajs commits tell the next member which partitions are added", () =>
  inScene(readers.eachMessage!, async (s) => {
    await s.create(2, 3)
    const kafka = kafkaOf(s)
    const [consumer, producer] = [kafka.consumer({ groupId: "g" }), kafka.producer({ transactionalId: "p" })]
    await Promise.all([consumer.subscribe({ topic: "bulk" }), producer.connect()])
    await consumer.run({ autoCommit: false })
    const transaction = await producer.transaction()
    const topics = [{ topic: "bulk", partitions: [{ partition: 0, offset: "3" }] }]
    await transaction.sendOffsets({ consumerGroupId: "g", topics })
    await transaction.commit()
    await consumer.disconnect()
    const key = await growAndSend(s)
    await runAtEnd(s)
    assert.deepEqual(s.finished, [key])
  }))

test("kafkajs: two events fetch_start without a batch between them mean that nothing is left", () =>
  inScene(readers.eachMessage!, async (s) => {
    await s.create(3, 100)
    const counts: number[] = []
    for (let run = 0; run < 2; run++) {
      const consumer = kafkaOf(s).consumer({ groupId: "g" })
      let [fetches, count] = [0, 0]
      consumer.on("consumer.end_batch_process", () => (fetches = 0))
      const isEmpty = new Promise<void>((resolve) =>
        consumer.on("consumer.fetch_start", () => ++fetches > 1 && resolve()),
      )
      await consumer.subscribe({ topic: "bulk", fromBeginning: true })
      await consumer.run({ eachMessage: () => s.wait(20).then(() => void count++) })
      await isEmpty
      await consumer.disconnect()
      counts.push(count)
    }
    assert.deepEqual(counts, [300, 0])
  }))
