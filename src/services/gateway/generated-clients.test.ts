import assert from "node:assert/strict"
import { test } from "node:test"
import { NamedSchemas } from "../../core/http/named-schemas.js"
import { inGatewayWorld } from "./fixtures/gateway-world.js"

test("null is a JSON value only if no other form is present, in a record, a batch and a line", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    const unset = { value: null, valueJson: null }
    const messages = [
      { key: null, keyJson: null, ...unset, headers: [{ name: "h", ...unset }] },
      { keyJson: null, keyBase64: null, valueJson: null, valueText: null, headers: { h: null } },
      { keyJson: null, valueJson: null, headers: [{ name: "h", valueJson: null }] },
    ]
    for (const message of messages) await g.post("/topics/t/messages", message)
    await g.post("/topics/t/messages/batch", { messages, atomic: null })
    const lines = messages.map((message) => JSON.stringify(message)).join("\n")
    await g.post("/topics/t/messages", lines, { headers: { "content-type": "application/x-ndjson" } })
    const stored = (await g.get("/topics/t/partitions/0/records")).json.messages
    const nothing = [null, null, [{ name: "h", value: null }]]
    const expected = [nothing, nothing, ["null", btoa("null"), [{ name: "h", value: "null" }]]]
    assert.deepEqual(
      stored.map(({ key, value, headers }) => [key, value, headers]),
      [...expected, ...expected, ...expected],
    )
    await g.refused(g.post("/topics/t/messages", { valeu: null }), 400, "valeu")
  }))

test("keys and headers with any characters are returned as they were sent", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    const texts = [
      "",
      "__proto__",
      "é😀",
      "\ufffd",
      "x".repeat(99),
      ...Array.from({ length: 130 }, (_, code) => String.fromCharCode(code)),
    ]
    await g.post("/topics/t/messages/batch", {
      messages: texts.map((key) => ({ key, value: null, headers: { [key]: key } })),
    })
    const { messages } = (await g.get("/topics/t/partitions/0/records?limit=200")).json
    assert.deepEqual(
      messages.map(({ key, headers }) => [key, headers]),
      texts.map((text) => [text, [{ name: text, value: text }]]),
    )
  }))

test("the document has the names and types that generated clients need", () =>
  inGatewayWorld(async (g) => {
    const { paths, components } = JSON.parse((await g.get("/openapi.json")).text)
    assert.doesNotMatch(JSON.stringify(paths), /"(properties|anyOf)":/, "objects and unions have names")
    const { Message, StoredMessage } = components.schemas
    assert.deepEqual(Message.properties.headers.type, ["object", "null"])
    for (const name of ["offset", "timestamp"]) assert.equal(StoredMessage.properties[name].format, "int64")
    for (const { name, method, path } of g.gateway.routes) {
      assert.match(paths[path][method.toLowerCase()].operationId, /^[a-z][A-Za-z]+$/, name)
    }
  }))

test("different schemas cannot have one name", () => {
  const named = new NamedSchemas()
  named.refer({ properties: {} }, "A")
  assert.throws(() => named.refer({ properties: { a: {} } }, "A"), /two schemas are named A/)
})
