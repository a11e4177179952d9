import assert from "node:assert/strict"
import { type TestContext, test } from "node:test"
import { loadLanguages } from "../../../client/schema/languages.js"
import { SchemaReader } from "../../../client/schema/reader.js"
import { buildBatch } from "../../../core/protocol/record-batch.js"
import { decoding, inRecordsWorld, oldest, query, type RecordsWorld } from "./fixtures/records-world.js"

await loadLanguages()

const objects = (bytes: number) => `[${"{},".repeat(bytes / 3)}{}]`
const detailAt = (offset: number) => ({ ...decoding, topic: "t", partition: 0, offset })

async function store(w: RecordsWorld, records: Parameters<RecordsWorld["store"]>[0]): Promise<void> {
  const producer = w.client.producer({ compression: "gzip", maxRequestBytes: 30e6 })
  for (const record of records) await producer.send({ topic: "t", ...record })
  await producer.close()
}

function longestParsed(context: TestContext): () => number {
  const { mock } = context.mock.method(JSON, "parse")
  const texts = () => mock.calls.map(({ arguments: [text] }) => String(text)).filter((text) => text.startsWith("[{}"))
  return () => Math.max(0, ...texts().map(({ length }) => length))
}

test("a key or a value above the bound is never parsed, and has the reason", (context) =>
  inRecordsWorld(1, async (w) => {
    const [large, usual] = [objects(1_500_000), objects(1_050_000)]
    await store(w, [
      { key: large, value: large },
      { key: "[]", value: usual },
    ])
    const longest = longestParsed(context)
    for (const valueFormat of ["auto", "json"] as const) {
      const [first, second] = await w.all({ ...oldest, valueFormat })
      assert.deepEqual([first!.value!.form, first!.value!.isCut, second!.value!.form], ["text", true, "json"])
      for (const part of [first!.key, first!.value]) assert.match(part!.error!, /more than 1200000 bytes/)
    }
    for (const where of ["size(value) > 0", "size(key) >= 0", "size(valueAsText) > 0"]) {
      const pages = await w.pages({ ...oldest, where })
      assert.equal(pages.flatMap(({ records }) => records).length, 1)
      assert.match(pages[0]!.firstFailure!, /offset 0: .*more than 1200000 bytes/)
    }
    assert.equal((await w.all({ ...oldest, contains: "{}]" })).length, 2)
    await w.c.call("records.tail", { ...query, cursor: null })
    assert.ok((await w.c.call("records.get", detailAt(0))).value!.text === large)
    assert.ok((await w.values({ ...oldest, isComplete: true }))[0] === large)
    assert.equal(longest(), usual.length)
  }))

test("a schema decodes 1 MB, but no larger value, and no value whose JSON is too long", (context) =>
  inRecordsWorld(1, async (w) => {
    const item = { type: "record", name: "Item", fields: [{ name: "n".repeat(200), type: "string" }] }
    const schema = JSON.stringify({ type: "array", items: item })
    assert.equal((await w.c.g.post("/subjects/items/versions", { schema })).status, 200)
    const items = (count: number, length: number) => {
      const block = Buffer.concat([Buffer.of(2, length * 2), Buffer.alloc(length, "a")])
      return { value: Buffer.concat([Buffer.of(0, 0, 0, 0, 1), ...Array(count).fill(block), Buffer.of(0)]) }
    }
    await store(w, [items(20_000, 50), items(30_000, 50), items(50_000, 0)])
    const { mock } = context.mock.method(SchemaReader.prototype, "decodeJson")
    const [usual, large, long] = (await w.all(oldest)).map(({ value }) => value!)
    assert.deepEqual([usual!.form, usual!.isCut, large!.form, long!.form], ["json", true, "hex", "hex"])
    assert.match(`${large!.error}; ${long!.error}`, /more than 1200000 bytes.*; .*more than 8000000 characters/)
    assert.equal((await w.all({ ...oldest, where: "size(value) > 0" })).length, 1)
    assert.ok(mock.calls.every(({ arguments: [bytes] }) => bytes.length < 1_200_000))
  }))

test("a record with too many headers or bytes is listed, but not opened or exported", () =>
  inRecordsWorld(1, async (w) => {
    const headers = Array.from({ length: 10_001 }, () => ({ key: "h", value: null }))
    await store(w, [{ value: "a", headers }])
    // With compression, the node would not decode it at all.
    await w.c.g.t.alterTopic("t", { "max.message.bytes": "30000000" })
    const large = { value: Buffer.from("b"), headers: [{ key: "h", value: Buffer.alloc(17 << 20, "x") }] }
    await w.c.g.t.produce(buildBatch({ records: [large], timestamp: w.c.g.t.node.env.clock.wallMs() }))
    assert.deepEqual(await w.values(oldest), ["a", "b"])
    const searched = await w.pages({ ...oldest, where: '"h" in headers' })
    assert.equal(
      searched.reduce((sum, page) => sum + page.failedRecords, 0),
      2,
    )
    const exported = await w.pages({ ...oldest, isComplete: true })
    assert.equal(exported.flatMap(({ records }) => records).length, 0)
    assert.match(exported.flatMap(({ problems }) => problems).join(), /offset 0 .*10000 headers.*offset 1 .*bytes/)
    for (const offset of [0, 1]) assert.match((await w.c.send("records.get", detailAt(offset))).text, /ottla cat/)
  }))

test("no long text is given to the search of the engine, whose time is the product of both lengths", (context) =>
  inRecordsWorld(1, async (w) => {
    const [x, y] = ["a".repeat(3000), `${"a".repeat(500)}b${"a".repeat(500)}`]
    const recordWith = (text: string) => ({
      key: text,
      value: JSON.stringify({ x: text, y: y.toUpperCase() }),
      headers: [{ key: text, value: text }],
    })
    await store(w, [recordWith(x), recordWith(x + y)])
    const mocks = [String.prototype, Buffer.prototype].flatMap((type) =>
      ["includes", "indexOf"].map((name) => context.mock.method(type, name).mock),
    )
    for (const filter of [{ contains: y }, { where: "value.x.contains(value.y.lowerAscii())" }])
      assert.deepEqual(
        (await w.all({ ...oldest, ...filter })).map(({ offset }) => offset),
        [1],
      )
    const sought = mocks.flatMap(({ calls }) =>
      calls.map((call: { arguments: unknown[] }) => String(call.arguments[0])),
    )
    assert.equal(sought.filter((text) => text === y).length, 0)
  }))
