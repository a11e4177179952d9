import assert from "node:assert/strict"
import { test } from "node:test"
import { aclOf } from "../../../broker/requests/access/fixtures/acl-text.js"
import { ClientCore } from "../../../client/core.js"
import type { QueueConfig } from "../../../client/index.js"
import { connectionSecurity } from "../../../client/options/security-options.js"
import { createAcls } from "../../../core/protocol/messages/create-acls.js"
import { brokerPort } from "../../../programs/node/fixtures/broker-world.js"
import { inSecuredWorld, plain } from "../../../programs/node/fixtures/secured-world.js"
import type { GatewayAccess } from "../callers/access.js"
import { GatewayWorld, inGatewayWorld } from "../fixtures/gateway-world.js"
import { Gateway } from "../gateway.js"

type Rules = Partial<QueueConfig<string>>

const settings = {
  "auto.create.topics.enable": "true",
  "offsets.topic.num.partitions": "1",
  "share.coordinator.state.topic.num.partitions": "1",
  "transaction.state.log.num.partitions": "1",
}

/** A worker of the client has stored the rules of the queue "q", and has stopped. */
const story = (name: string, rules: Rules, run: (g: GatewayWorld, client: ClientCore) => Promise<void>) =>
  test(name, () =>
    inGatewayWorld(
      async (g) => {
        await g.t.createTopic()
        await using client = new ClientCore(g.t.clients.env, { bootstrap: `${g.t.node.address}:${brokerPort}` })
        const queue = client.queue({ group: "q", topics: ["t"], ...rules })
        await queue.ready()
        await queue.close()
        await run(g, client)
      },
      { settings, gateway: { streamsMax: 1 } },
    ),
  )

const withResults: Rules = { unique: "first", results: true }
const receive = async (g: GatewayWorld, more = {}) =>
  (await g.post("/queues/q/receive?value=text", { topics: ["t"], timeout_ms: 2_000, ...more })).json
const job = (g: GatewayWorld, query: string) => g.get(`/queues/q/job?topic=t&${query}`)

async function start(g: GatewayWorld, key: string, more = {}): Promise<string> {
  await g.post("/topics/t/messages", { key, valueText: "" })
  return (await receive(g, more)).messages[0]!.receipt as string
}

story("each form of publishing stores the priority and the tenant", { priorities: true }, async (g) => {
  let priority = 0
  const next = () => ({ valueText: "", priority: --priority, tenant: "ann" })
  for (const isKeyed of [false, true]) {
    const post = async (path: string, body: unknown, more = {}) => {
      const headers = { ...more, ...(isKeyed && { "idempotency-key": `key${priority}` }) }
      const { status, text } = await g.post(`/topics/t/messages${path}`, body, { headers })
      assert.equal(status, 200, text)
    }
    await post("", next())
    await post("/batch", { messages: [next()] })
    await post("/batch", { messages: [next()], atomic: true })
    await post("", `${JSON.stringify(next())}\n`, { "content-type": "application/x-ndjson" })
  }
  for (; priority < 0; priority++) {
    const { messages, warnings } = await receive(g)
    const own = (messages[0]!.headers as { name: string; value: string }[]).filter(({ name }) => /^ottla-/.test(name))
    assert.deepEqual([own.map(({ value }) => value), warnings], [[`${priority}`, "ann"], undefined])
  }
  const headers = { "idempotency-key": "again" }
  await g.post("/topics/t/messages", { valueText: "", priority: 1 }, { headers })
  assert.equal((await g.post("/topics/t/messages", { valueText: "", priority: 2 }, { headers })).status, 422)
  for (const wrong of [{ priority: 1.5 }, { priority: 2 ** 53 }, { priority: "1" }, { tenant: "é".repeat(128) }])
    await g.refused(g.post("/topics/t/messages", { valueText: "", ...wrong }), 400, Object.keys(wrong)[0]!)
})

story("a worker is warned with each job whose priority the queue ignores", {}, async (g) => {
  const messages = [{ priority: 1 }, {}, { tenant: "ann" }].map((fields) => ({ valueText: "", ...fields }))
  await g.post("/topics/t/messages/batch", { messages })
  const warned = async () => /ignores the priority/.test(`${(await receive(g)).warnings}`)
  assert.deepEqual([await warned(), await warned(), await warned()], [true, false, true])
})

for (const [where, renews] of [
  ["the broker", "true"],
  ["the gateway", "false"],
] as const)
  story(`waiters get the exact result or the reason of a job that ${where} holds`, withResults, async (g, client) => {
    await g.t.alter(32, "q", { "share.renew.acknowledge.enable": renews })
    const receipt = await start(g, "a")
    assert.deepEqual((await job(g, "key=a")).json, { state: "running", attempts: 1 })
    const waiter = job(g, "key=a&timeout_ms=20000")
    await g.refused(g.post("/queues/q/acknowledge", { receipts: [receipt], result: 1 }), 400, "result")
    await g.post("/queues/q/acknowledge", `{"result": {"2": 9007199254740993, "1": 1.0}, "receipt": "${receipt}"}`)
    assert.equal((await waiter).text, '{"state":"done","attempts":1,"result":{"2":9007199254740993,"1":1.0}}')
    assert.deepEqual(await client.job({ group: "q", topic: "t", key: "a" }).result(), { 1: 1, 2: 9007199254740993n })
    const large = await g.post("/queues/q/acknowledge", { receipt: await start(g, "l"), result: "x".repeat(1_000_000) })
    assert.match(large.text, /"outcome":"accepted","warnings":.*may have 1000000/)
    assert.match((await job(g, "key=l")).text, /^{"state":"done","attempts":1,"reason":"the result has 1000002 bytes/)
    await g.post("/queues/q/acknowledge", { receipts: [await start(g, "b")], result: null })
    await g.post("/queues/q/reject", { receipt: await start(g, "c"), reason: "no good" })
    await g.post("/queues/q/release", { receipt: await start(g, "d", { attempts: 1 }), reason: "busy" })
    assert.deepEqual(await Promise.all([..."bcd"].map(async (key) => (await job(g, `key=${key}`)).json)), [
      { state: "done", attempts: 1 },
      { state: "failed", attempts: 1, reason: "no good" },
      { state: "failed", attempts: 1, reason: "busy" },
    ])
  })

story(
  "a delayed job has its time, and the ending of a job from an outbox is only the last one",
  withResults,
  async (g, client) => {
    await g.post("/topics/t/messages", { key: "late", valueText: "", notBefore: 4e12 })
    assert.deepEqual((await job(g, "key=late")).json, { state: "delayed", attempts: 0, notBefore: 4e12 })
    void client.queue({ group: "q", topics: ["t"], ...withResults }).run(() => 7)
    const record = { topic: "t", key: "a", value: "", headers: { "ottla-event-id": "id" } }
    await client.producer({ transactionalId: "relay" }).transaction((transaction) => transaction.send(record))
    const { reason, ...others } = (await job(g, "key=a&timeout_ms=20000")).json
    assert.match(`${reason}`, /an outbox has sent/)
    assert.deepEqual(others, { state: "unknown", last: { state: "done", attempts: 1, result: 7 } })
  },
)

story("a key and a result can be any bytes", withResults, async (g, client) => {
  const results = { encode: (bytes: Buffer) => bytes, decode: (bytes: Buffer) => bytes }
  void client.queue({ group: "q", topics: ["t"], unique: "first", results }).run(({ key }) => key!)
  await g.post("/topics/t/messages", { keyBase64: "/wA=", valueText: "" })
  assert.deepEqual((await job(g, "key_base64=_wA&timeout_ms=20000")).json, {
    state: "done",
    attempts: 1,
    resultBase64: "/wA=",
  })
})

story(
  "a wait takes the room of a stream, and ends at its time, with its caller and with the gateway",
  withResults,
  async (g) => {
    await g.post("/topics/t/messages", { key: "a", valueText: "" })
    const first = job(g, "key=a&timeout_ms=3000")
    await g.t.passTime(2_500)
    assert.equal((await job(g, "key=a&timeout_ms=1")).status, 429)
    assert.deepEqual(
      [(await job(g, "key=b")).json, (await first).json],
      [{ state: "unknown" }, { state: "ready", attempts: 0 }],
    )
    const gone = new AbortController()
    const left = g.get("/queues/q/job?topic=t&key=a&timeout_ms=60000", gone)
    await g.t.passTime(100)
    gone.abort()
    await left
    const last = job(g, "key=a&timeout_ms=60000")
    await g.t.passTime(100)
    const { clock } = g.t.clients.env
    const sinceMs = clock.monotonicMs()
    await g.gateway.close()
    assert.deepEqual([(await last).status, clock.monotonicMs() - sinceMs < 1_000], [503, true])
  },
)

story("a question needs one key, a topic that exists, and a queue with results", {}, async (g) => {
  for (const query of ["", "key=a&key_base64=YQ"]) await g.refused(job(g, query), 400, "key")
  await g.refused(job(g, "key=a&timeout_ms=60001"), 400, "timeout_ms")
  await g.refused(job(g, "key=a"), 400, "group")
  await g.refused(g.get("/queues/q/job?topic=typo&key=a"), 404, "topic")
  assert.equal((await g.get("/topics/typo")).status, 404)
})

test("a caller needs its own permission to read the results", () =>
  inSecuredWorld(async (t) => {
    const { env } = t.clients
    const bootstrap = [`${t.node.address}:${brokerPort}`]
    const access: GatewayAccess = {
      methods: [{ mechanism: "PLAIN", path: { bootstrap, securityFor: (_address, login) => ({ login }) } }],
      anonymous: undefined,
      own: { bootstrap, security: connectionSecurity(env, { sasl: plain("admin") }) },
      isInsecure: false,
    }
    const gateway = new Gateway(env, { bootstrap, version: "0", isOnLoopback: true, access })
    const bob = new GatewayWorld(t, gateway, {
      remoteAddress: "127.0.0.1",
      headers: { authorization: `Basic ${btoa("bob:bob-secret")}` },
    })
    const allow = (...rights: string[]) =>
      t.client.send(createAcls, 3, { creations: rights.map((text) => aclOf("bob", `allow ${text}`)) })
    await t.createTopic()
    await allow("describe topic t", "describe group q")
    const { status, text } = await job(bob, "key=a&timeout_ms=20000")
    assert.equal(status, 403, text)
    await allow("read topic q.results")
    assert.deepEqual((await job(bob, "key=a")).json, {
      state: "unknown",
      reason: "no worker has started a queue of this name",
    })
    await gateway.close()
  }))
