import assert from "node:assert/strict"
import { Buffer } from "node:buffer"
import { test } from "node:test"
import { type GatewayWorld, inGatewayWorld } from "../fixtures/gateway-world.js"
import { traceOf, withTrace } from "./request-trace.js"

const parent = (digit: string): string => `00-${digit.repeat(32)}-${"b".repeat(16)}-01`
const record = { valueText: "v" }

const storedHeaders = async (g: GatewayWorld): Promise<unknown[]> =>
  (await g.get("/topics/t/partitions/0/records")).json.messages.map(({ headers }) => headers)

for (const [way, path, body, type] of [
  ["one record", "", record, "application/json"],
  ["a batch", "/batch", { messages: [record] }, "application/json"],
  ["an atomic batch", "/batch", { messages: [record], atomic: true }, "application/json"],
  ["a line", "", record, "application/x-ndjson"],
] as const)
  test(`${way} gets the trace context of its request, and a repetition with another context stores nothing`, () =>
    inGatewayWorld(async (g) => {
      await g.t.createTopic("t")
      const post = (digit: string, more = {}) =>
        g.post(`/topics/t/messages${path}`, body, {
          headers: { "content-type": type, traceparent: parent(digit), tracestate: "a=1", ...more },
        })
      await post("1")
      const first = await post("2", { "idempotency-key": "k" })
      const second = await post("3", { "idempotency-key": "k" })
      assert.deepEqual([second.text, second.headers.get("idempotency-replayed")], [first.text, "true"])
      assert.deepEqual(
        await storedHeaders(g),
        ["1", "2"].map((digit) => [
          { name: "traceparent", value: parent(digit) },
          { name: "tracestate", value: "a=1" },
        ]),
      )
    }))

test("a request with a trace context is plain, and a record keeps its own context", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("t")
    const body = Buffer.from(
      JSON.stringify({ messages: [record, { headers: { traceparent: parent("2") }, ...record }] }),
    )
    const headers = { Host: "localhost", "Content-Type": "application/json", "Content-Length": `${body.length}` }
    const rawHeaders = [...Object.entries(headers).flat(), "TraceParent", parent("1")]
    await g.gateway.answerPlain({ method: "POST", url: "/topics/t/messages/batch", rawHeaders }, async () => body)
    assert.deepEqual(
      await storedHeaders(g),
      ["1", "2"].map((digit) => [{ name: "traceparent", value: parent(digit) }]),
    )
  }))

test("an invalid traceparent is ignored, a later version is read, and tracestate is cut between its entries", () => {
  const valid = parent("1")
  for (const text of ["", parent("0"), parent("A"), `${valid}-x`, `${valid}, ${valid}`, `ff${valid.slice(2)}`])
    assert.deepEqual(traceOf(text, "a=1"), traceOf(undefined), text)
  assert.deepEqual(traceOf(`01${valid.slice(2)}-x`, `a=1,b=${"x".repeat(600)}`), {
    traceParent: valid,
    traceState: "a=1",
  })
})

test("a record's tracestate without a traceparent does not join the trace of the request", () => {
  const given = { topic: "t", value: "v", headers: { tracestate: "old=1" } }
  assert.deepEqual(withTrace(given, traceOf(parent("1"))).headers, [{ key: "traceparent", value: parent("1") }])
})
