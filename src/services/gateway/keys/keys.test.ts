import assert from "node:assert/strict"
import { Buffer } from "node:buffer"
import { test } from "node:test"
import { ClientCore } from "../../../client/core.js"
import { keyLifeMs } from "../../../core/protocol/key-table.js"
import type { Env } from "../../../core/env/env.js"
import { type BrokerWorld, brokerPort } from "../../../programs/node/fixtures/broker-world.js"
import type { Api } from "../../../core/protocol/message.js"
import { endTxn } from "../../../core/protocol/messages/end-txn.js"
import { produce } from "../../../core/protocol/messages/produce.js"
import { GatewayWorld, inGatewayWorld } from "../fixtures/gateway-world.js"
import { tappedEnv, withoutSyncKey } from "../fixtures/tapped-env.js"
import { Gateway } from "../gateway.js"
import { keyLogTopic } from "./key-log.js"
import { KeyedLines, keyedLinesMax } from "./keyed-lines.js"
import type { KeyedSend } from "./keyed-send.js"

const empty = { value: "" }
const one = "/topics/t/messages"
const batch = `${one}/batch`
const keyed = (key: string) => ({ headers: { "idempotency-key": key } })
const lines = { headers: { "idempotency-key": "k", "content-type": "application/x-ndjson" } }
const linesOf = (values: string): string => [...values].map((value) => `{"valueText":"${value}"}\n`).join("")

/** A gateway on its own machine. `tap` sees each request of the API, and decides whether it is sent. */
function tapped(t: BrokerWorld, api: Api, tap: (request: Buffer, crash: () => void) => boolean): GatewayWorld {
  const machine = t.world.addNode("gateway")
  const { env } = machine
  const crash = (): void => void env.timers.soon(() => machine.crash("kill"))
  const options = { bootstrap: `${t.node.address}:${brokerPort}`, version: "0", isOnLoopback: true }
  return new GatewayWorld(
    t,
    new Gateway(
      tappedEnv(env, api, (request) => tap(request, crash)),
      options,
    ),
  )
}

const crashingAt = (t: BrokerWorld, api: Api, isSent: boolean): GatewayWorld =>
  tapped(t, api, (_, crash) => {
    crash()
    return isSent
  })

test("a full budget refuses new keys and forgets none, and expired keys stay expired after a restart", () =>
  inGatewayWorld(
    async (g) => {
      await g.t.createTopic()
      let count = 0
      while (count < 20 && (await g.post(one, empty, keyed(`${count}`))).status === 200) count++
      const { json, headers } = await g.refused(g.post(one, empty, keyed("new")), 429, "header Idempotency-Key")
      assert.deepEqual([json.stored, json.kafka_error.retriable, headers.has("retry-after")], ["no", true, true])
      await g.t.passTime(keyLifeMs - 10_000)
      assert.equal((await g.post(one, empty, keyed("0"))).json.offset, 0)
      await g.t.passTime(30_000)
      await g.t.broker.stop()
      await g.t.start()
      assert.equal((await g.post(one, empty, keyed("0"))).json.offset, count)
    },
    { settings: { "ottla.idempotency.keys.bytes.max": "3000" } },
  ))

for (const [isSent, afterMs, offsets] of [
  [true, 1000, [0, 1]],
  [false, 1000, [0, 1]],
  [false, 100_000, [3, 4]],
] as const)
  test(`an atomic batch is committed once, ${afterMs} ms after a crash ${isSent ? "after" : "before"} its commit`, () =>
    inGatewayWorld(async (g) => {
      await g.t.createTopic()
      const body = { atomic: true, messages: [empty, empty] }
      void crashingAt(g.t, endTxn, isSent).post(batch, body, keyed("k"))
      await g.t.passTime(2000 + afterMs)
      await g.refused(g.post(batch, { messages: [empty] }, keyed("k")), 422, "header Idempotency-Key")
      assert.deepEqual((await g.post(batch, body, keyed("k"))).json.offsets, offsets)
      await g.t.passTime(1000)
      const { json } = await g.get("/topics/t/partitions/0/records?offset=0&isolation=read_committed")
      assert.deepEqual(
        json.messages.map(({ offset }) => offset),
        offsets,
      )
    }))

for (const isSent of [true, false])
  test(`lines are in doubt until their whole batch is repeated, after a crash ${isSent ? "after" : "before"} it`, () =>
    inGatewayWorld(async (g) => {
      await g.t.createTopic()
      void crashingAt(g.t, produce, isSent).post(one, linesOf("abc"), lines)
      await g.t.passTime(3000)
      assert.match((await g.post(one, linesOf("a"), lines)).text, /"stored":"maybe"/)
      assert.equal((await g.post(one, linesOf("abcd"), lines)).text.match(/"status":200/g)?.length, 4)
      assert.deepEqual(await g.t.readAll(), [..."abcd"])
    }))

test("a key does not expire while its lines arrive", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    const body = new ReadableStream<Uint8Array>({
      async start(controller) {
        controller.enqueue(Buffer.from(linesOf("a")))
        await g.t.passTime(keyLifeMs + 60_000)
        controller.close()
      },
    })
    const init = { method: "POST", body, headers: { ...lines.headers, host: "localhost" }, duplex: "half" }
    await (await g.gateway.fetch(new Request(`http://localhost${one}`, init as RequestInit))).text()
    assert.match((await g.post(one, linesOf("ab"), lines)).text, /"offset":0.*\n.*"offset":1/)
  }))

test("the number of lines of a key is limited", () => {
  const env = { timers: { after() {} } } as unknown as Env
  const store = new KeyedLines(env, {} as KeyedSend, () => assert.fail())
  assert.throws(() => store.store({}, keyedLinesMax, Buffer.from("{}")), { status: 429 })
})

test("a key changes nothing in its records, and its response outlives the topic", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    const record = { key: "k", valueText: "v", headers: { a: "b" }, timestamp: 5, notBefore: 9 }
    await g.post(one, record)
    const first = await g.post(one, record, keyed("k"))
    const [plain, withKey] = (await g.get("/topics/t/partitions/0/records?offset=0")).json.messages
    assert.deepEqual(withKey, { ...plain, offset: 1 })
    await g.t.deleteTopic("t")
    await g.refused(g.post(one, record, keyed("other")), 404, "topic")
    assert.equal((await g.post(one, record, keyed("k"))).text, first.text)
  }))

/** For this gateway, the broker has no SyncKey. */
function asWithKafka(t: BrokerWorld, name: string): GatewayWorld {
  const { env } = t.world.addNode(name)
  const options = { bootstrap: `${t.node.address}:${brokerPort}`, version: "0", isOnLoopback: true }
  return new GatewayWorld(t, new Gateway(withoutSyncKey(env), options))
}

const statusOf = async (g: GatewayWorld, key: string, valueText = key): Promise<string> => {
  const { status, headers } = await g.post(one, { valueText }, keyed(key))
  return `${status < 300 ? "ok" : status}${headers.has("idempotency-replayed") ? " replayed" : ""}`
}

test("without SyncKey, a key holds at all gateways, also at new ones, until it expires", () =>
  inGatewayWorld(async ({ t }) => {
    await t.createTopic()
    const [a, b, c] = ["a", "b", "c"].map((name) => asWithKafka(t, name))
    await Promise.all([a!, b!, a!].map((g) => statusOf(g, "k")))
    await t.passTime(keyLifeMs - 10_000)
    assert.deepEqual([await statusOf(c!, "k"), await statusOf(b!, "k", "other")], ["ok replayed", "422"])
    await t.passTime(20_000)
    assert.deepEqual([await statusOf(b!, "k", "new"), await statusOf(a!, "k", "new")], ["ok", "ok replayed"])
    assert.equal((await a!.get("/topics/t/partitions/0/records?offset=0")).json.next_offset, 2)
    assert.equal((await a!.get("/topics/__idempotency_keys")).status, 404)
    for (const g of [a!, b!, c!]) await g.gateway.close()
  }))

test("without SyncKey, a gateway refuses a key whose start is deleted, and continues in a new topic", () =>
  inGatewayWorld(async ({ t }) => {
    await t.createTopic()
    const [a, b] = ["a", "b"].map((name) => asWithKafka(t, name))
    await using client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:${brokerPort}` })
    await statusOf(a!, "k")
    await client.producer().send({ topic: keyLogTopic, value: "\0 no request" })
    // One request has read the key, and one has begun it.
    await client.admin().deleteRecords([{ topic: keyLogTopic, partition: 0, before: 2n }])
    const refused = await b!.post(one, { valueText: "k" }, keyed("k"))
    assert.deepEqual([refused.json.stored, await statusOf(a!, "k")], ["maybe", "ok replayed"])
    await client.admin().deleteTopics([keyLogTopic])
    await t.passTime(11_000)
    for (const key of "lmno") await statusOf(b!, key)
    assert.deepEqual([await statusOf(a!, "l"), await t.readAll()], ["ok replayed", [..."klmno"]])
    for (const g of [a!, b!]) await g.gateway.close()
  }))

test("without SyncKey, a step of the broker's clock ends no key, and keys hold when the brokers get SyncKey", () =>
  inGatewayWorld(async (upgraded) => {
    const { t } = upgraded
    await t.createTopic()
    const g = asWithKafka(t, "a")
    await statusOf(g, "k")
    t.node.clock.jump(2 * keyLifeMs)
    assert.deepEqual([await statusOf(g, "k"), await statusOf(upgraded, "k")], ["ok replayed", "ok replayed"])
    await g.gateway.close()
  }))

for (const wrong of [
  { "message.timestamp.type": "CreateTime" },
  { "cleanup.policy": "compact" },
  { "retention.ms": "60000" },
])
  test(`without SyncKey, keys are refused while their topic has a wrong ${Object.keys(wrong)}`, () =>
    inGatewayWorld(async ({ t }) => {
      await t.createTopic()
      await using client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:${brokerPort}` })
      const right = { "message.timestamp.type": "LogAppendTime", "cleanup.policy": "delete", "retention.ms": "-1" }
      await client.admin().createTopics([{ name: keyLogTopic, configs: { ...right, ...wrong } }])
      const g = asWithKafka(t, "a")
      const { text } = await g.refused(g.post(one, { valueText: "k" }, keyed("k")), 503, /Key/)
      assert.ok(text.includes(Object.keys(wrong)[0]!))
      const changes = Object.entries(right).map(([name, value]) => ({ name, value }))
      await client.admin().incrementalAlterConfigs([{ type: "topic", name: keyLogTopic, changes }])
      assert.equal(await statusOf(g, "k"), "ok")
      await g.gateway.close()
    }))

test("a request with a key is refused if its caller may not use the topic of the keys", () =>
  inGatewayWorld(
    async ({ t }) => {
      await t.createTopic()
      await using client = new ClientCore(t.clients.env, { bootstrap: `${t.node.address}:${brokerPort}` })
      const acl = { principal: "User:*", resourceType: "topic", resourceName: keyLogTopic, operation: "write" } as const
      await client.admin().createAcls([acl])
      const g = asWithKafka(t, "a")
      const { text } = await g.refused(g.post(one, { valueText: "k" }, keyed("k")), 403, /Key/)
      assert.match(text, /Read and Write/)
      assert.deepEqual(await t.readAll(), [])
      await g.gateway.close()
    },
    {
      settings: {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found": "true",
      },
    },
  ))

test("a delay past retention is refused also with a key, but a stored record is replayed", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("t", 1, { "retention.ms": "7200000" })
    const [late, inTime] = [{ delay: "3h" }, { delay: "1h" }]
    const outcome = async (path: string, body: object, options = {}) => {
      const { status, json } = await g.post(path, body, options)
      return [status, json.stored, (json.results as { status: number }[] | undefined)?.map((each) => each.status)]
    }
    assert.deepEqual(await outcome(one, late, keyed("a")), await outcome(one, late))
    const body = { messages: [late, inTime] }
    const expected = await outcome(batch, body)
    assert.deepEqual(await outcome(batch, body, keyed("b")), expected)
    await g.t.alter(2, "t", { "retention.ms": "1800000" })
    await g.t.passTime(400_000)
    assert.deepEqual(await outcome(batch, body, keyed("b")), expected)
  }))
