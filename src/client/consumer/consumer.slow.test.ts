import assert from "node:assert/strict"
import { test } from "node:test"
import { isLong } from "../../../verify/harness/series.js"
import { journalLimits } from "../../broker/storage/journal/contract.js"
import { type BrokerWorld, type BrokerWorldOptions, inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { buildBatch } from "../../core/protocol/record-batch.js"
import { ClientCore } from "../core.js"
import type { ClientOptions, ConsumerConfig } from "../options/options.js"
import type { Consumer } from "./consumer.js"
import type { ConsumerRecord } from "../record.js"

interface Story extends BrokerWorldOptions {
  readonly client?: ClientOptions
  readonly consumer?: ConsumerConfig
}

const inWorld = (
  options: Story,
  story: (t: BrokerWorld, client: ClientCore, read: (config?: ConsumerConfig) => Consumer) => Promise<void>,
): Promise<void> =>
  inBrokerWorld(async (t) => {
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092`, ...options.client })
    await story(t, client, (config) =>
      client.consumer({ topics: ["t"], from: "earliest", ...options.consumer, ...config }),
    )
    await client.close()
  }, options)

const take = async (consumer: AsyncIterable<ConsumerRecord>, count: number): Promise<string[]> => {
  const values: string[] = []
  for await (const { value } of consumer) {
    values.push(String(value))
    if (values.length === count) break
  }
  return values
}

const numbered = (count: number) => Array.from({ length: count }, (_, index) => `v${index}`)

test("stored records are read in order, and new ones when they arrive", () =>
  inWorld({}, async (t, client, read) => {
    await t.createTopic()
    const producer = client.producer()
    const values = numbered(300)
    await producer.sendAll(values.slice(0, 200).map((value) => ({ topic: "t", value })))
    const consumer = read()
    assert.deepEqual(await take(consumer, 200), values.slice(0, 200))
    assert.equal(consumer.position("t", 0), 200n)
    assert.equal(consumer.lag("t", 0), 0)
    const later = take(consumer, 100)
    await t.passTime(50)
    await producer.sendAll(values.slice(200).map((value) => ({ topic: "t", value })))
    assert.deepEqual(await later, values.slice(200))
  }))

test("all partitions of a topic are read", () =>
  inWorld({ consumer: { from: "latest" } }, async (t, client, read) => {
    await t.createTopic("t", 3)
    const producer = client.producer()
    await producer.sendAll([0, 1, 2].map((partition) => ({ topic: "t", partition, value: "old" })))
    const consumer = read()
    const found = take(consumer, 3)
    await t.passTime(1000)
    await producer.sendAll([0, 1, 2].map((partition) => ({ topic: "t", partition, value: `new ${partition}` })))
    assert.deepEqual((await found).sort(), ["new 0", "new 1", "new 2"])
  }))

test("partitions that are added later are read from the beginning", () =>
  inWorld({ consumer: { from: "latest" } }, async (t, client, read) => {
    await t.createTopic()
    const consumer = read()
    assert.deepEqual(await consumer.poll({ timeout: 1_000 }), [])
    await client.admin().createPartitions([{ name: "t", count: 2 }])
    await using other = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
    await other.producer().send({ topic: "t", partition: 1, value: "early" })
    assert.throws(() => consumer.position("t", 1), /is not read/)
    const records = await consumer.poll({ timeout: 310_000 })
    assert.deepEqual(
      records.map(({ value }) => String(value)),
      ["early"],
    )
  }))

test("reading starts at an offset, at a time or at the end", () =>
  inWorld({}, async (t, client, read) => {
    await t.createTopic()
    const producer = client.producer()
    const now = t.node.env.clock.wallMs()
    for (const index of [0, 1, 2, 3])
      await producer.send({ topic: "t", value: `v${index}`, timestamp: now + 10 * index })
    assert.deepEqual(await take(read({ from: { timestamp: now + 15 } }), 2), ["v2", "v3"])
    const consumer = read()
    assert.deepEqual(await take(consumer, 4), ["v0", "v1", "v2", "v3"])
    consumer.seek("t", 0, 1n)
    assert.deepEqual(await take(consumer, 3), ["v1", "v2", "v3"])
    consumer.seek("t", 0, "latest")
    const next = take(consumer, 1)
    await t.passTime(100)
    await producer.send({ topic: "t", value: "v4" })
    assert.deepEqual(await next, ["v4"])
    const none = read({ from: { timestamp: now + 10_000 } })
    assert.deepEqual(await none.poll({ timeout: 2_000 }), [])
  }))

test("a paused partition returns no records and continues at its position afterwards", () =>
  inWorld({}, async (t, client, read) => {
    await t.createTopic("t", 2)
    const producer = client.producer()
    await producer.sendAll([0, 1].map((partition) => ({ topic: "t", partition, value: `v${partition}` })))
    const consumer = read()
    await t.passTime(200)
    consumer.pause("t", 0)
    assert.deepEqual(await take(consumer, 1), ["v1"])
    assert.deepEqual(await consumer.poll({ timeout: 1_000 }), [])
    consumer.resume("t", 0)
    assert.deepEqual(await take(consumer, 1), ["v0"])
  }))

test("reading continues after kills and power cuts, with every record once", () =>
  inWorld({ consumer: { maxPartitionBytes: 2_000 } }, async (t, client, read) => {
    await t.createTopic()
    const producer = client.producer({ linger: 0 })
    const values = numbered(200)
    const all = take(read(), 200)
    const sent: Promise<unknown>[] = []
    for (const [index, value] of values.entries()) {
      sent.push(producer.send({ topic: "t", value }))
      await t.passTime(2)
      if (index % 50 === 25) await t.crash(index % 100 === 25 ? "kill" : "power")
    }
    await Promise.all(sent)
    assert.deepEqual(await all, values)
  }))

test("if an offset does not exist, reading continues where the option from says", () =>
  inWorld({}, async (t, client, read) => {
    await t.createTopic()
    await client.producer().sendAll(["a", "b"].map((value) => ({ topic: "t", value })))
    const consumer = read()
    assert.deepEqual(await take(consumer, 2), ["a", "b"])
    consumer.seek("t", 0, 100n)
    assert.deepEqual(await take(consumer, 2), ["a", "b"])
  }))

test("close ends an iteration, and a signal ends a poll", () =>
  inWorld({}, async (t, _client, read) => {
    await t.createTopic()
    const consumer = read()
    const controller = new AbortController()
    const polled = consumer.poll({ signal: controller.signal })
    await t.passTime(100)
    controller.abort()
    assert.deepEqual(await polled, [])
    const iterated = take(consumer, 1)
    await t.passTime(100)
    await consumer.close()
    assert.deepEqual(await iterated, [])
    await assert.rejects(consumer.poll(), { code: "CLOSED" })
  }))

test("a topic that does not exist is an error with its name", () =>
  inWorld(
    { consumer: { topics: ["nowhere"], maxBlock: 2_000 }, client: { allowAutoTopicCreation: false } },
    async (_t, _client, read) => {
      await assert.rejects(read().poll(), /nowhere/)
    },
  ))

test("a consumer that waits for records does not delay other requests of its client", () =>
  inWorld({ consumer: { maxWait: 5_000, from: "latest" } }, async (t, client, read) => {
    await t.createTopic()
    await t.createTopic("other")
    const consumer = read()
    const polled = consumer.poll()
    await t.passTime(500)
    const { clock } = t.clients.env
    const startMs = clock.monotonicMs()
    await client.producer({ linger: 0 }).send({ topic: "other", value: "v" })
    await client.admin().createTopics([{ name: "made" }])
    assert.ok(clock.monotonicMs() - startMs < 1_000, `it took ${clock.monotonicMs() - startMs} ms`)
    await client.producer().send({ topic: "t", value: "awaited" })
    assert.equal((await polled).length, 1)
  }))

test("with read_committed, records outside of transactions are also returned, with and without a group", () =>
  inWorld({ consumer: { isolationLevel: "read_committed" } }, async (t, client, read) => {
    await t.createTopic()
    await client.producer().sendAll(["a", "b"].map((value) => ({ topic: "t", value })))
    const alone = read()
    assert.deepEqual(await take(alone, 2), ["a", "b"])
    assert.equal(alone.lag("t", 0), 0)
    const member = client.consumer({ group: "g", topics: ["t"], from: "earliest", isolationLevel: "read_committed" })
    assert.equal((await member.poll()).length, 2)
    assert.throws(() => read({ isolationLevel: "committed" as "read_committed" }), /isolationLevel: "committed"/)
  }))

/** Without the cache, the broker reads from the disk. */
const uncached = { settings: { "ottla.hot.cache.bytes": "0" } }

/**
 * Stores v0 to v7 in batches of two and damages the third batch on the disk. The length of a batch is at byte 8, its
 * records start at byte 61.
 */
async function withDamage(t: BrokerWorld, client: ClientCore, at: number): Promise<void> {
  await t.createTopic()
  const producer = client.producer({ linger: 5 })
  for (const index of [0, 2, 4, 6])
    await producer.sendAll([index, index + 1].map((each) => ({ topic: "t", partition: 0, value: `v${each}` })))
  await t.passTime(2 * journalLimits.backlogMs)
  const path = t.disk.paths().find((each) => /\/t-0\/0+\.log$/.test(each))!
  const batchBytes = t.disk.peek(path)!.length / 4
  t.disk.flipBit(path, 2 * batchBytes + at, 3)
}

for (const [damage, at] of [
  ["its records", 66],
  ["its length, which the broker finds", 11],
] as const)
  test(`records before a batch with damage in ${damage} are returned and committed, and the consumer stays there until a seek`, () =>
    inWorld(uncached, async (t, client, read) => {
      await withDamage(t, client, at)
      const before = ["v0", "v1", "v2", "v3"]
      const alone = read()
      const member = client.consumer({ group: "g", topics: ["t"], from: "earliest" })
      for (const consumer of [alone, member]) {
        assert.deepEqual(await take(consumer, 4), before)
        for (const _ of [1, 2, 3])
          await assert.rejects(consumer.poll(), { name: "UnreadableError", offset: 4n, code: "CORRUPT_MESSAGE" })
        await assert.rejects(take(consumer, 1), { name: "UnreadableError" })
        assert.equal(consumer.position("t", 0), 4n)
      }
      await member.commit()
      assert.equal((await member.committed())[0]!.offset, 4n)
      member.seek("t", 0, 0n)
      const handled: string[] = []
      const run = member.run(async ({ value }) => {
        await t.passTime(100)
        handled.push(String(value))
      })
      await assert.rejects(run, { name: "UnreadableError", offset: 4n })
      assert.deepEqual(handled, before, "all before it are handled before the run fails")
      await assert.rejects(
        member.run(() => {}),
        { name: "UnreadableError", offset: 4n },
      )
      assert.equal((await member.committed())[0]!.offset, 4n)
      if (at !== 66) return
      alone.seek("t", 0, 6n)
      assert.deepEqual(await take(alone, 2), ["v6", "v7"])
    }))

test("an unreadable partition that is paused does not block the others", () =>
  inWorld(uncached, async (t, client, read) => {
    await withDamage(t, client, 66)
    await t.createTopic("other")
    await client.producer().sendAll(["a", "b"].map((value) => ({ topic: "other", value })))
    const consumer = read({ topics: ["t", "other"] })
    const seen: string[] = []
    while (seen.length < 6) {
      try {
        seen.push(...(await consumer.poll()).map(({ value }) => String(value)))
      } catch {
        consumer.pause("t", 0)
      }
    }
    assert.deepEqual(seen.toSorted(), ["a", "b", "v0", "v1", "v2", "v3"])
  }))

for (const compression of ["gzip", "snappy", "lz4", "zstd"] as const)
  test(`a ${compression} batch of any size is read as a series of records with a few megabytes at a time`, () =>
    inWorld({ consumer: { bufferBytes: 4 << 20 } }, async (t, _client, read) => {
      await t.createTopic("t", 1, { "max.message.bytes": String(4 << 20) })
      const value = Buffer.from("idle ".repeat(200_000))
      const batch = buildBatch({ records: Array.from({ length: 40 }, () => ({ value })), compression })
      for (const each of ["before", batch, "after"]) assert.equal((await t.produce(each)).errorCode, 0)
      const consumer = read()
      const sizes: number[] = []
      while (sizes.length < 42) {
        const records = await consumer.poll()
        assert.ok(records.length <= 6, `${records.length} records of a megabyte each`)
        sizes.push(...records.map((record) => record.value!.length))
      }
      assert.deepEqual(sizes, [6, ...Array<number>(40).fill(value.length), 5])
    }))

test("groups work if records are acknowledged when they are in memory", () =>
  inWorld({ settings: { "ottla.flush.policy": "memory" } }, async (t, client) => {
    await t.createTopic()
    await client.producer().sendAll(["a", "b"].map((value) => ({ topic: "t", value })))
    const member = client.consumer({ group: "g", topics: ["t"], from: "earliest" })
    assert.deepEqual(await take(member, 2), ["a", "b"])
    await member.commit()
    assert.equal((await member.committed())[0]!.offset, 2n)
  }))

if (isLong)
  test("a slow run holds only some megabytes of records, also if they were much smaller when compressed", () =>
    inWorld({}, async (t, client) => {
      await t.createTopic()
      const value = Buffer.from("idle ".repeat(200_000))
      const batch = buildBatch({ records: Array.from({ length: 50 }, () => ({ value })), compression: "gzip" })
      for (let times = 0; times < 4; times++) assert.equal((await t.produce(batch)).errorCode, 0)
      const member = client.consumer({ group: "g", topics: ["t"], from: "earliest" })
      let handled = 0
      let handOn = () => {}
      const blocked = new Promise<void>((resolve) => (handOn = resolve))
      const stop = new AbortController()
      const run = member.run(
        async () => {
          await blocked
          if (++handled === 200) stop.abort()
        },
        { signal: stop.signal },
      )
      await t.passTime(20_000)
      const position = Number(member.position("t", 0))
      assert.ok(position >= 30 && position <= 110, `${position} records of a megabyte each`)
      handOn()
      await run
      assert.equal(handled, 200)
    }))
