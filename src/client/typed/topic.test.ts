import assert from "node:assert/strict"
import { test } from "node:test"
import * as v from "valibot"
import { inBrokerWorld, type BrokerWorld } from "../../programs/node/fixtures/broker-world.js"
import { bytes, type Codec, json, string } from "./codecs.js"
import { ClientCore } from "../core.js"
import type { StandardSchema } from "./standard-schema.js"
import { type Topic, topic, type TypedProducerRecord, type TypedRecord } from "./topic.js"
import { CodecError } from "../errors.js"

interface Order {
  readonly id: number
  readonly item: string
}

const orderSchema: StandardSchema<Order> = {
  "~standard": {
    version: 1,
    vendor: "test",
    validate: (value) => {
      const { id, item } = value as Partial<Order>
      if (typeof id !== "number") return { issues: [{ message: "must be a number", path: ["id"] }] }
      return { value: { id, item: String(item).trim() } }
    },
  },
}

const orders = topic("t", { key: string, value: json(orderSchema) })

const inWorld = (story: (t: BrokerWorld, client: ClientCore) => Promise<void>): Promise<void> =>
  inBrokerWorld(async (t) => {
    await t.createTopic()
    await using client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:9092` })
    await story(t, client)
  })

async function take<K, V>(from: AsyncIterable<TypedRecord<K, V>>, count: number): Promise<(V | null)[]> {
  const values: (V | null)[] = []
  for await (const { value } of from) if (values.push(value) === count) break
  return values
}

test("records that are sent with types are read with them, as the output of the schema", () =>
  inWorld(async (_t, client) => {
    const producer = client.producer()
    await orders.send(producer, { key: "a", value: { id: 1, item: " pen " } })
    await orders.send(producer, { key: "a", value: null })
    const consumer = client.consumer({ topics: [orders.name], from: "earliest" })
    assert.deepEqual(await take(orders.read(consumer), 2), [{ id: 1, item: "pen" }, null])
  }))

test("with a schema that changes values, its input type is sent and its output type is read", () =>
  inWorld(async (_t, client) => {
    const visits = topic("t", {
      key: string,
      value: json(
        v.object({
          at: v.pipe(
            v.string(),
            v.isoTimestamp(),
            v.transform((text) => new Date(text)),
          ),
        }),
      ),
    })
    const at = "2026-03-01T10:00:00.000Z"
    await visits.send(client.producer(), { value: { at } })
    // @ts-expect-error a Date is what is read, and the schema does not take it
    await assert.rejects(visits.send(client.producer(), { value: { at: new Date(at) } }), /at: .*Expected string/)
    const read: (Date | undefined)[] = []
    for await (const { value } of visits.read(client.consumer({ topics: ["t"], from: "earliest" }))) {
      read.push(value?.at)
      break
    }
    assert.deepEqual(read, [new Date(at)])
  }))

test("a topic whose types are the same in both directions needs only two type arguments", () => {
  const named: Topic<string, Order> = topic<string, Order>("t", { key: string, value: json<Order>() })
  const withSchema: Topic<string, Order> = topic("t", { key: string, value: json<Order>(orderSchema) })
  const perhaps: Codec<Order> = json(named === undefined ? orderSchema : undefined)
  const inline: Topic<string, Order> = topic("t", {
    key: string,
    value: { decode: (stored) => JSON.parse(String(stored)) as Order, encode: (order) => String(order.id) },
  })
  const record: TypedProducerRecord<string, Order> = { value: { id: 1, item: "pen" } }
  for (const each of [named, withSchema, inline, topic("t", { key: string, value: perhaps })]) each.encode(record)
  // @ts-expect-error an order has an id
  named.encode({ value: { item: "pen" } })
})

test("a value that does not match the schema is not sent, and the error names the topic and the field", () =>
  inWorld(async (t, client) => {
    const producer = client.producer()
    await assert.rejects(orders.send(producer, { value: { id: "1" } as never }), (error: unknown) => {
      assert.ok(error instanceof CodecError)
      assert.equal(error.message, "the value of a record for t cannot be encoded: id: must be a number")
      return error.code === "INVALID_RECORD" && !error.retriable
    })
    assert.deepEqual(await t.readAll(), [])
  }))

test("a record that cannot be decoded ends each iteration with an error that has its offset, until a seek past it", () =>
  inWorld(async (_t, client) => {
    const producer = client.producer()
    await producer.send({ topic: "t", value: "no JSON" })
    await orders.send(producer, { value: { id: 2, item: "ink" } })
    const consumer = client.consumer({ topics: [orders.name], from: "earliest" })
    const throwing = () => {
      throw new Error("the reader of errors has failed")
    }
    await assert.rejects(take(orders.read(consumer, { onInvalid: throwing }), 1), /reader of errors/)
    for (const _ of [1, 2])
      await assert.rejects(take(orders.read(consumer), 1), (error: unknown) => {
        assert.ok(error instanceof CodecError)
        assert.match(
          error.message,
          /^the value of the record at offset 0 of t-0 cannot be decoded: .*To skip this record, seek to offset 1$/,
        )
        return error.record?.value?.toString() === "no JSON"
      })
    assert.equal(consumer.position("t", 0), 0n)
    consumer.seek("t", 0, 1n)
    assert.deepEqual(await take(orders.read(consumer), 1), [{ id: 2, item: "ink" }])
  }))

test("with onInvalid, records that cannot be decoded are reported and skipped", () =>
  inWorld(async (_t, client) => {
    const producer = client.producer()
    const numbers = topic("t", { key: bytes, value: json<number>() })
    for (const value of ["1", "{", "2"]) await producer.send({ topic: "t", value })
    const invalid: string[] = []
    const consumer = client.consumer({ topics: ["t"], from: "earliest" })
    const read = numbers.read(consumer, { onInvalid: ({ record }) => void invalid.push(String(record?.offset)) })
    assert.deepEqual(await take(read, 2), [1, 2])
    assert.deepEqual(invalid, ["1"])
  }))

test("a signal ends the reading of a topic", () =>
  inWorld(async (t, client) => {
    await orders.send(client.producer(), { value: { id: 1, item: "ink" } })
    const stop = new AbortController()
    const consumer = client.consumer({ topics: [orders.name], from: "earliest" })
    const seen: unknown[] = []
    const reading = (async () => {
      for await (const { value } of orders.read(consumer, { signal: stop.signal })) seen.push(value?.id)
    })()
    await t.passTime(1_000)
    stop.abort()
    await reading
    assert.deepEqual(seen, [1])
  }))

test("records are sent in the order of the calls, also if an earlier one takes longer to encode", () =>
  inWorld(async (t, client) => {
    const producer = client.producer()
    let finish = () => {}
    const slow: Codec<string> = {
      encode: (value) => (value === "slow" ? new Promise((resolve) => (finish = () => resolve(value))) : value),
      decode: (value) => value.toString(),
    }
    const texts: Topic<string, string> = topic("t", { key: string, value: slow })
    const sent = ["slow", "fast", "faster"].map((value) => texts.send(producer, { value }))
    await t.passTime(10)
    finish()
    await Promise.all(sent)
    assert.deepEqual(await t.readAll(), ["slow", "fast", "faster"])
  }))

test("bytes that are not UTF-8 are an error, but an encoded replacement character is not", async () => {
  assert.equal(await string.decode(Buffer.from("a\ufffdb")), "a\ufffdb")
  assert.throws(() => string.decode(Buffer.from([0x61, 0xff])), /UTF-8/)
})

test("a value that cannot be written as JSON is not sent", () => {
  assert.throws(() => json().encode(undefined), /JSON has no undefined/)
})

test("a codec gets its topic and the headers only through inTopic, and no second argument otherwise", async () => {
  const count: Codec<string> = { encode: (...given) => `${given.length}`, decode: (...given) => `${given.length}` }
  const placed: Codec<string> = {
    ...string,
    inTopic: ({ topic, part }) => ({
      encode: (_value, headers) => `${topic} ${part} ${JSON.stringify(headers)}`,
      decode: (_bytes, headers) => headers[0]!.key,
    }),
  }
  const both = topic("t", { key: count, value: placed })
  const sent = await both.encode({ key: "k", value: "v", headers: { h: "1" } })
  assert.deepEqual([sent.key, sent.value], ["1", 't value {"h":"1"}'])
  const [data, headers] = [Buffer.from("x"), [{ key: "h", value: null }]]
  const read = await both.decode({
    topic: "t",
    partition: 0,
    offset: 0n,
    timestamp: 0,
    key: data,
    value: data,
    headers,
  })
  assert.deepEqual([read.key, read.value], ["1", "h"])
})
