import assert from "node:assert/strict"
import { test } from "node:test"
import { type SimulatedWorld, simulate } from "../../programs/testing/index.js"
import { json, string } from "../typed/codecs.js"
import { topic } from "../typed/topic.js"

const partitions = 6
const member = { group: "g", topics: ["t"], from: "earliest" } as const
const across = { acrossPartitions: true } as const

const withTopics = async (story: (world: SimulatedWorld) => Promise<void>) =>
  void (await simulate({ seed: 1, topics: { t: partitions, out: 1 } }, story))
const numbers = (length: number): number[] => Array.from({ length }, (_, index) => index)
const send = ({ client }: SimulatedWorld, count: number, textOf: (index: number) => string = String) =>
  client()
    .producer()
    .sendAll(numbers(count).map((index) => ({ topic: "t", partition: index % partitions, value: textOf(index) })))
const committed = async ({ client }: SimulatedWorld): Promise<number> =>
  (await client().admin().listGroupOffsets("g")).reduce((sum, { offset }) => sum + Number(offset), 0)

test("a batch comes when it is full or has waited for maxWait, and is never empty", () =>
  withTopics(async (world) => {
    const consumer = world.client().consumer(member)
    const sizes: number[] = []
    const loop = async () => {
      for await (const { length } of consumer.batches({ ...across, max: 10, maxWait: "20s" })) sizes.push(length)
    }
    void loop()
    await world.sleep("1m")
    await send(world, 7)
    await world.sleep("15s")
    assert.deepEqual([sizes, await committed(world)], [[], 0])
    await send(world, 7)
    await world.sleep("19s")
    assert.deepEqual(sizes, [10])
    await world.sleep("2s")
    assert.deepEqual(sizes, [10, 4])
  }))

test("no part of a batch is committed before the program asks for more, also after a seek in another part", () =>
  withTopics(async (world) => {
    await send(world, 12)
    const consumer = world.client().consumer(member)
    const batches = consumer.batches({ ...across, max: 12, maxWait: "1s" })
    const [first] = (await batches.next()).value
    consumer.seek("t", first.partition, 0n)
    await world.sleep("20s")
    assert.equal(await committed(world), 0)
    assert.equal((await batches.next()).value.length, 2)
    await world.sleep("20s")
    assert.equal(await committed(world), 10)
  }))

for (const [reason, options] of [
  ["the end is reached", { until: "latest" }],
  ["the memory is full", { bufferBytes: 2000 }],
  ["a partition cannot be read further ahead", { maxPartitionBytes: 1000 }],
] as const)
  test(`a batch does not wait if ${reason}`, () =>
    withTopics(async (world) => {
      await send(world, 12, () => "x".repeat(1000))
      const batches = world
        .client()
        .consumer({ ...member, ...options })
        .batches({ ...across, maxWait: "1h" })
      const first = await Promise.race([batches.next(), world.sleep("30s")])
      assert.ok(first?.value.length > 0)
    }))

test("a record that cannot be decoded ends the loop, and no record of any partition is skipped", () =>
  withTopics(async (world) => {
    await send(world, 18, (index) => (index === 9 ? "damaged" : String(index)))
    const topics = [topic("t", { key: string, value: json<number>() })]
    const consumer = world.client().consumer({ ...member, topics, until: "latest" })
    const seen: number[] = []
    const loop = async () => {
      for await (const records of consumer.batches({ ...across, max: 5 }))
        seen.push(...records.map(({ value }) => value!))
    }
    await assert.rejects(loop(), { name: "CodecError" })
    await consumer.commit()
    assert.equal(await committed(world), seen.length)
    consumer.seek("t", 3, 2n)
    await loop()
    assert.deepEqual(
      seen.sort((a, b) => a - b),
      numbers(18).filter((index) => index !== 9),
    )
  }))

test("process stores each result once while a second member joins, and slow calls stay within the transaction", () =>
  withTopics(async (world) => {
    await send(world, 300)
    let widest = 0
    for (const transactionalId of ["a", "b"]) {
      const client = world.client()
      void client.producer({ transactionalId, transactionTimeout: "20s" }).process(
        client.consumer({ ...member, autoCommit: false }),
        async (records, transaction) => {
          widest = Math.max(widest, new Set(records.map(({ partition }) => partition)).size)
          await world.sleep(200 * records.length)
          await transaction.sendAll(records.map(({ value }) => ({ topic: "out", value })))
        },
        { ...across, maxWait: "1s" },
      )
      await world.sleep("20s")
    }
    await world.sleep("1m")
    const results = (await world.broker.records("out")).map(({ value }) => Number(String(value)))
    assert.deepEqual(
      results.sort((a, b) => a - b),
      numbers(300),
    )
    assert.ok(widest > 1)
  }))

test("max and maxWait are refused outside their range, and maxWait without acrossPartitions", () =>
  withTopics(async ({ client }) => {
    const consumer = client().consumer(member)
    for (const options of [{ maxWait: 5 }, { ...across, maxWait: -1 }, { ...across, maxWait: Number.NaN }])
      assert.throws(() => consumer.batches(options), { name: "ConfigError", message: /^maxWait/ })
    for (const max of [0, Number.NaN]) await assert.rejects(consumer.batches({ max }).next(), { message: /^max:/ })
  }))

test("the backlog of one partition comes in full batches, without a wait", () =>
  withTopics(async (world) => {
    const records = numbers(200).map(() => ({ topic: "out", value: "x".repeat(1000) }))
    await world.client().producer({ batchBytes: 3500 }).sendAll(records)
    const consumer = world.client().consumer({ topics: ["out"], until: "latest", maxPartitionBytes: 23_000 })
    const sizes: number[] = []
    const loop = async () => {
      for await (const { length } of consumer.batches({ ...across, max: 10, maxWait: "1h" })) {
        sizes.push(length)
        await world.sleep(100)
      }
    }
    await Promise.race([loop(), world.sleep("30s")])
    assert.deepEqual(sizes, new Array(20).fill(10))
  }))
