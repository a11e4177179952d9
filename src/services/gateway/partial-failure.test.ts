import assert from "node:assert/strict"
import { test } from "node:test"
import { inGatewayWorld } from "./fixtures/gateway-world.js"

const messages = [{ valueText: "a" }, { valueText: "x".repeat(300) }, { valueText: "c" }]

test("a batch that is stored in part is an error, and its Idempotency-Key gives the same results again", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("t", 1, { "max.message.bytes": "200" })
    const send = () => g.post("/topics/t/messages/batch", { messages }, { headers: { "idempotency-key": "1" } })
    const first = await g.refused(send(), 422, "messages.1")
    const { type, stored, results } = first.json
    assert.deepEqual([type, stored], ["urn:ottla:problem:partly-failed", "maybe"])
    assert.deepEqual(
      (results as { status: number }[]).map(({ status }) => status),
      [200, 413, 200],
    )
    assert.equal((await g.refused(send(), 422, "messages.1")).text, first.text)
    assert.deepEqual(await g.t.readAll(), ["a", "c"])
  }))

test("lines with a Content-Length get an error status if one has failed", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("t", 1, { "max.message.bytes": "200" })
    const statusesOf = async (lines: readonly object[]): Promise<number[]> => {
      const body = lines.map((line) => JSON.stringify(line)).join("\n")
      const headers = { "content-type": "application/x-ndjson", "content-length": String(body.length) }
      const { status, text } = await g.post("/topics/t/messages", body, { headers })
      return [
        status,
        ...text
          .trim()
          .split("\n")
          .map((line) => JSON.parse(line).status),
      ]
    }
    assert.deepEqual(await statusesOf(messages), [422, 200, 413, 200])
    assert.deepEqual(await statusesOf([messages[0]!, messages[2]!]), [200, 200, 200])
  }))
