import assert from "node:assert/strict"
import { test } from "node:test"
import { type Codec, json, string, topic } from "../../client/index.js"
import { createBroker } from "./index.js"

const orders = topic("orders", { key: string, value: json<{ id: number }>() })
const refusal = (message: RegExp) => ({ name: "ConfigError", stored: "no", message })

class Order {
  readonly id = 1
}

test("a record with an unknown field and no value is refused in each way of sending", async () => {
  await using broker = await createBroker({ topics: { orders: 1 } })
  const client = broker.client()
  const producer = client.producer()
  const transactional = client.producer({ transactionalId: "shop" })
  const ways: readonly ((record: never) => Promise<unknown>)[] = [
    (record) => producer.send(record),
    (record) => producer.sendAll([{ topic: "orders", value: "valid" }, record]),
    (record) => orders.send(producer, record),
    (record) => broker.produce("orders", record),
  ]
  for (const send of ways) {
    await assert.rejects(send({ topic: "orders", messages: [{ value: "tea" }] } as never), refusal(/^messages: /))
    await assert.rejects(
      send({ topic: "orders", value: undefined, delayMs: 60_000 } as never),
      refusal(/^delayMs: a record has no such field. Its fields are .*\bdelay\b/),
    )
    await assert.rejects(send({ topic: "orders", body: undefined } as never), refusal(/^body: /))
    await assert.rejects(send(Object.assign(new Order(), { topic: "orders" }) as never), refusal(/^id: /))
  }
  const mistake = { topic: "orders", vaule: "tea" }
  assert.equal((await producer.sendAllSettled([mistake])).failed.size, 1)
  await assert.rejects(
    transactional.transaction((open) => open.send(mistake)),
    /vaule: /,
  )
  await assert.rejects(
    transactional.transaction((open) => open.sendAll([mistake])),
    /vaule: /,
  )
  await assert.rejects(
    transactional.transaction((open) => orders.send(open, mistake as never)),
    /vaule: /,
  )
  assert.deepEqual(await broker.records("orders"), [])
})

test("a record with a value is stored in each way of sending, with one warning for each unknown field", async () => {
  await using broker = await createBroker({ topics: { orders: 1 } })
  const warnings: string[] = []
  const client = broker.client({ logger: { warn: (line: string) => void warnings.push(line) } })
  const transactional = client.producer({ transactionalId: "shop" })
  const ways: Record<string, (record: never) => Promise<unknown>> = {
    send: (record) => client.producer().send(record),
    sendAll: (record) => client.producer().sendAll([record]),
    sendAllSettled: (record) => client.producer().sendAllSettled([record]),
    typed: (record) => orders.send(client.producer(), record),
    transaction: (record) => transactional.transaction((open) => open.send(record)),
    typedTransaction: (record) => transactional.transaction((open) => orders.send(open, record)),
  }
  for (const [name, send] of Object.entries(ways))
    for (const value of ["tea", null]) await send({ topic: "orders", value, [name]: 1 } as never)
  await broker.produce("orders", { value: "tea", id: 1 } as never)
  assert.equal((await broker.records("orders")).length, 13)
  assert.deepEqual(
    warnings.map((line) => line.split(": a record has no such field")[0]),
    Object.keys(ways),
  )
})

test("a client warns once of an omitted value, and not of null", async () => {
  await using broker = await createBroker({ topics: { orders: 1 } })
  const warnings: string[] = []
  const client = broker.client({ logger: { warn: (line: string) => void warnings.push(line) } })
  await client.producer().send({ topic: "orders", key: "a", value: null })
  assert.deepEqual(warnings, [])
  for (const key of ["b", "c"]) await client.producer().send({ topic: "orders", key })
  assert.match(warnings.join("\n"), /^value: a record for orders has none.*value: null[^\n]*$/)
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

test("a record of a producer without a value is a tombstone, and unknown fields without a value are ignored", async () => {
  await using broker = await createBroker({ topics: { orders: 1 } })
  const producer = broker.client().producer()
  await producer.send({ topic: "orders", key: "ann" })
  await producer.send({ topic: "orders", key: "ann", value: undefined, note: undefined } as never)
  await broker.produce("orders", { key: "ann" })
  assert.deepEqual(
    (await broker.records("orders")).map(({ value }) => value),
    [null, null, null],
  )
})

test("records that a consumer or a queue has read can be sent again, also with types", async () => {
  const configs = { "message.timestamp.type": "LogAppendTime" }
  await using broker = await createBroker({ topics: { orders: { configs } } })
  const client = broker.client()
  const producer = client.producer()
  await orders.send(producer, { key: "ann", value: { id: 1 }, headers: { from: "shop" } })
  const [read] = await client.consumer({ topics: ["orders"], from: "earliest" }).poll()
  const [job] = await client.queue({ group: "jobs", topics: ["orders"], from: "earliest" }).receive()
  for (const record of [read!, job!.record]) {
    assert.equal(record.timestampType, "LogAppendTime")
    await producer.send(record)
    await orders.send(producer, await orders.decode(record))
    await broker.produce("orders", record)
  }
  const stored = (await broker.records("orders")).map(({ key, value, headers }) => `${key} ${value} ${headers[0]!.key}`)
  assert.deepEqual(stored, Array(7).fill('ann {"id":1} from'))
})

test("an instance of a class may have its own fields and getters, also with a delay", async () => {
  class Reminder {
    readonly text = "pay"
    readonly delay = "1m"
    get topic(): string {
      return "orders"
    }
    get value(): string {
      return this.text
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
