import assert from "node:assert/strict"
import { test } from "node:test"
import { type BrokerWorld, inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { ClientCore } from "../core.js"
import { recreate, valuesOf } from "../fixtures/recreated-topic.js"
import type { RecordReader } from "./record-reader.js"

const old = { name: "old", counts: [5, 5] }
const readers = {
  "a reader of topics": { topics: ["t"] },
  "a reader of partitions": { partitions: [0, 1].map((partition) => ({ topic: "t", partition })) },
  "a classic member": { topics: ["t"], group: "g" },
  "a member of the consumer protocol": { topics: ["t"], group: "g", groupProtocol: "consumer" },
} as const

const inWorld = (story: (t: BrokerWorld, client: ClientCore, warnings: string[]) => Promise<void>): Promise<void> =>
  inBrokerWorld(
    async (t) => {
      const warnings: string[] = []
      const logger = { warn: (line: string) => void warnings.push(line) }
      await using client = new ClientCore(t.clients.env, {
        bootstrap: `${t.node.address}:9092`,
        logger,
        allowAutoTopicCreation: false,
      })
      await recreate(t, old)
      await story(t, client, warnings)
    },
    { settings: { "group.initial.rebalance.delay.ms": "0", "offsets.topic.num.partitions": "1" } },
  )

/** Reads until nothing more comes. */
async function rest(consumer: RecordReader): Promise<string[]> {
  const values: string[] = []
  for (;;) {
    const records = await consumer.poll({ timeout: "6s" })
    if (records.length === 0) return values.sort()
    values.push(...records.map(({ value }) => String(value)))
  }
}

for (const [reader, options] of Object.entries(readers))
  for (const [shape, counts] of Object.entries({ "fewer and shorter": [2], "more and longer": [7, 7, 7] }))
    test(`${reader} that began at the end reads a new topic with ${shape} partitions from its start, after a pause`, () =>
      inWorld(async (t, client, warnings) => {
        const consumer = client.consumer({ ...(options as { topics: readonly ["t"] }), from: "latest" })
        assert.deepEqual(await rest(consumer), [])
        consumer.pause("t")
        await rest(consumer)
        await recreate(t, { name: "new", counts })
        consumer.resume("t")
        const read = "partitions" in options ? counts.slice(0, 2) : counts
        assert.deepEqual(await rest(consumer), valuesOf({ name: "new", counts: read }))
        assert.equal(warnings.filter((line) => /topic t was created again/.test(line)).length, 1)
      }))

for (const [reader, options] of Object.entries(readers))
  test(`for ${reader}, the pause of a partition lasts, and records that were read ahead are dropped`, () =>
    inWorld(async (t, client) => {
      const consumer = client.consumer({ ...(options as { topics: readonly ["t"] }), from: "earliest" })
      const { partition } = (await consumer.poll({ max: 1 }))[0]!
      consumer.pause("t", partition)
      await rest(consumer)
      await recreate(t, { name: "new", counts: [1, 1] })
      assert.deepEqual(await rest(consumer), [`new ${1 - partition} 0`])
      consumer.resume("t", partition)
      assert.deepEqual(await rest(consumer), [`new ${partition} 0`])
    }))

test("a new reader starts where it is told, although its client remembers the deleted topic", () =>
  inWorld(async (t, client) => {
    await client.producer().send({ topic: "t", value: "old" })
    await recreate(t, { name: "new", counts: [3] })
    const consumer = client.consumer({ partitions: [{ topic: "t", partition: 0 }] })
    consumer.seek("t", 0, 2n)
    assert.deepEqual(await rest(consumer), ["new 0 2"])
  }))

test("a new reader begins at once, also while another reader of its client waits for a missing topic", () =>
  inWorld(async (t, client) => {
    await client.producer().send({ topic: "t", value: "old" })
    await rest(client.consumer({ topics: ["missing"] }))
    for (let round = 0; round < 5; round++) {
      const beganMs = t.world.nowMs
      await using consumer = client.consumer({ topics: ["t"], from: "earliest" })
      await consumer.poll()
      assert.ok(t.world.nowMs - beganMs < 100, `${t.world.nowMs - beganMs} ms`)
    }
  }))

test("a reader with `until` ends at the end of the new topic", () =>
  inWorld(async (t, client) => {
    const consumer = client.consumer({ topics: ["t"], until: "latest" })
    consumer.pause("t")
    await rest(consumer)
    await recreate(t, { name: "new", counts: [7] })
    consumer.resume("t")
    assert.deepEqual(await rest(consumer), valuesOf({ name: "new", counts: [7] }))
    assert.ok(consumer.isAtEnd)
  }))

/** Restarts the broker on another folder. */
const moveTo = (t: BrokerWorld, folder: string, clusterId: string): Promise<void> =>
  t.restart({ "log.dirs": folder, "ottla.cluster.id": clusterId })

test("in another cluster, a topic with the same records is a copy, and the reader keeps its offset and says so", () =>
  inWorld(async (t, client, warnings) => {
    const timestamp = Math.floor(t.clients.env.clock.wallMs())
    await recreate(t, { ...old, timestamp })
    const consumer = client.consumer({ topics: ["t"], from: "earliest" })
    assert.deepEqual(await rest(consumer), valuesOf(old))
    consumer.pause("t")
    await moveTo(t, "/copy", t.clients.env.random.uuid())
    await recreate(t, { name: "old", counts: [6, 5], timestamp })
    consumer.resume("t")
    assert.deepEqual(await rest(consumer), ["old 0 5"])
    assert.equal(warnings.filter((line) => /another cluster.*keeps its offsets/.test(line)).length, 1)
    await recreate(t, { name: "new", counts: [1] })
    assert.deepEqual(await rest(consumer), ["new 0 0"])
  }))

test("if the metadata goes back to the topic before, no record of it is read again", () =>
  inWorld(async (t, client) => {
    const consumer = client.consumer({ topics: ["t"], from: "earliest" })
    assert.deepEqual(await rest(consumer), valuesOf(old))
    const clusterId = (await t.metadata([])).clusterId!
    await moveTo(t, "/other", clusterId)
    await recreate(t, { name: "new", counts: [1] })
    assert.deepEqual(await rest(consumer), ["new 0 0"])
    await moveTo(t, "/data", clusterId)
    await t.produce("later")
    assert.deepEqual(await rest(consumer), ["later"])
  }))
