import assert from "node:assert/strict"
import { test } from "node:test"
import { connectionIdleMsMax } from "../core/net/peer-connection.js"
import { type BrokerWorld, brokerPort, inBrokerWorld } from "../programs/node/fixtures/broker-world.js"
import { Errors } from "../core/protocol/errors.js"
import { ClientCore } from "./core.js"
import { topicIdleMsMax } from "./cluster/topic-interest.js"
import { simulate } from "../programs/testing/index.js"

const withClient = (story: (t: BrokerWorld, client: ClientCore, warnings: string[]) => Promise<void>): Promise<void> =>
  inBrokerWorld(
    async (t) => {
      await t.createTopic("t")
      const warnings: string[] = []
      const logger = { warn: (line: string) => void warnings.push(line) }
      const client = new ClientCore(t.clients.env, {
        bootstrap: `${t.node.address}:${brokerPort}`,
        requestTimeout: requestTimeoutMs,
        logger,
      })
      await story(t, client, warnings)
      await client.close()
    },
    { settings: { "transaction.state.log.num.partitions": "1", "offsets.topic.num.partitions": "1" } },
  )

const requestTimeoutMs = 10_000
const record = { topic: "t", value: "v" }
const large = { topic: "t", value: Buffer.alloc(500_000) }
const exists = async (t: BrokerWorld): Promise<boolean> =>
  (await t.metadata(["t"])).topics[0]!.errorCode === Errors.NONE

/** The present connections stay open, and carry nothing more. */
async function forgetConnections(t: BrokerWorld): Promise<void> {
  for (const connection of t.world.network.connections) connection.pause()
  t.client = await t.connect()
}

/** 20 KB per second: a large record takes 25 s. */
const slowDown = (t: BrokerWorld): unknown =>
  Object.assign(t.world.network.options, { sendNsPerByte: 50_000, chunkBytesMax: 4096 })

async function tookMs(t: BrokerWorld, work: Promise<unknown>): Promise<number> {
  const beganMs = t.world.nowMs
  await work
  return t.world.nowMs - beganMs
}

test("a client does not create a deleted topic again, and does not ask for it repeatedly", () =>
  withClient(async (t, client) => {
    const producer = client.producer()
    await producer.send(record)
    await t.deleteTopic("t")
    await producer.send({ topic: "other", value: "v" })
    await t.passTime(2000)
    const { views } = client.cluster
    await t.passTime(10_000)
    assert.deepEqual([await exists(t), client.cluster.views], [false, views])
    await assert.rejects(producer.send(record), { code: "TIMED_OUT", stored: "no" })
    await t.createTopic()
    await producer.send(record)
    // This time, the client learns of the deletion from the response to its record.
    assert.equal(await t.deleteTopic("t"), Errors.NONE)
    await assert.rejects(producer.send(record), { code: "TIMED_OUT" })
    assert.equal(await exists(t), false)
  }))

test("interest in a topic ends with its last user, and after an idle time", () =>
  withClient(async (t, client) => {
    const asked = async (): Promise<string[]> => {
      client.cluster.refresh()
      await t.passTime(2000)
      return client.cluster.interest.names().sort()
    }
    const producer = client.producer()
    await producer.sendAll([record, { topic: "closed", value: "v" }])
    await client.producer().send({ topic: "idle", value: "v" })
    const consumer = client.consumer({ topics: ["t"], maxWait: 20_000 })
    const member = client.consumer({ topics: ["of-group"], group: "g", from: "latest" })
    await member.poll({ timeout: 5000 })
    await Promise.all([producer.close(), member.close()])
    assert.deepEqual(await asked(), ["idle", "t"])
    await t.passTime(topicIdleMsMax)
    assert.deepEqual(await asked(), ["t"])
    await consumer.close()
    assert.deepEqual(await asked(), [])
  }))

for (const [idleMs, withinMs] of [
  [3000, 6000],
  [connectionIdleMsMax, 500],
] as const)
  test(`connections that are forgotten after ${idleMs} ms delay a call by less than ${withinMs} ms, without duplicates`, () =>
    withClient(async (t, client) => {
      const [admin, plain, transactional] = [
        client.admin(),
        client.producer(),
        client.producer({ transactionalId: "id" }),
      ]
      const calls = [
        () => admin.listTopics(),
        () => plain.send(record),
        () => transactional.transaction((open) => open.send(record)),
      ]
      for (const call of calls) {
        await call()
        await t.passTime(idleMs + 1)
        await forgetConnections(t)
        assert.ok((await tookMs(t, call())) < withinMs, String(call))
      }
      assert.equal((await t.readAll()).filter((value) => value === "v").length, 4)
    }))

test("a broker that is slow after a pause keeps its connection", () =>
  withClient(async (t, client, warnings) => {
    const producer = client.producer()
    await producer.send(record)
    for (const delay of [() => t.disk.hang(5000), () => t.node.pause(3000)]) {
      await t.passTime(3000)
      delay()
      await producer.send(record)
    }
    assert.deepEqual(warnings, [])
  }))

test("uploads and downloads that make progress outlast requestTimeout, but not deliveryTimeout", () =>
  withClient(async (t, client, warnings) => {
    slowDown(t)
    const producer = client.producer({ compression: "none" })
    assert.ok((await tookMs(t, producer.send(large))) > 2 * requestTimeoutMs)
    const consumer = client.consumer({ topics: ["t"], from: "earliest" })
    assert.equal((await consumer.poll({ timeout: 28_000 })).length, 1)
    assert.deepEqual(warnings, [])
    const hurried = client.producer({ compression: "none", deliveryTimeout: 12_000 })
    assert.ok((await tookMs(t, assert.rejects(hurried.send(large), /deliveryTimeout/))) < 13_000)
  }))

test("a download that stops ends requestTimeout after its last byte, and the log says why", () =>
  withClient(async (t, client, warnings) => {
    await client.producer({ compression: "none" }).send(large)
    slowDown(t)
    await client.consumer({ topics: ["t"], from: "earliest" }).poll({ timeout: 24_000 })
    await forgetConnections(t)
    await t.passTime(requestTimeoutMs + 1000)
    assert.match(warnings[0] ?? "", /did not complete its response to Fetch/)
  }))

test("an upload whose progress cannot be seen gets more time after a time-out, and is stored once", async () => {
  await simulate({ seed: 1, topics: { t: 1 } }, async ({ broker, client }) => {
    broker.faults.on({ api: "Produce" }, { delayMs: 45_000 })
    const { offset } = await client()
      .producer({ compression: "none" })
      .send({ topic: "t", value: Buffer.alloc(50_000) })
    assert.equal(offset, 0n)
  })
})

test("the check of an idle connection does not use up a fault that a test has set for its next request", async () => {
  await simulate({ seed: 1, topics: { t: 1 } }, async ({ broker, client }) => {
    const producer = client().producer()
    await producer.send(record)
    await broker.clock.advance(5000)
    broker.faults.on({ clientId: "ottla", nth: 1 }, { error: "INVALID_RECORD" })
    await assert.rejects(producer.send(record), { code: "INVALID_RECORD" })
  })
})
