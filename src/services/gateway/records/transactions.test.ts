import assert from "node:assert/strict"
import { test } from "node:test"
import { expiringIds, idExpiredMs } from "../../../client/fixtures/expiring-ids.js"
import { ClientCore } from "../../../client/core.js"
import { brokerPort } from "../../../programs/node/fixtures/broker-world.js"
import { type GatewayWorld, inGatewayWorld } from "../fixtures/gateway-world.js"

const batch = "/topics/a/messages/batch"
const values = async (g: GatewayWorld, topic: string, more = "") => {
  const { status, json, text } = await g.get(`/topics/${topic}/partitions/0/records?value=text${more}`)
  assert.equal(status, 200, text)
  return json.messages.map(({ valueText }) => valueText).join("")
}

test("an atomic batch is stored in several topics, and the response has the place of each record", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("a")
    await g.t.createTopic("b", 2)
    const messages = [{ valueText: "1" }, { topic: "b", partition: 1, valueText: "2" }, { valueText: "3" }]
    const { status, json, text } = await g.post(batch, { atomic: true, messages })
    assert.equal(status, 200, text)
    assert.deepEqual(json, { topic: "a", offsets: [0, 0, 1], partitions: [0, 1, 0], topics: ["a", "b", "a"] })
    await g.t.passTime(100)
    assert.equal(await values(g, "a"), "13")
    const again = await g.post(batch, { atomic: true, messages: [{ valueText: "4" }] })
    // One offset belongs to the end of the first transaction.
    assert.deepEqual(again.json, { topic: "a", offsets: [3], partitions: [0] })
  }))

test("an atomic batch with a record that cannot be stored stores nothing", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("a")
    await g.t.createTopic("b", 1, { "max.message.bytes": "200" })
    await g.t.createTopic("keyed", 1, { "cleanup.policy": "compact" })
    const good = { valueText: "good" }
    const refused = (bad: object, status: number, field?: string) =>
      g.post(batch, { atomic: true, messages: [good, bad, good] }).then((answer) => {
        assert.equal(answer.status, status, answer.text)
        assert.equal(answer.json.field, field, answer.text)
        assert.doesNotMatch(answer.text, /may have|transaction must|new producer/)
        return answer.text
      })
    await refused({ topic: "b", valueText: "x".repeat(300) }, 413)
    assert.match(
      await refused({ topic: "keyed", valueText: "without a key" }, 400),
      /no record is stored: keyed-0 refused the records: Compacted topic cannot accept message without key\./,
    )
    await refused({ topic: "b", partition: 7 }, 404, "messages.1.partition")
    await refused({ topic: "missing" }, 404, "topic")
    await refused({ topic: "/" }, 400, "messages.1.topic")
    for (const topic of ["a", "b", "keyed"]) assert.equal(await values(g, topic), "")
    await g.post(batch, { atomic: true, messages: [good] })
    assert.equal(await values(g, "a"), "good")
  }))

test("only an atomic batch can name other topics", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("a")
    await g.refused(g.post(batch, { messages: [{ value: "" }, { topic: "b" }] }), 400, "messages.1.topic")
    await g.refused(g.post(batch, { atomic: 1, messages: [{}] }), 400, "atomic")
    assert.equal((await g.post(batch, { atomic: false, messages: [{ topic: "a", value: "" }] })).status, 200)
  }))

test("an atomic batch is carried out once for an Idempotency-Key", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("a")
    const send = () =>
      g.post(batch, { atomic: true, messages: [{ valueText: "x" }] }, { headers: { "idempotency-key": "1" } })
    const [first, second] = [await send(), await send()]
    assert.equal(second.text, first.text)
    assert.equal(await values(g, "a"), "x")
  }))

test("concurrent atomic batches are all stored, also more than there are producers", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("a")
    const answers = await Promise.all(
      Array.from({ length: 100 }, () => g.post(batch, { atomic: true, messages: [{ valueText: "x" }] })),
    )
    assert.deepEqual(new Set(answers.map(({ status }) => status)), new Set([200]))
    await g.t.passTime(100)
    assert.equal((await values(g, "a")).length, 100)
  }))

test("by default, reads stop at the first open transaction and omit aborted records", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("a")
    const client = new ClientCore(g.t.clients.env, { bootstrap: `${g.t.node.address}:${brokerPort}` })
    const producer = client.producer({ transactionalId: "p" })
    const send = async (value: string) => {
      const transaction = await producer.begin()
      await transaction.send({ topic: "a", value })
      return transaction
    }
    await (await send("aborted")).abort()
    await (await send("committed")).commit()
    const open = await send("open")
    await g.post("/topics/a/messages", { valueText: "later" })
    assert.equal(await values(g, "a"), "committed")
    assert.equal(await values(g, "a", "&isolation=read_uncommitted"), "abortedcommittedopenlater")
    const page = await g.get("/topics/a/partitions/0/records?offset=latest")
    const { next_offset, last_stable_offset, high_watermark } = page.json
    assert.deepEqual([next_offset, last_stable_offset, high_watermark], [4, 4, 6])

    await g.refused(g.get("/topics/a/partitions/0/records?offset=4"), 503, "offset")

    const stream = await g.request("GET", "/topics/a/stream?from=earliest&value=text", undefined, {
      headers: { accept: "application/x-ndjson" },
    })
    const reader = stream.body!.getReader()
    const next = async () => Buffer.from((await reader.read()).value!).toString()
    assert.match(await next(), /^[^\n]*"valueText":"committed"[^\n]*\n$/)
    const subscription = { topics: ["a"], hold: false }
    assert.equal((await g.post("/consumers/g/subscribe", subscription)).status, 200)
    const poll = async () => {
      const { json } = await g.get("/consumers/g/poll?value=text&timeout_ms=10000")
      return json.messages.map(({ valueText }) => valueText).join("")
    }
    assert.equal(await poll(), "committed")
    assert.equal(
      (await g.get("/consumers/g/poll")).json.state,
      "reading",
      "a stored record waits behind the transaction",
    )
    const waiting = g.get("/topics/a/partitions/0/records?offset=4")
    await g.t.passTime(500)
    await open.commit()
    assert.equal((await waiting).json.messages.length, 2)
    assert.match(await next(), /"open".*\n.*"later"/)
    assert.equal(await poll(), "openlater")
    await reader.cancel()
    await client.close()
  }))

test("atomic batches are stored after the transactional ids of all idle producers have expired", () =>
  inGatewayWorld(
    async (g) => {
      await g.t.createTopic("a")
      const send = () => g.post(batch, { atomic: true, messages: [{ valueText: "x" }] })
      await Promise.all([send(), send(), send()])
      await g.t.passTime(idExpiredMs)
      assert.equal((await send()).status, 200)
      await g.t.passTime(100)
      assert.equal(await values(g, "a"), "xxxx")
    },
    { settings: expiringIds },
  ))
