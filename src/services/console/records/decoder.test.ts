import assert from "node:assert/strict"
import { test } from "node:test"
import { loadLanguages } from "../../../client/schema/languages.js"
import { RegistryClient } from "../../../client/schema/registry-client.js"
import { defaultCodec } from "../../../streams/default-codec.js"
import type { NewRecord } from "../shared/records.js"
import { decoding, inRecordsWorld, oldest, type RecordsWorld } from "./fixtures/records-world.js"

await loadLanguages()

const hex = (text: string) => Buffer.from(text, "hex")
const empty: NewRecord = { topic: "t", partition: null, key: null, value: null, headers: [] }

async function registerOrder(w: RecordsWorld): Promise<void> {
  const schema = JSON.stringify({ type: "record", name: "Order", fields: [{ name: "total", type: "long" }] })
  assert.equal((await w.c.g.post("/subjects/orders/versions", { schema })).status, 200)
}

test("the automatic format is JSON with exact numbers, text or hex, and null differs from empty", () =>
  inRecordsWorld(1, async (w) => {
    const values = ['{ "id": 12345678901234567890.10 }', "{oops", "007", "", null, hex("ff00"), hex("00000005")]
    await w.store(values.map((value) => ({ value })))
    assert.deepEqual(
      (await w.all(oldest)).map(({ value }) => value),
      [
        { form: "json", text: '{"id":12345678901234567890.10}' },
        ...["{oops", "007", ""].map((text) => ({ form: "text", text })),
        null,
        ...["ff00", "00000005"].map((text) => ({ form: "hex", text })),
      ],
    )
    const asJson = await w.all({ ...oldest, valueFormat: "json" })
    assert.match(`${asJson[1]!.value!.error}; ${asJson[5]!.value!.error}`, /^it is not JSON: .*; it is not UTF-8$/)
  }))

test("records with a schema are decoded and searched, and others have the reason", () =>
  inRecordsWorld(1, async (w) => {
    await registerOrder(w)
    const value = { form: "schema", subject: "orders", text: '{"total": 9007199254740993}' } as const
    await w.c.call("records.produce", { ...empty, key: value, value })
    await w.store([{ value: hex("0000000001ff") }, { value: hex("000000006302") }])
    for (const filter of [{ where: "value.total == 9007199254740993 && key.total > 1" }, { contains: "740993" }])
      assert.deepEqual(await w.values({ ...oldest, ...filter }), ['{"total":9007199254740993}'])
    const [, broken, unknown] = await w.all(oldest)
    assert.match(broken!.value!.error!, /does not match schema 1/)
    assert.deepEqual(unknown!.value, { form: "hex", text: "000000006302", error: "the registry has no schema 99" })
    const page = await w.c.call("records.read", { ...oldest, where: "value.total > 0" })
    assert.deepEqual([page.records.length, page.failedRecords], [1, 2])
    assert.match(page.firstFailure!, /^partition 0, offset 1: it does not match/)
    const { schemas } = await w.c.call("records.get", { ...decoding, topic: "t", partition: 0, offset: 0 })
    assert.deepEqual(schemas.value, { subject: "orders", version: 1, isOtherMessage: false })
  }))

test("a schema that the registry no longer has is not used for long", () =>
  inRecordsWorld(1, async (w) => {
    await registerOrder(w)
    await w.store([{ value: hex("000000000102") }])
    assert.deepEqual(await w.values(oldest), ['{"total":1}'])
    for (const query of ["", "?permanent=true"]) await w.c.g.ask("DELETE", `/subjects/orders${query}`)
    await w.c.g.t.passTime(2001)
    assert.equal((await w.all(oldest))[0]!.value!.error, "the registry has no schema 1")
  }))

test("binary keys that look like ids cause a limited number of requests to the registry", (context) =>
  inRecordsWorld(1, async (w) => {
    await registerOrder(w)
    await w.store(
      Array.from({ length: 100 }, (_, index) => ({ key: Buffer.of(0, 0, 0, 1, index, 0, 0, 0), value: null })),
    )
    const { mock } = context.mock.method(RegistryClient.prototype, "byId")
    assert.equal((await w.all(oldest)).length, 100)
    assert.equal(mock.callCount(), 20)
  }))

test("a produced record has the given bytes, also in repeated and binary headers", () =>
  inRecordsWorld(2, async (w) => {
    const values = [{ form: "text", text: "a\r\n" }, { form: "base64", text: "/wA=" }, null] as const
    const headers = values.map((value) => ({ name: "__proto__", value }))
    const produced = await w.c.call("records.produce", {
      ...empty,
      partition: 1,
      key: { form: "text", text: "" },
      headers,
    })
    assert.deepEqual(produced, { stored: "yes", partition: 1, offset: 0 })
    const { stored } = await w.c.call("records.get", { ...decoding, topic: "t", partition: 1, offset: 0 })
    assert.deepEqual(stored, { key: "", value: null, headers: ["YQ0K", "/wA=", null] })
    assert.equal((await w.all({ ...oldest, contains: "a\r" })).length, 1)
  }))

test("a refused record is reported as not stored, and no topic is created", () =>
  inRecordsWorld(
    1,
    async (w) => {
      await registerOrder(w)
      const refused: [Partial<NewRecord>, RegExp][] = [
        [{ topic: "missing" }, /does not exist/],
        [{ partition: 1 }, /partition/],
        [{ value: { form: "schema", subject: "orders", text: '{"total": "x"}' } }, /^value: it does not match/],
        [{ value: { form: "schema", subject: "other", text: "{}" } }, /other/],
        [{ value: { form: "text", text: "x".repeat(2 << 20) } }, /exceeds the maximum/],
      ]
      for (const [changes, reason] of refused) {
        const produced = await w.c.call("records.produce", { ...empty, ...changes })
        assert.ok(produced.stored === "no")
        assert.match(produced.reason, reason)
      }
      assert.equal((await w.c.send("records.describe", { topic: "missing" })).status, 404)
      assert.deepEqual(await w.all(oldest), [])
    },
    { settings: { "auto.create.topics.enable": "true" } },
  ))

test("a record without a response is reported as maybe stored", () =>
  inRecordsWorld(1, async (w) => {
    const { world } = w.c.g.t
    await w.c.call("records.produce", empty)
    world.network.cutLink("broker", "clients", false)
    assert.equal((await w.c.call("records.produce", empty)).stored, "maybe")
    world.network.heal()
  }))

test("the ACLs decide who may read and write", () =>
  inRecordsWorld(
    1,
    async (w) => {
      await w.store([{ value: "a" }])
      const acl = {
        resourceType: "topic",
        resourceName: "t",
        principal: "User:ANONYMOUS",
        permission: "allow",
      } as const
      const rightsWith = async (operation: "describe" | "read" | "write") => {
        await w.client.admin().createAcls([{ ...acl, operation }])
        const { mayWrite } = await w.c.call("records.describe", { topic: "t" })
        const { status } = await w.c.send("records.read", oldest)
        return [status, mayWrite, (await w.c.call("records.produce", empty)).stored]
      }
      assert.deepEqual(await rightsWith("describe"), [403, false, "no"])
      assert.deepEqual(await rightsWith("read"), [200, false, "no"])
      assert.deepEqual(await rightsWith("write"), [200, true, "yes"])
    },
    {
      settings: {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "allow.everyone.if.no.acl.found": "true",
      },
    },
  ))

test("integers and UUIDs are shown exactly and can be searched, and an export guesses nothing", () =>
  inRecordsWorld(1, async (w) => {
    const id = "123e4567e89b42d3a456426614174000"
    await w.store(["000000000000002a", "7fffffffffffffff", "fffffffe", id].map((text) => ({ value: hex(text) })))
    assert.deepEqual(await w.values(oldest), ["42", "7fffffffffffffff", "fffffffe", id])
    assert.deepEqual(await w.values({ ...oldest, valueFormat: "integer" }), ["42", "9223372036854775807", "-2", id])
    assert.deepEqual(await w.values({ ...oldest, valueFormat: "integer", where: "value < 0" }), ["-2"])
    assert.deepEqual(await w.values({ ...oldest, valueFormat: "uuid", contains: "67-e8" }), [
      '"123e4567-e89b-42d3-a456-426614174000"',
    ])
    assert.equal((await w.values({ ...oldest, isComplete: true }))[0], "000000000000002a")
  }))

test("the records of internal topics are shown as JSON", () =>
  inRecordsWorld(1, async (w) => {
    await w.client.producer({ transactionalId: "tx" }).transaction((tx) => tx.send({ topic: "t", value: "a" }))
    await w.client.consumer({ group: "g", topics: ["t"], from: "earliest", until: "latest" }).run(() => {})
    for (const [topic, where] of [
      ["__consumer_offsets", 'key.type == "OffsetCommit" && key.group == "g" && value.offset > 0'],
      ["__transaction_state", 'key.transactionalId == "tx" && value.producerEpoch >= 0'],
    ] as const) {
      assert.notDeepEqual(await w.all({ ...oldest, topic, where }), [], topic)
      for (const { key, value } of await w.all({ ...oldest, topic }))
        assert.equal(key?.error ?? value?.error, undefined)
    }
  }))

test("a column has the exact field, also behind the part of the value that a list shows", () =>
  inRecordsWorld(1, async (w) => {
    await w.store([
      { value: `{"long": "${"x".repeat(9000)}", "a": {}, "a.b": [1, {"c": 12345678901234567890.10 }]}` },
      { value: "text" },
    ])
    const found = await w.all({ ...oldest, columns: ["a.b.1.c", "a", "long.0", "missing"] })
    assert.deepEqual(
      found.map(({ value }) => value!.fields),
      [["12345678901234567890.10", "{}", null, null], undefined],
    )
  }))

const avroTypes = [
  { type: "enum", name: "E", symbols: ["NEW"] },
  { type: "fixed", name: "F", size: 3 },
  { type: "bytes", logicalType: "decimal", precision: 2, scale: 2 },
  { type: "long", logicalType: "local-timestamp-micros" },
  { type: "int", logicalType: "time-millis" },
  { type: "array", items: "R" },
  ["null", "R"],
  ["long", "string"],
]
const exampleSchemas = {
  AVRO: JSON.stringify({
    type: "record",
    name: "R",
    fields: avroTypes.map((type, index) => ({ name: `f${index}`, type })),
  }),
  PROTOBUF: `syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "google/protobuf/duration.proto";
    message R { string f0 = 1; oneof one { int64 a = 2; bytes b = 3; } enum E { NEW = 0; } E e = 4; R next = 5;
    google.protobuf.Timestamp at = 6; google.protobuf.Duration wait = 7; map<int32, R> all = 8; }`,
  JSON: JSON.stringify({
    properties: {
      f0: { enum: ["new"] },
      at: { type: "string", format: "date-time" },
      n: { type: "integer", minimum: 5 },
    },
  }),
}

test("the example of a schema can be produced", () =>
  inRecordsWorld(1, async (w) => {
    for (const [subject, schema] of Object.entries(exampleSchemas)) {
      assert.equal((await w.c.g.post(`/subjects/${subject}/versions`, { schema, schemaType: subject })).status, 200)
      const { text } = await w.c.call("records.example", { subject })
      assert.match(text, /"f0":/)
      const result = await w.c.call("records.produce", { ...empty, value: { form: "schema", subject, text } })
      assert.equal(result.stored, "yes", JSON.stringify([text, result]))
    }
  }))

test("the reason for a refused value names no flag of a command", () =>
  inRecordsWorld(1, async (w) => {
    for (const logicalType of ["date", "unknown"]) {
      const schema = JSON.stringify(["null", { type: "int", logicalType }])
      await w.c.g.post(`/subjects/${logicalType}/versions`, { schema })
      const value = { form: "schema", subject: logicalType, text: "true" } as const
      const { text } = await w.c.send("records.produce", { ...empty, value })
      assert.match(text, /expected/)
      assert.doesNotMatch(text, /--\w/)
    }
  }))

test("a changelog in the default codec of streams is JSON", () =>
  inRecordsWorld(1, async ({ c }) => {
    const topic = "shop-sums-changelog"
    await c.g.t.createTopic(topic)
    const values = [{ tea: "é" }, 7, { n: 2n ** 60n, at: new Date(0), ids: new Set([1]) }, "text"]
    for (const bytes of [...values.map((each) => defaultCodec.encode(each) as Buffer), hex("ff00")])
      await c.call("records.produce", { ...empty, topic, value: { form: "base64", text: bytes.toString("base64") } })
    const { records } = await c.call("records.read", { ...oldest, topic })
    assert.deepEqual(
      records.map(({ value }) => `${value!.form} ${value!.text}`),
      [
        'json {"tea":"é"}',
        "json 7",
        'json {"n":1152921504606846976,"at":"1970-01-01T00:00:00.000Z","ids":[1]}',
        "text text",
        "hex ff00",
      ],
    )
  }))
