/** Tests of methods of the client and the test broker that other tests reach only through commands. */
import assert from "node:assert/strict"
import { test } from "node:test"
import { hangMs } from "../../../verify/harness/until.js"
import { copy } from "../../streams/runtime/fixtures/topologies.js"
import { createBroker, simulate } from "./index.js"

test("the admin lists users, and lists, renews and expires delegation tokens", async () => {
  await using broker = await createBroker({
    users: { root: { password: "secret", superUser: true } },
    settings: { "delegation.token.secret.key": "key" },
  })
  const admin = broker.client({ sasl: broker.sasl("root") }).admin()
  const users = await admin.describeUsers(["root", "nobody"])
  assert.deepEqual(
    users.map(({ error }) => error?.code),
    [undefined, "RESOURCE_NOT_FOUND"],
  )
  const token = await admin.createDelegationToken()
  const { expiresMs } = await admin.renewDelegationToken(token.hmac, { periodMs: 3_600_000 })
  assert.ok(expiresMs < token.expiresMs)
  assert.deepEqual(await admin.describeDelegationTokens(), [{ ...token, expiresMs }])
  await admin.expireDelegationToken(token.hmac)
  assert.deepEqual(await admin.describeDelegationTokens(), [])
})

test("abortHangingTransactions lets readers of committed records continue", async () => {
  await using broker = await createBroker({ topics: { t: 1 } })
  const client = broker.client()
  const partition = { topic: "t", partition: 0 }
  const transaction = await client.producer({ transactionalId: "hanging", transactionTimeout: 900_000 }).begin()
  await transaction.send({ topic: "t", value: "open" })
  await broker.produce("t", "later")
  const [found] = await client.admin().describeProducers([partition])
  assert.ok(found !== undefined && found.error === undefined)
  await client.admin().abortHangingTransactions([{ ...partition, ...found.producers[0]! }])
  const records = await broker.records("t", { isolationLevel: "read_committed" })
  assert.deepEqual(
    records.map(({ value }) => String(value)),
    ["later"],
  )
})

test("describeDeliveries counts what the workers of a queue have done", async () => {
  await simulate({ seed: 1, topics: { t: 1 } }, async (world) => {
    await using client = world.client()
    await client.producer().sendAll(["a", "b", "c"].map((value) => ({ topic: "t", value })))
    const [first, second] = await client
      .queue({ group: "g", topics: ["t"], from: "earliest" })
      .receive({ max: 3, wait: "30s" })
    await Promise.all([first!.accept(), second!.reject()])
    const [found] = await client.admin().describeDeliveries("g")
    assert.deepEqual([found?.delivered, found?.accepted, found?.rejected, found?.locked], [3, 1, 1, 1])
  })
})

test("a read-only topic refuses records until it is writable again", async () => {
  await using broker = await createBroker({ topics: { t: 1 } })
  const { mirrors } = broker.client().admin()
  assert.equal(await mirrors.isSupported(), true)
  await mirrors.setReadOnly(["t"], true)
  await assert.rejects(broker.produce("t", "refused"), { name: "BrokerError" })
  await mirrors.setReadOnly(["t"], false)
  await broker.produce("t", "stored")
  assert.equal((await broker.records("t")).length, 1)
})

test("keepAlive keeps the partitions of a consumer that does not poll", async () => {
  await simulate({ seed: 1, topics: { t: 1 } }, async (world) => {
    await using client = world.client()
    const pass = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))
    await client.producer().send({ topic: "t", value: "a" })
    const consumer = client.consumer({ group: "g", topics: ["t"], from: "earliest", maxPollInterval: 10_000 })
    await consumer.poll({ timeout: 30_000 })
    for (let round = 0; round < 4; round++) {
      await pass(5_000)
      consumer.keepAlive()
    }
    assert.equal(consumer.awaitedForMs("t", 0), 0)
    await pass(20_000)
    assert.equal(consumer.awaitedForMs("t", 0), Number.POSITIVE_INFINITY)
  })
})

test("the registry's client finds the versions of an id, and the schemas that refer to a version", async () => {
  await using broker = await createBroker({ registry: true })
  const { registry } = broker
  const part = await registry.register("part", { schemaType: "AVRO", schema: '{"type":"fixed","name":"P","size":1}' })
  const references = [{ name: "P", subject: "part", version: 1 }]
  const list = await registry.register("list", {
    schemaType: "AVRO",
    schema: '{"type":"array","items":"P"}',
    references,
  })
  assert.deepEqual(await registry.versionsWithId(part), [{ subject: "part", version: 1 }])
  assert.deepEqual(await registry.referencedBy("part", 1), [list])
})

test("a stream application that processes records knows the partitions of its own topics", async () => {
  await using broker = await createBroker({ topics: { lines: 2, copies: 1, other: 1 } })
  const { app } = await broker.streams(
    copy((value) => value),
    { group: "copy" },
  )
  await broker.produce("lines", "a")
  await broker.until.records("copies", 1, { timeout: hangMs })
  assert.deepEqual(
    ["lines", "copies", "other"].map((topic) => app.partitionCount(topic)),
    [2, 1, undefined],
  )
})

test("diskOf slows the disk of one broker and no other", async () => {
  await using broker = await createBroker({ brokers: 3, clock: "manual" })
  const client = broker.client()
  await client.admin().createTopics([{ name: "t", assignments: [[1], [2]] }])
  const producer = client.producer({ linger: 0 })
  await producer.sendAll([0, 1].map((partition) => ({ topic: "t", partition, value: "first" })))
  broker.diskOf(1).slow(200)
  const stored: number[] = []
  const sent = [0, 1].map((partition) =>
    producer.send({ topic: "t", partition, value: "v" }).then(() => stored.push(partition)),
  )
  await broker.clock.advance(100)
  assert.deepEqual(stored, [1])
  await broker.clock.advance(5_000)
  await Promise.all(sent)
})
