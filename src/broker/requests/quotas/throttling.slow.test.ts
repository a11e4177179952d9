import assert from "node:assert/strict"
import { test } from "node:test"
import type { Admin } from "../../../client/admin/admin.js"
import { inAdminWorld, inThreeNodes, refusal } from "../../../client/admin/fixtures/admin-world.js"
import type { QuotaChange } from "../../../client/admin/quotas.js"
import { WireClient } from "../../../core/net/wire-client.js"
import { type BrokerWorld, produceRequest, recordsIn } from "../../../programs/node/fixtures/broker-world.js"
import { Errors } from "../../../core/protocol/errors.js"
import { apiVersions } from "../../../core/protocol/messages/api-versions.js"
import { createTopics } from "../../../core/protocol/messages/create-topics.js"
import { fetch } from "../../../core/protocol/messages/fetch.js"
import { produce } from "../../../core/protocol/messages/produce.js"
import { listedMs } from "./client-quotas.js"

const set = async (admin: Admin, entity: QuotaChange["entity"], values: QuotaChange["values"]) =>
  assert.ifError((await admin.alterQuotas([{ entity, values }]))[0]!.error)
const near = (value: number, expected: number) =>
  assert.ok(Math.abs(value / expected - 1) <= 0.05, `${value} is not within 5 % of ${expected}`)
const value = "x".repeat(10_000)

test("an entity with a wrong value gets none of its changes", () =>
  inAdminWorld(async (_t, admin) => {
    for (const producer_byte_rate of [0, -1, 1.5, Number.NaN, Number.POSITIVE_INFINITY]) {
      const [result] = await admin.alterQuotas([
        { entity: { user: "u" }, values: { request_percentage: 1, producer_byte_rate } },
      ])
      assert.match(refusal(result), /^INVALID_REQUEST.*producer_byte_rate/)
    }
    assert.deepEqual(await admin.describeQuotas(), [])
  }))

test("four producers get equal parts of their quota, and are listed while they are throttled", () =>
  inAdminWorld(async (t, admin) => {
    await set(admin, { clientId: "test" }, { producer_byte_rate: 400_000 })
    const endMs = t.world.nowMs + 10_000
    await Promise.all(
      [0, 1, 2, 3].map(async () => {
        const client = await t.connect()
        let count = 0
        for (; t.world.nowMs < endMs; count++) await t.produce(value, { client })
        near(count, 100)
      }),
    )
    const listed = async () => (await admin.listThrottledClients()).flatMap((each) => (each.error ? [] : each.clients))
    near((await listed())[0]!.rate, 400_000)
    await t.passTime(listedMs + 1000)
    assert.deepEqual(await listed(), [])
  }))

test("the response is sent at once, and the next request waits, also after a restart", () =>
  inAdminWorld(async (t, admin) => {
    await set(admin, { user: null }, { producer_byte_rate: 100 })
    await t.restart()
    const beganMs = t.world.nowMs
    near((await t.client.send(produce, 12, produceRequest(value))).throttleTimeMs, 100_000)
    assert.ok(t.world.nowMs - beganMs < 200)
    await t.metadata([])
    near(t.world.nowMs - beganMs, 100_000)
  }))

for (const acks of [0, -1])
  test(`pipelined requests with acks=${acks} start at the rate of the quota`, () =>
    inAdminWorld(async (t, admin) => {
      await set(admin, { user: "ANONYMOUS" }, { producer_byte_rate: 100_000 })
      const client = await t.connect()
      const request = produceRequest(value, { acks })
      const sent = Array.from({ length: 200 }, () =>
        acks === 0 ? client.post(produce, 12, request) : client.send(produce, 12, request),
      )
      await t.passTime(10_000)
      near((await t.offsetAt(-1)).offset, 100)
      await Promise.all(sent)
    }))

const fetchAt = (client: WireClient, fetchOffset: number, sessionId = 0, sessionEpoch = 0) =>
  client.send(
    fetch,
    12,
    fetch.request.create({
      sessionId,
      sessionEpoch,
      topics: [{ topic: "t", partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1 << 20 }] } as never],
    }),
  )

test("a fetch session returns all records at the rate of the quota, and a new connection does not avoid the wait", () =>
  inAdminWorld(async (t, admin) => {
    for (let count = 0; count < 200; count++) await t.produce(value)
    await set(admin, { clientId: null }, { consumer_byte_rate: 100_000 })
    const beganMs = t.world.nowMs
    for (let offset = 0, sessionId = 0, epoch = 0; offset < 200; epoch++) {
      const answer = await fetchAt(t.client, offset, sessionId, epoch)
      const { offsets } = recordsIn(answer.responses[0]!.partitions[0]!.records)
      assert.equal(offsets[0], offset)
      offset += offsets.length
      sessionId = answer.sessionId
    }
    near(t.world.nowMs - beganMs, 20_000)
    const { responses, throttleTimeMs } = await fetchAt(await t.connect(), 0)
    assert.ok(responses.length === 0 && throttleTimeMs > 0)
  }))

test("followers are not throttled by default quotas", () =>
  inThreeNodes(async (t, admin, client) => {
    await set(admin, { user: null }, { consumer_byte_rate: 1, controller_mutation_rate: 0.001 })
    await admin.createTopics([{ name: "t" }])
    const beganMs = t.world.nowMs
    const producer = client.producer({ transactionalId: "tx" })
    for (let count = 0; count < 5; count++) await producer.transaction((tx) => tx.send({ topic: "t", value }))
    assert.ok(t.world.nowMs - beganMs < 5000)
  }))

test("mutations through all brokers share a quota: new versions are refused, and old ones wait", () =>
  inThreeNodes(async (t, admin) => {
    await set(admin, { clientId: "test" }, { controller_mutation_rate: 0.1 })
    await t.passTime(1000)
    const create = async (id: number, version: number) => {
      const client = await WireClient.connect(t.clients.env.network, { host: t.addressOf(id), port: 9092 })
      const topic = { name: `t${id}`, numPartitions: 5, replicationFactor: 1, assignments: [], configs: [] }
      const { topics, throttleTimeMs } = await client.send(createTopics, version, { topics: [topic], timeoutMs: 1000 })
      return { client, errorCode: topics[0]!.errorCode, throttleTimeMs }
    }
    const [first, refused, old] = [await create(1, 7), await create(2, 7), await create(3, 5)]
    assert.deepEqual([first.errorCode, refused.errorCode, old.errorCode], [0, Errors.THROTTLING_QUOTA_EXCEEDED, 0])
    near(refused.throttleTimeMs, 39_000)
    const beganMs = t.world.nowMs
    await old.client.send(apiVersions, 0, apiVersions.request.create())
    near(t.world.nowMs - beganMs, 89_000)
  }))

/** Opens connections at the same time, and returns how many are served. */
async function served(t: BrokerWorld, count: number): Promise<number> {
  const tries = Array.from({ length: count }, async () =>
    (await t.connect()).send(apiVersions, 0, apiVersions.request.create()),
  )
  return (await Promise.allSettled(tries)).filter(({ status }) => status === "fulfilled").length
}

test("connections above the rate of their address wait for a second at most, and others are closed", () =>
  inAdminWorld(async (t, admin) => {
    await set(admin, { ip: null }, { connection_creation_rate: 1000 })
    await set(admin, { ip: t.clients.address }, { connection_creation_rate: 5 })
    assert.equal(await served(t, 50), 10)
  }))

test("connections above the rate of the broker wait", () =>
  inAdminWorld(async (t) => {
    await t.alter(4, "", { "max.connection.creation.rate": "10" })
    const beganMs = t.world.nowMs
    assert.equal(await served(t, 50), 50)
    near(t.world.nowMs - beganMs, 4000)
  }))

test("an address has a largest number of connections, which an override replaces", () =>
  inAdminWorld(
    async (t) => {
      assert.equal(await served(t, 10), 2)
      await t.alter(4, "", { "max.connections.per.ip.overrides": `[::1]:1, ${t.clients.address}:7` })
      assert.equal(await served(t, 10), 4)
    },
    { settings: { "max.connections.per.ip": "3" } },
  ))
