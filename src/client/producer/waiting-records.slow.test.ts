import assert from "node:assert/strict"
import { test } from "node:test"
import { isLong } from "../../../verify/harness/series.js"
import { type BrokerWorld, inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { ClientCore } from "../core.js"
import type { ProducerConfig } from "../options/options.js"
import type { Producer } from "./producer.js"
import type { ProducerRecord } from "../producer-record.js"

const inWorld = (config: ProducerConfig, story: (t: BrokerWorld, producer: Producer) => Promise<void>): Promise<void> =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092`, allowAutoTopicCreation: false })
    await story(t, client.producer(config))
    await client.close()
  })

const numbered = (count: number): ProducerRecord[] =>
  Array.from({ length: count }, (_, number) => ({ topic: "t", value: `${number}` }))

test("a new producer accepts 150,000 small records, in one call or in single calls", () =>
  inWorld({}, async (t, producer) => {
    const count = 150_000
    const together = await producer.sendAll(numbered(count))
    assert.equal(together.at(-1)!.offset, BigInt(count - 1))
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
    const another = client.producer()
    const alone = await Promise.all(numbered(count).map((record) => another.send(record)))
    assert.equal(alone.at(-1)!.offset, BigInt(2 * count - 1))
    await client.close()
  }))

if (isLong)
  test("a refused call has stored nothing", () =>
    inWorld({ maxBlock: 1_000, bufferBytes: 1 << 20 }, async (t, producer) => {
      for (const [bad, code] of [
        [{ topic: "t", value: 7 }, "INVALID_CONFIG"],
        [{ topic: "t", value: "x".repeat(2 << 20) }, "RECORD_TOO_LARGE"],
      ] as const)
        await assert.rejects(producer.sendAll([...numbered(3), bad as ProducerRecord]), { code })
      const waiting = producer.sendAll(numbered(150_000).map((record) => ({ ...record, topic: "missing" })))
      waiting.catch(() => {})
      await assert.rejects(producer.sendAll(numbered(3)), { code: "BUFFER_FULL" })
      await assert.rejects(waiting, { code: "TIMED_OUT" })
      await producer.send({ topic: "t", value: "only this" })
      assert.deepEqual(await t.readAll(), ["only this"])
    }))

test("records that wait for their topic do not delay other topics", () =>
  inWorld({ maxBlock: 1_000 }, async (t, producer) => {
    const missing = producer.send({ topic: "missing", value: "x" })
    missing.catch(() => {})
    const beganMs = t.world.nowMs
    await producer.send({ topic: "t", value: "v" })
    assert.ok(t.world.nowMs - beganMs < 500)
    await assert.rejects(missing, { code: "TIMED_OUT" })
  }))

test("a list that takes longer than maxBlock is stored as long as there is progress", () =>
  inWorld({ maxBlock: 300, bufferBytes: 4096, batchBytes: 1024, linger: 100 }, async (t, producer) => {
    const values = Array.from({ length: 100 }, (_, number) => `${number} ${"x".repeat(900)}`)
    const beganMs = t.world.nowMs
    t.node.disk.options.syncLatencyNs = { least: 20e6, spread: 0 }
    await producer.sendAll(values.map((value) => ({ topic: "t", value })))
    assert.ok(t.world.nowMs - beganMs > 300, `it took ${t.world.nowMs - beganMs} ms`)
    assert.deepEqual(await t.readAll(), values)
  }))

test("batchBytes may be larger than maxRequestBytes, which then limits the batches", () =>
  inWorld({ batchBytes: 2 << 20 }, async (t, producer) => {
    await producer.send({ topic: "t", value: "v" })
    assert.deepEqual(await t.readAll(), ["v"])
  }))

test("a Promise.all of very many records succeeds with several times bufferBytes", () =>
  inWorld({ bufferBytes: 6 << 20 }, async (_, producer) => {
    const stored = await Promise.all(numbered(110_000).map((record) => producer.send(record)))
    assert.equal(stored.at(-1)!.offset, 109_999n)
  }))
