import assert from "node:assert/strict"
import { test } from "node:test"
import { inGatewayWorld } from "../fixtures/gateway-world.js"

const asLines = { headers: { "content-type": "application/x-ndjson" } }

test("a tombstone needs an explicit null, and a record without a value is refused", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    for (const options of [{}, { headers: { "idempotency-key": "1" } }]) {
      await g.refused(g.post("/topics/t/messages", { key: "a" }, options), 400, "value")
      for (const atomic of [false, true]) {
        const batch = { atomic, messages: [{ value: "" }, { key: "a" }] }
        await g.refused(g.post("/topics/t/messages/batch", batch, options), 400, "messages.1.value")
      }
    }
    assert.equal(JSON.parse((await g.post("/topics/t/messages", { key: "a" }, asLines)).text).error.field, "value")
    for (const record of [{ value: null }, { valueText: null }, { value: null, valueText: "b" }])
      await g.post("/topics/t/messages", record)
    const { messages } = (await g.get("/topics/t/partitions/0/records")).json
    assert.deepEqual(
      messages.map(({ value }) => value),
      [null, null, btoa("b")],
    )
  }))

test("a parameter that a request would ignore is refused", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    await g.refused(g.post("/topics/t/messages?delay=10m", { value: "" }), 400, "delay")
    await g.refused(g.post("/topics/t/messages/batch?atomic=true", { messages: [{ value: "" }] }), 400, "atomic")
    await g.refused(g.post("/consumers/g/subscribe?from=latest", { topics: ["t"] }), 400, "from")
    await g.refused(g.post("/queues/q/release?delay=10m", { receipt: "r" }), 400, "delay")
    await g.refused(g.ask("DELETE", "/topics/t?dry_run=true"), 400, "dry_run")
    assert.deepEqual(await g.t.readAll(), [])
  }))

test("a time in seconds or microseconds is refused with its field, and nothing of its batch is stored", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    for (const time of [1.7e9, 1.7e14]) {
      for (const field of ["timestamp", "notBefore"])
        for (const options of [{}, { headers: { "idempotency-key": "1" } }]) {
          const messages = [{ value: "" }, { value: "", [field]: time }]
          await g.refused(g.post("/topics/t/messages", messages[1], options), 400, field)
          await g.refused(g.post("/topics/t/messages/batch", { messages }, options), 400, `messages.1.${field}`)
        }
      await g.refused(g.get(`/topics/t/partitions/0/records?timestamp=${time}`), 400, "timestamp")
      await g.refused(g.post("/consumers/g/seek", { topic: "t", partition: 0, timestamp: time }), 400, "timestamp")
    }
    assert.deepEqual(await g.t.readAll(), [])
  }))
