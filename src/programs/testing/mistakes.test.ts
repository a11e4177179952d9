import assert from "node:assert/strict"
import { test } from "node:test"
import { hangMs } from "../../../verify/harness/until.js"
import { bytes, type Codec, json, type ProducerRecord, schema, string, topic } from "../../client/index.js"
import { Kafka } from "../../client/kafkajs/index.js"
import { testTopology, topology } from "../../streams/index.js"
import { createBroker } from "./index.js"

const orders = topic("orders", { key: string, value: json<{ id: number }>() })
const refusal = (message: RegExp) => ({ name: "ConfigError", stored: "no", message })

class Order {
  readonly id = 1
}

test("an unknown field, a missing value and a time in another unit are refused in each way of sending", async () => {
  await using broker = await createBroker({ topics: { orders: 1 } })
  const client = broker.client()
  const producer = client.producer()
  const transactional = client.producer({ transactionalId: "shop" })
  const app = topology()
  app.stream(orders).to(topic("copies", orders.codecs))
  const ways: readonly ((record: never) => Promise<unknown>)[] = [
    (record) => producer.send(record),
    (record) => producer.sendAll([{ topic: "orders", value: "valid" }, record]),
    (record) => orders.send(producer, record),
    (record) => broker.produce("orders", record),
    (record) => broker.produce(orders, record),
    (record) => transactional.transaction((open) => open.send(record)),
    (record) => transactional.transaction((open) => orders.send(open, record)),
    (record) => testTopology(app).send(orders, record),
  ]
  const nowMs = Math.floor(broker.clock.nowMs)
  const seconds = Math.floor(nowMs / 1000)
  const mistakes: readonly (readonly [object, RegExp])[] = [
    [{ messages: [{ value: "tea" }] }, /messages: /],
    [{ value: "tea", headers: new Headers({ a: "1" }) }, /headers: .*Headers is neither/],
    [{ value: "tea", delay: nowMs + 1000 }, /delay: \d+ looks like a time/],
    [{ value: "tea", notBefore: 60_000 }, /notBefore: \d+ looks like a duration/],
    [{ value: "tea", delayMs: 60_000 }, /delayMs: a record has no such field. Its fields are .*\bdelay\b/],
    [{ value: "tea", partition: 0, offset: 7n }, /offset: .*pick \{ topic, key, value, headers \}/],
    [Object.assign(new Order(), { value: null }), /id: /],
    [{ key: "ann" }, /value: .*null/],
    [{ key: "ann", value: undefined }, /value: .*null/],
    [{ value: "tea", timestamp: seconds }, /timestamp: \d+ looks like seconds/],
    [{ value: "tea", timestamp: nowMs * 1000 }, /timestamp: \d+ looks like microseconds/],
    [{ value: "tea", notBefore: seconds }, /notBefore: \d+ looks like seconds/],
    [{ value: "tea", notBefore: new Date(seconds) }, /notBefore: \d+ looks like seconds/],
    [{ value: "tea", notBefore: nowMs * 1000 }, /notBefore: \d+ looks like microseconds/],
  ]
  for (const send of ways)
    for (const [fields, message] of mistakes)
      await assert.rejects(send({ topic: "orders", ...fields } as never), message)
  assert.deepEqual(await broker.records("orders"), [])
})

test("a program may reuse its record, headers, buffer and array as soon as a send returns", async () => {
  await using broker = await createBroker({ registry: true, topics: { raw: 1, typed: 1, avro: 1 } })
  await using client = broker.client()
  const producer = client.producer()
  const typed = topic("typed", {
    key: bytes,
    value: json({ "~standard": { version: 1, vendor: "any", validate: (value) => ({ value }) } }),
  })
  const fields = [{ name: "n", type: "int" }]
  const codec = schema<{ n: number }>({
    registry: broker.registry,
    avro: JSON.stringify({ type: "record", name: "N", fields }),
  })
  const avro = topic("avro", { key: bytes, value: codec })
  const [key, headers, value, batch] = [Buffer.alloc(1), { n: "" }, { n: 0 }, [] as ProducerRecord[]]
  const record = { topic: "raw", key, headers, value: "" }
  const sends = [0, 1, 2].map((n) => {
    key[0] = value.n = n
    record.value = headers.n = `${n}`
    batch.push(record)
    const all = producer.sendAll(batch)
    batch.length = 0
    return Promise.all([
      all,
      typed.send(producer, { key, value, headers }),
      avro.send(producer, { key, value, headers }),
    ])
  })
  assert.deepEqual(
    (await Promise.all(sends)).map(([all]) => all.length),
    [1, 1, 1],
  )
  for (const [name, read] of [
    ["raw", undefined],
    ["typed", typed],
    ["avro", avro],
  ] as const) {
    const found: string[] = []
    for await (const each of client.consumer({ topics: [name], until: "latest" })) {
      const n = read ? ((await read.decode(each)).value as { n: number }).n : each.value
      found.push(`${each.key![0]}${each.headers[0]!.value}${n}`)
    }
    assert.deepEqual(found, ["000", "111", "222"], name)
  }
})

test("json() refuses an iterator", () => {
  assert.throws(() => json().encode({ ids: new Map([[1, 2]]).keys() }), /\/ids: JSON has no .*Iterator/)
})

test("half of a surrogate pair is refused, except by the API of kafkajs", async () => {
  await using broker = await createBroker({ port: 0, topics: { orders: 1 } })
  const half = "🍵".slice(1)
  await using client = broker.client()
  await assert.rejects(client.producer().send({ topic: "orders", value: half }), /value: .*surrogate pair/)
  await assert.rejects(client.producer().send({ topic: "orders", key: half, value: "" }), /key: .*surrogate pair/)
  const producer = new Kafka({ brokers: [broker.bootstrap], logLevel: 0 }).producer()
  await producer.connect()
  await producer.send({ topic: "orders", messages: [{ key: half, value: half }] })
  await producer.disconnect()
  assert.equal((await broker.records("orders")).length, 1)
})

test("an unknown field that is undefined counts as absent", async () => {
  await using broker = await createBroker({ topics: { orders: 1 } })
  await broker.produce("orders", { value: "tea", note: undefined } as never)
  assert.equal((await broker.records("orders")).length, 1)
})

test("the API of kafkajs sends any timestamp, and a stream application copies it", async () => {
  await using broker = await createBroker({ port: 0, topics: { orders: 1, copies: 1 } })
  const times = [1.8e9, 1.8e9 + 1]
  const producer = new Kafka({ brokers: [broker.bootstrap], logLevel: 0 }).producer()
  await producer.connect()
  await producer.send({
    topic: "orders",
    messages: times.map((time) => ({ key: "a", value: "{}", timestamp: `${time}` })),
  })
  await producer.disconnect()
  const app = topology()
  app.stream(orders).repartition().toTable({ order: "arrival" }).toStream().to(topic("copies", orders.codecs))
  await broker.streams(app, { group: "copy" })
  await broker.until.records("copies", 1, { timeout: hangMs })
  assert.ok(times.includes((await broker.records("copies"))[0]!.timestamp))
})

test("something that is not a record is refused by a typed topic and by the test broker", async () => {
  await using broker = await createBroker({ topics: { orders: 1 } })
  const producer = broker.client().producer()
  for (const given of [undefined, null, 7, Buffer.from("tea"), new Map([["value", "tea"]])]) {
    await assert.rejects(orders.send(producer, given as never), refusal(/is not a record/))
    await assert.rejects(broker.produce("orders", given as never), refusal(/is not a record/))
  }
  assert.deepEqual(await broker.records("orders"), [])
})

test("sendAll refuses one record instead of an array", async () => {
  await using broker = await createBroker({ topics: { orders: 1 } })
  const producer = broker.client().producer()
  const record = { topic: "orders", value: "tea" } as never
  await assert.rejects(producer.sendAll(record), refusal(/^records: /))
  await assert.rejects(producer.sendAllSettled(record), refusal(/^records: /))
})

test("only null is a tombstone in a typed topic", async () => {
  await using broker = await createBroker({ topics: { orders: 1 } })
  const producer = broker.client().producer()
  for (const record of [{ key: "ann" }, { key: "ann", value: undefined }])
    await assert.rejects(orders.send(producer, record as never), refusal(/^value: .*null/))
  await orders.send(producer, { key: "ann", value: null })
  assert.equal((await broker.records("orders")).length, 1)
})

test("a codec that returns nothing does not store a tombstone", async () => {
  await using broker = await createBroker({ topics: { orders: 1 } })
  const producer = broker.client().producer()
  for (const encode of [() => undefined, async () => undefined]) {
    const value = { encode, decode: String } as unknown as Codec<string>
    const sent = topic("orders", { key: string, value }).send(producer, { value: "tea" })
    await assert.rejects(sent, { name: "CodecError", stored: "no", message: /returned undefined/ })
  }
  assert.deepEqual(await broker.records("orders"), [])
})

test("an instance of a class may have private fields and getters, also with a delay", async () => {
  class Reminder {
    readonly #text = "pay"
    readonly delay = "1m"
    get topic(): string {
      return "orders"
    }
    get value(): string {
      return this.#text
    }
  }
  await using broker = await createBroker({ topics: { orders: 1 } })
  const producer = broker.client().producer()
  await broker.produce("orders", new Reminder())
  await topic("orders", { key: string, value: string }).send(producer, new Reminder())
  await producer.send(new Reminder())
  const stored = (await broker.records("orders")).map(({ value, headers }) => `${value} ${headers.length}`)
  assert.deepEqual(stored, Array(3).fill("pay 1"))
})

test("a new topic with an unknown field is refused, and a listed topic can be created again", async () => {
  await using broker = await createBroker({ topics: { orders: 2 } })
  const admin = broker.client().admin()
  const mistake = { name: "six", numPartitions: 6 }
  const refused = { name: "ConfigError", message: /^numPartitions: .*\bpartitions\b/ }
  await assert.rejects(admin.createTopics([{ name: "valid" }, mistake]), refused)
  await assert.rejects(broker.createTopics({ six: { numPartitions: 6 } as never }), refused)
  const grown = { name: "orders", count: 3, assignment: [[1]] }
  await assert.rejects(admin.createPartitions([grown]), { name: "ConfigError", message: /^assignment: / })
  const listed = await admin.listTopics()
  assert.deepEqual(
    listed.map(({ name, partitions }) => [name, partitions]),
    [["orders", 2]],
  )
  assert.ifError((await admin.createTopics([{ ...listed[0]!, name: "copy" }]))[0]!.error)
})

test("a typed topic can be passed to createTopics and createPartitions, also with further options", async () => {
  await using broker = await createBroker()
  const admin = broker.client().admin()
  assert.ifError((await admin.createTopics([orders]))[0]!.error)
  assert.ifError((await admin.createTopics([{ ...orders, name: "wide", partitions: 3 }]))[0]!.error)
  assert.ifError((await admin.createPartitions([{ ...orders, count: 2 }]))[0]!.error)
  assert.deepEqual(
    (await admin.listTopics()).map(({ partitions }) => partitions),
    [2, 3],
  )
})
