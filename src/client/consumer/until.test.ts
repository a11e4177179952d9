import assert from "node:assert/strict"
import { test } from "node:test"
import { inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { simulate, type SimulatedWorld } from "../../programs/testing/index.js"
import { ClientCore } from "../core.js"
import type { ConsumerConfig } from "../options/options.js"
import type { ConsumerRecord } from "../record.js"

/** Partitions 0 and 1 have ten records in one batch, with timestamps that are a second apart. Partition 2 is empty. */
const inWorld = async (story: (world: SimulatedWorld, startMs: number) => Promise<void>) => {
  await simulate({ seeds: 1, topics: { t: 3, out: 1 } }, async (world) => {
    const startMs = Date.now() - 60_000
    const records = Array.from({ length: 20 }, (_, index) => ({
      partition: index % 2,
      value: "old",
      timestamp: startMs + 1_000 * (index >> 1),
    }))
    await world.broker.produce("t", ...records)
    await story(world, startMs)
  })
}
const places = (records: readonly ConsumerRecord[]) => records.map((each) => `${each.partition}@${each.offset}`).sort()
const between = (start: number, end: number) =>
  [0, 1].flatMap((partition) => Array.from({ length: end - start }, (_, index) => `${partition}@${start + index}`))
const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms))

async function all(records: AsyncIterable<ConsumerRecord>): Promise<string[]> {
  const found: ConsumerRecord[] = []
  for await (const record of records) found.push(record)
  return places(found)
}

const spans: Record<string, [(startMs: number) => ConsumerConfig, number, number]> = {
  "the present end": [() => ({ until: "latest" }), 0, 10],
  "an offset inside a batch": [() => ({ until: { offset: 4n } }), 0, 4],
  "offset 0": [() => ({ until: { offset: 0n } }), 0, 0],
  "an offset after the end": [() => ({ until: { offset: 99n } }), 0, 10],
  "a time": [(ms) => ({ from: { timestamp: ms + 2_000 }, until: { timestamp: ms + 7_000 } }), 2, 7],
  "a time in the future": [(ms) => ({ until: { timestamp: ms + 9e6 } }), 0, 10],
  "a time before the start": [(ms) => ({ from: { timestamp: ms + 5_000 }, until: { timestamp: ms } }), 0, 0],
  "the end, from a time after it": [(ms) => ({ from: { timestamp: ms + 9e6 }, until: "latest" }), 0, 0],
}

for (const [name, [configAt, start, end]] of Object.entries(spans))
  test(`reading up to ${name} returns the records before it and ends, with and without a group`, () =>
    inWorld(async ({ client }, startMs) => {
      const config = { ...configAt(startMs), topics: ["t"] }
      assert.deepEqual(await all(client().consumer(config)), between(start, end))
      for (const groupProtocol of ["classic", "consumer"] as const)
        assert.deepEqual(
          await all(client().consumer({ ...config, until: config.until!, group: groupProtocol, groupProtocol })),
          between(start, end),
        )
    }))

test("records that arrive after reading has begun are not returned, and poll does not wait at the end", () =>
  inWorld(async ({ broker, client }) => {
    const consumer = client().consumer({ topics: ["t"], until: "latest" })
    const first = await consumer.poll({ max: 1 })
    await broker.produce("t", ...[0, 1, 2].map((partition) => ({ partition, value: "new" })))
    assert.equal(consumer.isAtEnd, false)
    assert.equal(first.length + (await all(consumer)).length, 20)
    assert.deepEqual([await consumer.poll(), consumer.isAtEnd], [[], true])
    consumer.seek("t", 0, 8n)
    assert.deepEqual(await all(consumer), ["0@8", "0@9"])
  }))

test("a run ends when its handlers have finished, and the next member continues after the end", () =>
  inWorld(async ({ client }) => {
    const done: ConsumerRecord[] = []
    const first = client().consumer({ group: "g", topics: ["t"], until: { offset: 4n } })
    await first.run((record) => pause(1_000).then(() => done.push(record)), { order: "key" })
    await first.close()
    assert.deepEqual(places(done), between(0, 4))
    assert.deepEqual(await all(client().consumer({ group: "g", topics: ["t"], until: "latest" })), between(4, 10))
  }))

for (const config of [{}, { assignors: ["cooperative-sticky"] }, { groupProtocol: "consumer" as const }])
  test(`members that join during a run all end, and each record is processed once: ${JSON.stringify(config)}`, () =>
    inWorld(async ({ client }) => {
      const done: ConsumerRecord[] = []
      const member = async (afterMs: number) => {
        await pause(afterMs)
        await using consumer = client().consumer({ group: "g", topics: ["t"], until: "latest", ...config })
        await consumer.run((record) => pause(3_000).then(() => done.push(record)))
      }
      await Promise.all([0, 5_000, 5_000, 9_000].map(member))
      assert.deepEqual(places(done), between(0, 10))
    }))

test("markers and open transactions at the end do not keep a reader of committed records waiting", () =>
  inWorld(async ({ client }) => {
    const producer = client().producer({ transactionalId: "id" })
    await producer.transaction((transaction) => transaction.send({ topic: "out", value: "committed" }))
    await (await producer.begin()).send({ topic: "out", value: "open" })
    const consumer = client().consumer({ topics: ["out"], until: "latest", isolationLevel: "read_committed" })
    assert.deepEqual(await all(consumer), ["0@0"])
  }))

test("process ends at the end, after its last transaction is committed", () =>
  inWorld(async ({ broker, client }) => {
    const consumer = client().consumer({ group: "g", topics: ["t"], until: "latest", autoCommit: false })
    await client()
      .producer({ transactionalId: "id" })
      .process(consumer, (records, transaction) =>
        transaction.sendAll(records.map(() => ({ topic: "out", value: "v" }))),
      )
    await broker.until.records("out", 20, { isolationLevel: "read_committed" })
  }))

test("reading ends if the log loses its end before it is read", () =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic("t", 1)
      const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
      const producer = client.producer()
      await producer.send({ topic: "t", value: "kept" })
      const changes = [{ name: "ottla.flush.policy", value: "memory" }]
      await client.admin().incrementalAlterConfigs([{ type: "topic", name: "t", changes }])
      await t.passTime(5_000)
      await producer.send({ topic: "t", value: "lost" })
      const consumer = client.consumer({ topics: ["t"], until: "latest", maxPartitionBytes: 1 })
      await t.passTime(50)
      await t.loseUnsynced()
      assert.deepEqual(await all(consumer), ["0@0"])
      await client.close()
    },
    { disk: { syncLatencyNs: { least: 300_000_000, spread: 1 }, writeBackChance: 0 } },
  ))

test("an invalid end is refused", () =>
  inWorld(async ({ client }) => {
    for (const until of ["end", null, 5n, { offset: 5 }, { timestamp: "2027" }, { timestamp: 1, offset: 1n }])
      assert.throws(() => client().consumer({ topics: ["t"], until } as never), { message: /^until: / })
  }))

test("a committed offset after the end of the log is reset, as without an end", () =>
  inWorld(async ({ client }) => {
    const offsets = [0, 1].map((partition) => ({ topic: "t", partition, offset: 25n }))
    await client().admin().alterGroupOffsets("g", offsets)
    assert.deepEqual(await all(client().consumer({ group: "g", topics: ["t"], until: "latest" })), between(0, 10))
  }))

for (const config of [{ assignors: ["cooperative-sticky"] }, { groupProtocol: "consumer" as const }])
  test(`a member does not end before a partition that it has given up is read: ${JSON.stringify(config)}`, () =>
    inWorld(async ({ broker, client }) => {
      await broker.produce("t", ...Array.from({ length: 10 }, () => ({ partition: 2, value: "old" })))
      const done: ConsumerRecord[] = []
      const join = () => client().consumer({ group: "g", topics: ["t"], until: "latest", ...config })
      const first = join().run((record) => pause(3_000).then(() => done.push(record)))
      await pause(1_000)
      // It gets a partition, and leaves without reading it after the first member has finished the others.
      const second = join()
      void pause(60_000).then(() => second.close())
      await first
      assert.equal(done.length, 30)
    }))

test("a missing topic is an error and is not created", () =>
  inWorld(async ({ broker, client }) => {
    const config = { topics: ["misspelt"], until: "latest" } as const
    for (const consumer of [client().consumer(config), client().consumer({ ...config, group: "g" })])
      await assert.rejects(all(consumer), { code: "TIMED_OUT", message: /misspelt.*does not exist/ })
    assert.ok(!(await broker.topics()).some(({ name }) => name === "misspelt"))
  }))

test("a start at an offset is refused with the advice to seek", () =>
  inWorld(async ({ client }) => {
    for (const from of [{ offset: 3n }, 3n, null])
      assert.throws(() => client().consumer({ topics: ["t"], from } as never), { message: /^from: .*seek/ })
  }))
