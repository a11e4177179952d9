import assert from "node:assert/strict"
import { test } from "node:test"
import { type BrokerWorld, inBrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { ClientCore } from "../core.js"
import type { ProducerConfig } from "../options/options.js"
import { unobserved } from "../tracing/observer.js"
import type { Producer } from "./producer.js"

/** The producer is connected. `batches` gets the number of records of each further batch. */
const withProducer = (
  options: ProducerConfig,
  partitions: number,
  story: (producer: Producer, t: BrokerWorld, batches: number[]) => Promise<void>,
) =>
  inBrokerWorld(async (t) => {
    await t.createTopic("t", partitions)
    const batches: number[] = []
    const send = { hasSubscribers: true, publish: ({ records }: { records: number }) => batches.push(records) }
    const client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` }, { ...unobserved, send })
    const producer = client.producer(options)
    await producer.send(record())
    batches.length = 0
    await story(producer, t, batches)
    await client.close()
  })

const record = (bytes = 10, partition = 0) => ({ topic: "t", partition, value: Buffer.alloc(bytes) })
const many = <T>(length: number, each: (index: number) => T): T[] => Array.from({ length }, (_, index) => each(index))

test("an idle producer sends at once, unless the program has set linger", async () => {
  const sendMs = async (options: ProducerConfig): Promise<number> => {
    let ms = 0
    await withProducer(options, 1, async (producer, { world }) => {
      const beganMs = world.nowMs
      for (let sent = 0; sent < 10; sent++) await producer.send(record())
      ms = (world.nowMs - beganMs) / 10
    })
    return ms
  }
  const withoutMs = await sendMs({ linger: 0 })
  assert.ok((await sendMs({})) < withoutMs + 1)
  assert.ok((await sendMs({ linger: 5 })) > withoutMs + 4)
})

test("while a request is in progress, records gather for at most 5 ms", () =>
  withProducer({}, 1, async (producer, t, batches) => {
    t.node.pause(100)
    for (const pauseMs of [1, 1, 1, 10, 1]) {
      void producer.send(record())
      await t.world.sleep(pauseMs)
    }
    await producer.flush()
    assert.deepEqual(batches, [1, 3, 1])
  }))

test("a backlog that fills the memory is sent in large batches", () =>
  withProducer({ bufferBytes: 2 << 20 }, 1, async (producer, _, batches) => {
    await producer.sendAll(many(500, () => record(10_000)))
    assert.ok(batches.length <= 25, `${batches}`)
  }))

test("a batch takes at most twice the memory that it fills", () =>
  withProducer({ batchBytes: 1 << 20 }, 40, async (producer, _, batches) => {
    const sent = producer.sendAll(many(400, (index) => record(1000, index % 40)))
    assert.ok(producer.bufferedBytes <= 2 * 400 * 1000, `${producer.bufferedBytes} bytes`)
    await sent
    assert.deepEqual(
      batches,
      many(40, () => 10),
    )
    assert.equal(producer.bufferedBytes, 0)
  }))

test("many times bufferBytes may wait through a short outage, but a hanging broker ends that", () =>
  withProducer({ bufferBytes: 1 << 20 }, 1, async (producer, t) => {
    t.node.pause(7000)
    const sent = many(40, () => producer.send(record(500_000)))
    await t.world.sleep(4000)
    sent.push(producer.send(record()))
    await t.world.sleep(2000)
    await assert.rejects(producer.send(record()), { code: "BUFFER_FULL", stored: "no" })
    await Promise.all(sent)
    await producer.send(record())
  }))
