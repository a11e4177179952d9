import assert from "node:assert/strict"
import { before, test } from "node:test"
import { loadLanguages } from "../../../client/schema/languages.js"
import { avro, inRegistryWorld } from "../../registry/fixtures/registry-world.js"
import "../../registry/record-check.js"

before(loadLanguages)

const schemas = {
  AVRO: '{"type":"record","name":"R","fields":[{"name":"n","type":"long"}]}',
  JSON: '{"type":"object","properties":{"n":{"type":"integer"}},"required":["n"]}',
  PROTOBUF: 'syntax = "proto3"; message R { int64 n = 1; }',
}
const page = "/topics/t/partitions/0/records"

for (const [schemaType, schema] of Object.entries(schemas))
  test(`${schemaType}: JSON is checked, stored with the id of its schema, and returned with all digits`, () =>
    inRegistryWorld(async (r) => {
      const { g } = r
      await g.t.createTopic("t")
      await g.refused(g.post("/topics/t/messages", { valueJson: { n: 1 }, schema: true }), 404, "schema")
      await r.register("t-value", schema, { schemaType })
      await r.register("keys", '"string"')
      const body = '{"keyJson":"k","keySchema":{"subject":"keys"},"valueJson":{"n":9007199254740993},"schema":true}'
      assert.equal((await g.post("/topics/t/messages", body)).status, 200)
      const messages = [{ n: 1 }, { n: "x" }].map((valueJson) => ({ valueJson, schema: true }))
      await g.refused(g.post("/topics/t/messages/batch", { messages }), 400, "messages.1.valueJson.n")
      await g.refused(g.post("/topics/t/messages", { valueText: "x", schema: true }), 400, "schema")
      const stored = (await g.get(page)).json.messages
      assert.deepEqual(
        stored.map(({ value }) => Buffer.from(value as string, "base64").toString("hex", 0, 5)),
        ["0000000001"],
      )
      assert.match(
        (await g.get(`${page}?value=schema&key=schema`)).text,
        /"keyJson":"k","valueJson":\{"n":"?9007199254740993"?\}/,
      )
    }))

test("lines keep their order while some wait for a schema, and a record that cannot be decoded keeps its bytes", () =>
  inRegistryWorld(async (r) => {
    const { g } = r
    await g.t.createTopic("t")
    await r.register("t-value", avro("R", "a"))
    await r.register("t-value", avro("R", "a", "b?"))
    const lines = [
      { valueJson: { a: 1 }, schema: true },
      { valueText: "text" },
      { valueJson: { a: "x" }, schema: true },
      { valueJson: { a: 2 }, schema: { version: 1 } },
      { key: "k", value: null, schema: true },
    ]
    const headers = { "content-type": "application/x-ndjson" }
    const { text } = await g.post("/topics/t/messages", lines.map((each) => JSON.stringify(each)).join("\n"), {
      headers,
    })
    assert.deepEqual(
      text
        .trim()
        .split("\n")
        .map((line) => JSON.parse(line).offset),
      [0, 1, undefined, 2, 3],
    )
    const [first, second, third, tombstone] = (await g.get(`${page}?value=schema`)).json.messages
    assert.deepEqual([first!.valueJson, third!.valueJson, tombstone!.value], [{ a: 1, b: 0 }, { a: 2 }, null])
    assert.equal(second!.value, btoa("text"))
    assert.match(second!.valueError as string, /no id of a schema/)
    const stream = await g.request("GET", "/topics/t/stream?from=earliest&value=schema", undefined, {
      headers: { accept: "application/x-ndjson" },
    })
    for await (const chunk of stream.body!) {
      assert.match(Buffer.from(chunk).toString(), /"valueJson":\{"a":1,"b":0\}/)
      break
    }
  }))

test("a record that the topic refuses does not fail the requests that share its batch", () =>
  inRegistryWorld(async (r) => {
    await r.g.t.createTopic("t", 1, { "confluent.value.schema.validation": "true" })
    await r.register("t-value", '"int"')
    await r.g.post("/topics/t/messages", { valueJson: 0, schema: true })
    const good = { value: Buffer.from([0, 0, 0, 0, 1, 2]).toString("base64") }
    const bodies = Array.from({ length: 20 }, (_, index) => (index % 7 === 3 ? { valueText: "x" } : good))
    const answers = await Promise.all(bodies.map((body) => r.g.post("/topics/t/messages", body)))
    assert.deepEqual(
      answers.map(({ status }) => status),
      bodies.map((body) => (body === good ? 200 : 400)),
    )
    assert.equal((await r.g.t.readAll()).length, 18)
  }))

test("logical_types applies to a record, a batch, lines and reads", () =>
  inRegistryWorld(async (r) => {
    const { g } = r
    await g.t.createTopic("t")
    await r.register("t-value", '{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}')
    const record = { valueJson: "9.99", schema: true }
    await g.refused(g.post("/topics/t/messages", record), 400, "valueJson")
    await g.post("/topics/t/messages?logical_types=true", record)
    await g.post("/topics/t/messages/batch?logical_types=true", { messages: [record] })
    const headers = { "content-type": "application/x-ndjson" }
    await g.post("/topics/t/messages?logical_types=true", JSON.stringify(record), { headers })
    await g.post("/topics/t/messages?logical_types=false", record)
    const read = async (query: string): Promise<unknown[]> =>
      (await g.get(`${page}?value=schema${query}`)).json.messages.map(({ valueJson }) => valueJson)
    assert.deepEqual(await read("&logical_types=true"), [9.99, 9.99, 9.99, 9593306.17])
    assert.deepEqual((await read("")).slice(2), ["\u0003ç", "9.99"])
  }))
