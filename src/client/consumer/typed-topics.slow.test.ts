import assert from "node:assert/strict"
import { test } from "node:test"
import { type SimulatedWorld, simulate } from "../../programs/testing/index.js"
import { deferred } from "../../core/env/waiting.js"
import { json, string } from "../typed/codecs.js"
import { SchemaRegistryError } from "../schema-errors.js"
import { topic } from "../typed/topic.js"
import type { CodecError } from "../errors.js"

const orders = topic("orders", { key: string, value: json<{ total: number }>() })
const notes = topic("notes", { key: string, value: string })
const [first, second] = ['{"total":1}', '{"total":2}']
const all = { from: "earliest", until: "latest" } as const

const withTopics = async (story: (world: SimulatedWorld) => Promise<void>) =>
  void (await simulate({ seed: 1, topics: { orders: 1, notes: 1, raw: 1, out: 1 } }, story))
const committed = async ({ client }: SimulatedWorld) => (await client().admin().listGroupOffsets("g"))[0]?.offset

test("each topic is decoded with its codecs, and the name of a record's topic narrows its type", () =>
  withTopics(async ({ broker, client }) => {
    await Promise.all([broker.produce("orders", first), broker.produce("notes", "n"), broker.produce("raw", "r")])
    const seen: (number | string)[] = []
    for await (const record of client().consumer({ topics: [orders, notes, "raw"], ...all }))
      if (record.topic === "orders") seen.push(record.value!.total)
      else if (record.topic === "notes") seen.push(record.value!.toUpperCase())
      else seen.push(record.value!.toString("hex"))
    assert.deepEqual(seen.sort(), [1, "72", "N"])
  }))

test("topics with equal codecs can replace each other, and those with other codecs cannot", () => {
  const names = (each: typeof orders) => each.name
  assert.equal(names(topic("returns", orders.codecs)), "returns")
  // @ts-expect-error
  names(notes)
})

test("a poll returns the records before one that cannot be decoded, and never skips that one", () =>
  withTopics(async (world) => {
    await world.broker.produce("orders", first, "damaged", second)
    const consumer = world.client().consumer({ group: "g", topics: [orders], from: "earliest" })
    const totals = async () => (await consumer.poll()).map(({ value }) => value!.total)
    assert.deepEqual(await totals(), [1])
    await world.sleep("10s")
    assert.equal(await committed(world), 0n, "the program may still be processing the first record")
    for (const _ of [1, 2]) await assert.rejects(totals(), (error: CodecError) => error.record?.offset === 1n)
    assert.match(consumer.status.reason!, /offset 1 of orders-0 cannot be decoded/)
    await consumer.commit()
    assert.equal(await committed(world), 1n)
    consumer.seek("orders", 0, 2n)
    assert.deepEqual(await totals(), [2])
    assert.equal(consumer.status.state, "working")
  }))

test("a run ends at a record that cannot be decoded, or sets it aside without a retry", () =>
  withTopics(async (world) => {
    await world.broker.produce("orders", first, "damaged", second)
    const consumer = world.client({ logger: {} }).consumer({ group: "g", topics: [orders], ...all })
    const totals: number[] = []
    await assert.rejects(
      consumer.run(({ value }) => totals.push(value!.total), { retry: {} }),
      { name: "CodecError" },
    )
    assert.equal(await committed(world), 1n)
    await consumer.run(({ value }) => totals.push(value!.total), { retry: { delay: "1 day" }, deadLetterTopic: "out" })
    assert.deepEqual(totals, [1, 2])
    assert.deepEqual(
      (await world.broker.records("out")).map(({ value }) => String(value)),
      ["damaged"],
    )
  }))

test("a run waits while the schema registry is away", () =>
  withTopics(async ({ broker, client }) => {
    await broker.produce("notes", "n")
    let failures = 3
    const decode = (bytes: Buffer) => (failures-- > 0 ? Promise.reject(new SchemaRegistryError("away")) : `${bytes}`)
    const topics = [topic("notes", { key: string, value: { ...string, decode } })]
    const seen: unknown[] = []
    await client({ logger: {} })
      .consumer({ group: "g", topics, ...all })
      .run(({ value }) => seen.push(value), { deadLetterTopic: "out" })
    assert.deepEqual([seen, await broker.records("out")], [["n"], []])
  }))

test("transactions get decoded records, and commit those before one that cannot be decoded", () =>
  withTopics(async (world) => {
    await world.broker.produce("orders", first, second, "damaged", first)
    const client = world.client()
    const consumer = client.consumer({ group: "g", topics: [orders], autoCommit: false, ...all })
    const processing = client.producer({ transactionalId: "x" }).process(consumer, async (records, transaction) => {
      for (const { value } of records) await transaction.send({ topic: "out", value: String(value!.total * 10) })
    })
    await assert.rejects(processing, { name: "CodecError" })
    assert.equal(await committed(world), 2n)
    assert.deepEqual(
      (await world.broker.records("out")).map(({ value }) => String(value)),
      ["10", "20"],
    )
  }))

/** A topic whose codec waits at the value "slow" until the test lets it go on. */
function slowNotes() {
  const [reached, released] = [deferred(), deferred()]
  const decode = async (bytes: Buffer) => {
    if (String(bytes) === "slow") {
      reached.resolve()
      await released.promise
    }
    return String(bytes)
  }
  return { topics: [topic("notes", { key: string, value: { ...string, decode } })], reached, released }
}

test("a close during decoding commits no record that the transaction's handler has not got", () =>
  withTopics(async (world) => {
    await world.broker.produce("notes", "a", "slow")
    const { topics, reached, released } = slowNotes()
    const client = world.client()
    const consumer = client.consumer({ group: "g", topics, autoCommit: false, from: "earliest" })
    const seen: unknown[] = []
    const handler = (records: { value: unknown }[]) => seen.push(...records.map(({ value }) => value))
    const processing = client.producer({ transactionalId: "x" }).process(consumer, handler, { max: 1 })
    await reached.promise
    const closing = client.close()
    released.resolve()
    await Promise.all([processing, closing])
    assert.deepEqual([seen, await committed(world)], [["a"], 1n])
  }))

test("a commit during decoding leaves out the records of that poll, also afterwards", () =>
  withTopics(async (world) => {
    await world.broker.produce("notes", "slow", "b")
    const { topics, reached, released } = slowNotes()
    const consumer = world.client().consumer({ group: "g", topics, from: "earliest" })
    const polled = consumer.poll()
    await reached.promise
    await consumer.commit()
    released.resolve()
    assert.equal((await polled).length, 2)
    await world.sleep("10s")
    assert.equal(await committed(world), 0n)
  }))

test("a seek during decoding decides what that poll returns", () =>
  withTopics(async (world) => {
    await world.broker.produce("notes", "slow", "b")
    const { topics, reached, released } = slowNotes()
    const consumer = world.client().consumer({ topics, from: "earliest" })
    const polled = consumer.poll()
    await reached.promise
    consumer.seek("notes", 0, 1n)
    released.resolve()
    assert.deepEqual(
      (await polled).map(({ value }) => value),
      ["b"],
    )
  }))

test("topics of unknown type give plain records", () =>
  withTopics(async ({ broker, client }) => {
    await broker.produce("raw", "r")
    const [record] = await client()
      .consumer({ group: "g", topics: JSON.parse('["raw"]'), ...all })
      .poll()
    assert.equal(record!.value?.length, 1)
  }))

test("what is neither a name nor a typed topic is refused at once", () =>
  withTopics(async ({ client }) => {
    for (const topics of [[/orders/], "orders", orders])
      assert.throws(() => client().consumer({ group: "g", topics } as never), /^ConfigError: topics: /)
  }))

test("read refuses a consumer that has decoded its records, instead of skipping them as invalid", () =>
  withTopics(async ({ broker, client }) => {
    await broker.produce("orders", first)
    const consumer = client().consumer({ topics: [orders], ...all })
    const reading = orders.read(consumer as never, { onInvalid: () => {} })
    await assert.rejects(reading.next(), { name: "ConfigError", message: /topics: \["orders"\]/ })
  }))
