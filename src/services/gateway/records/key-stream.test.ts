import assert from "node:assert/strict"
import { Buffer } from "node:buffer"
import { test } from "node:test"
import { recreate } from "../../../client/fixtures/recreated-topic.js"
import { type GatewayWorld, inGatewayWorld } from "../fixtures/gateway-world.js"
import { loadRegistryCode } from "../../registry/mount.js"

// Simulated time does not wait for an import.
await loadRegistryCode()

async function open(g: GatewayWorld, query: string, headers: Record<string, string> = {}) {
  const response = await g.request("GET", `/topics/t/stream?value=text&${query}`, undefined, { headers })
  assert.equal(response.status, 200)
  const reader = response.body!.getReader()
  const waiting: string[] = []
  const text = async (): Promise<string> => {
    if (waiting.length === 0)
      waiting.push(
        ...Buffer.from((await reader.read()).value ?? [])
          .toString()
          .split(/(?<=\n\n)/),
      )
    return waiting.shift()!
  }
  const next = async () => {
    const fields = Object.fromEntries([...(await text()).matchAll(/^(\w+): (.*)$/gm)].map((each) => each.slice(1)))
    return { id: fields.id as string, event: fields.event as string, data: JSON.parse(fields.data) }
  }
  return { text, next, [Symbol.asyncDispose]: () => reader.cancel() }
}

const send = (g: GatewayWorld, key: string, valueText: string) => g.post("/topics/t/messages", { key, valueText })

test("the stream of a key has only its records, and continues after the id of an event on another gateway", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic("t", 3)
    await send(g, "bø", "before")
    await using first = await open(g, "key=b%C3%B8")
    assert.equal((await first.next()).event, "position")
    for (const [key, value] of [
      ["a", "other"],
      ["bø", "1"],
      ["bø", "2"],
    ] as const)
      await send(g, key, value)
    const { id, event, data } = await first.next()
    assert.deepEqual([event, data.key, data.valueText], ["record", "bø", "1"])
    await using second = await open(g.another().g, "key=b%C3%B8", { "last-event-id": id })
    await second.next()
    assert.equal((await second.next()).data.valueText, "2")
  }))

test("the word schema is a key like any other, and key_format decodes keys", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    await using text = await open(g, "key=schema")
    await using bytes = await open(g, `key_base64=${btoa("schema")}`)
    await using all = await open(g, "key_format=schema")
    for (const each of [text, bytes, all]) await each.next()
    await send(g, "a", "of a")
    assert.equal(typeof (await all.next()).data.keyError, "string")
    await send(g, "schema", "of schema")
    for (const each of [text, bytes]) assert.equal((await each.next()).data.valueText, "of schema")
  }))

test("the stream of a key refuses foreign ids, and parameters that it would ignore", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    await using stream = await open(g, "key=a")
    const { id } = await stream.next()
    const refusals = {
      [`key=b&last_event_id=${id}`]: "last_event_id",
      [`last_event_id=${id}`]: "last_event_id",
      "key=a&last_event_id=0:0": "last_event_id",
      "key=": "key",
      "key_base64=": "key_base64",
      "key_base64=a": "key_base64",
      "key=a&key_base64=YQ": "key_base64",
      "key=a&partition=0": "partition",
      "key=a&from=earliest": "from",
      "key=a&isolation=read_uncommitted": "isolation",
    }
    for (const [query, field] of Object.entries(refusals))
      await g.refused(g.get(`/topics/t/stream?${query}`), 400, field)
  }))

test("a lost position gives the event reload, and an error as a line", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    await using stream = await open(g, "key=a")
    const { id } = await stream.next()
    await recreate(g.t, { name: "new", counts: [1] })
    await using events = await open(g, `key=a&last_event_id=${id}`)
    assert.deepEqual(await events.next(), { id: undefined, event: "reload", data: { reason: "recreated" } })
    await using lines = await open(g, `key=a&last_event_id=${id}`, { accept: "application/x-ndjson" })
    assert.equal(JSON.parse(await lines.text()).error.type, "urn:ottla:problem:position-lost")
  }))

const large = "x".repeat(100_000)

async function bodyOf(g: GatewayWorld, query: string) {
  const reader = (await g.request("GET", `/topics/t/stream?${query}`)).body!.getReader()
  await reader.read()
  return reader
}

async function largePieceOf(reader: ReadableStreamDefaultReader<Uint8Array>): Promise<Uint8Array> {
  for (;;) {
    const { value } = await reader.read()
    if (value!.length >= large.length) return value!
  }
}

test("the streams of a key share the bytes of a record, unless they want it in another form", () =>
  inGatewayWorld(async (g) => {
    await g.t.createTopic()
    const readers = await Promise.all(["text", "text", "base64"].map((form) => bodyOf(g, `key=a&value=${form}`)))
    const pieces = Promise.all(readers.map(largePieceOf))
    await send(g, "a", large)
    const [first, second, other] = await pieces
    assert.ok(first === second)
    assert.ok(!Buffer.from(other!).includes("xxxx"))
    for (const reader of readers) await reader.cancel()
  }))

for (const query of ["key=a", "value=text"])
  test(`above the budget of all streams, one that is not read ends, and one that is read stays: ${query}`, () =>
    inGatewayWorld(
      async (g) => {
        await g.t.createTopic()
        const [stalled, prompt] = [await bodyOf(g, query), await bodyOf(g, query)]
        const streams = () => g.gateway.usage().gauges.get("ottla_http_streams")
        const first = Promise.all([stalled, prompt].map(largePieceOf))
        await send(g, "a", large)
        await first
        for (const expected of [2, 1, 1]) {
          const piece = largePieceOf(prompt)
          await g.t.world.sleep(10_000)
          assert.equal(streams(), expected)
          await send(g, "a", large.repeat(2))
          await piece
        }
        assert.equal((await stalled.read()).done, true)
        await prompt.cancel()
      },
      { gateway: { bodyBytesInAllMax: 400_000 } },
    ))
