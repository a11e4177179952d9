import assert from "node:assert/strict"
import { test } from "node:test"
import { type Codec, string } from "../typed/codecs.js"
import type { ConsumerRecord } from "../record.js"
import { schema } from "../index.js"
import { topic } from "../typed/topic.js"
import type { CodecError } from "../errors.js"
import { avroText, inSerdeWorld, order } from "./fixtures/serde-world.js"
import type { SchemaOptions } from "./options.js"
import { Serde } from "./serde.js"

const note = { name: "note", type: "string", default: "none" }
const json = { title: "Order", type: "object", properties: { id: { type: "integer" } }, required: ["id"] }
const protobuf = 'syntax = "proto3"; package shop; message Other { string a = 1; } message Order { int32 id = 1; }'

const typed = (value: Codec<unknown>) => topic("t", { key: string, value })
const written = async (codec: Codec<unknown>, value: unknown): Promise<Buffer> =>
  (await typed(codec).encode({ value })).value as Buffer
const stored = (value: Buffer, headers: ConsumerRecord["headers"] = []): ConsumerRecord => ({
  ...{ topic: "t", partition: 0, offset: 4n, timestamp: 0, key: null },
  value,
  headers,
})
const read = async (codec: Codec<unknown>, ...record: Parameters<typeof stored>): Promise<unknown> =>
  (await typed(codec).decode(stored(...record))).value

const languages: readonly [options: Omit<SchemaOptions, "registry">, payload: string][] = [
  [{ avro: order() }, "0e"],
  [{ json }, Buffer.from('{"id":7}').toString("hex")],
  [{ protobuf, messageName: "Order" }, "02020807"],
]

test("records have Confluent's bytes in each language, and a program without the schema reads them", () =>
  inSerdeWorld(async (w) => {
    for (const [index, [options, payload]] of languages.entries()) {
      const bytes = await written(w.schema({ ...options, subject: `s${index}` }), { id: 7 })
      assert.equal(bytes.toString("hex"), `000000000${index + 1}${payload}`)
      assert.deepEqual(await read(w.schema(), bytes), { id: 7 })
    }
  }))

test("a guid in the header names the schema, and the path of a Protobuf message follows it", () =>
  inSerdeWorld(async (w) => {
    for (const [index, [options, payload]] of languages.entries()) {
      await written(w.schema({ ...options, subject: `s${index}` }), { id: 7 })
      const guid = (await w.registry.version(`s${index}`)).guid!.replaceAll("-", "")
      const at = "protobuf" in options ? 4 : 0
      const header = { key: "__value_schema_id", value: Buffer.from(`01${guid}${payload.slice(0, at)}`, "hex") }
      assert.deepEqual(await read(w.schema(), Buffer.from(payload.slice(at), "hex"), [header]), { id: 7 })
    }
  }))

test("concurrent first records cause one registration, and later ones need no request and no promise", () =>
  inSerdeWorld(async (w) => {
    const codec = w.schema({ avro: order() }).inTopic!({ topic: "t", part: "key" })
    const [bytes] = (await Promise.all([1, 2].map((id) => codec.encode({ id }, undefined)))) as Buffer[]
    await Promise.all([codec.decode(bytes!, []), codec.decode(bytes!, [])])
    assert.deepEqual(codec.decode(codec.encode({ id: 3 }, undefined) as Buffer, []), { id: 3 })
    assert.deepEqual(w.requests, ["POST /subjects/t-key/versions", "GET /schemas/ids/1"])
  }))

test("older and newer records are resolved to the Avro schema of the program, which a reader does not register", () =>
  inSerdeWorld(async (w) => {
    const old = await written(w.schema({ avro: order() }), { id: 1 })
    const newer = await written(w.schema({ avro: order(note, { ...note, name: "more" }) }), { id: 2, note: "n" })
    const codec = w.schema({ avro: order(note) })
    assert.deepEqual(await read(codec, old), { id: 1, note: "none" })
    assert.deepEqual(await read(codec, newer), { id: 2, note: "n" })
    assert.deepEqual(await w.registry.versions("t-value"), [1, 2])
    await assert.rejects(read(w.schema({ json }), old), /its type is AVRO, and the program expects JSON/)
  }))

test("the strategy decides the subject", () =>
  inSerdeWorld(async (w) => {
    const strategies: Omit<SchemaOptions, "registry">[] = [
      { avro: order(), subjectStrategy: "record" },
      { json, subjectStrategy: "topicRecord" },
      { protobuf, messageName: "Order", subjectStrategy: (at) => `${at.topic}/${at.part}/${at.recordName}` },
    ]
    for (const options of strategies) await written(w.schema(options), { id: 1 })
    assert.deepEqual(await w.registry.subjects(), ["shop.Order", "t-Order", "t/value/shop.Order"])
    await assert.rejects(written(w.schema({ avro: "int", subjectStrategy: "record" }), 1), /needs a schema with a name/)
  }))

test("without automatic registration, or with a version or an id, nothing is registered", () =>
  inSerdeWorld(async (w) => {
    const strict = typed(w.schema({ avro: order(), autoRegister: false }))
    await assert.rejects(async () => strict.encode({ value: { id: 1 } }), { code: "SUBJECT_NOT_FOUND", stored: "no" })
    for (const each of [order(), order(note)]) await w.registry.register("t-value", avroText(each))
    assert.equal(((await strict.encode({ value: { id: 1 } })).value as Buffer)[4], 1)
    const avro = order({ ...note, name: "unregistered" })
    const ids: number[] = []
    for (const options of [{}, { version: 1 }, { id: 1 }, { avro, version: "latest" as const }])
      ids.push((await written(w.schema(options), { id: 1 })).readInt32BE(1))
    assert.deepEqual(ids, [2, 1, 1, 2])
    assert.deepEqual(await w.registry.versions("t-value"), [1, 2])
  }))

test("indirect references are resolved in the context of the subject", () =>
  inSerdeWorld(async (w) => {
    await w.registry.register("city", avroText({ type: "enum", name: "a.City", symbols: ["OTHER"] }))
    await w.registry.register(":.x:city", avroText({ type: "enum", name: "a.City", symbols: ["OSLO"] }))
    await w.registry.register(":.x:address", {
      ...avroText({ type: "record", name: "a.Address", fields: [{ name: "city", type: "a.City" }] }),
      references: [{ name: "a.City", subject: "city", version: 1 }],
    })
    const [subject, value] = [":.x:orders", { id: 1, to: { city: "OSLO" } }]
    const references = [{ name: "a.Address", subject: "address" }]
    const bytes = await written(
      w.schema({ avro: order({ name: "to", type: "a.Address" }), references, subject }),
      value,
    )
    assert.deepEqual(await read(w.schema({ subject }), bytes), value)
  }))

test("errors name the record, the subject and the path", () =>
  inSerdeWorld(async (w) => {
    const codec = w.schema({ avro: order(note) })
    await assert.rejects(
      written(codec, { id: "x" }),
      /value of a record for t cannot be encoded: it does not match schema 1 of subject t-value at \/id: /,
    )
    const cut = (await written(codec, { id: 1 })).subarray(0, -1)
    await assert.rejects(read(codec, cut), /offset 4 of t-0 cannot be decoded: .* subject t-value at \/note: /)
    await assert.rejects(
      read(codec, Buffer.from("{}")),
      /no id of a schema of subject t-value, but begins with .*7b 7d\./,
    )
  }))

test("onInvalid skips records without a known schema, but no record while the registry or the options fail", () =>
  inSerdeWorld(async (w) => {
    const producer = w.client.producer()
    const valid = await written(w.schema({ avro: order() }), { id: 1 })
    for (const value of ["text", Buffer.from("000000006302", "hex"), valid])
      await producer.send({ topic: "t", partition: 0, value })
    const consumer = w.client.consumer({ topics: ["t"], from: "earliest" })
    const skipped: bigint[] = []
    const onInvalid = ({ record }: CodecError): void => void skipped.push(record!.offset)
    const orders = typed(w.schema())
    await assert.rejects(
      typed(w.schema({ avro: "nothing" }))
        .read(consumer, { onInvalid })
        .next(),
      {
        name: "ConfigError",
      },
    )
    for (const status of [undefined, 503, 401, 404]) {
      w.failure = async () => (status === undefined ? Promise.reject(new Error("down")) : { status, body: "" })
      await assert.rejects(orders.read(consumer, { onInvalid }).next(), { name: "SchemaRegistryError", status })
    }
    assert.deepEqual(skipped, [0n])
    w.failure = undefined
    assert.deepEqual((await orders.read(consumer, { onInvalid }).next()).value.value, { id: 1 })
    assert.deepEqual(skipped, [0n, 1n])
  }))

test("JSON is converted in both directions with all digits, and a new writer has the latest version", () =>
  inSerdeWorld(async ({ registry }) => {
    const serde = new Serde(registry)
    const big = { name: "big", type: "long", default: 0 }
    await registry.register("s", avroText(order()))
    assert.equal((await serde.writer({ subject: "s" })).id, 1)
    await registry.register("s", avroText(order(big)))
    const text = '{"id":1,"big":9223372036854775807}'
    const writer = await serde.writer({ subject: "s" })
    assert.equal(await serde.reader().decodeJson(writer.encodeJson(text)), text)
    assert.throws(() => writer.encodeJson('{"id":1.5}'), { name: "SchemaMismatchError", subject: "s", path: "/id" })
  }))

test("a literal gives the codec its types, and wrong options are refused at once", () => {
  const registry = "http://127.0.0.1:8082"
  const avro = schema({ registry, avro: { type: "record", name: "A", fields: [{ name: "id", type: "int" }] } })
  avro satisfies Codec<{ id: number }>
  // @ts-expect-error The id is a number.
  avro satisfies Codec<{ id: string }>
  schema({ registry, avro: "string" }) satisfies Codec<string>
  const fromJson = schema({ registry, json: { type: "array", items: { type: "string" } } })
  fromJson satisfies Codec<string[]>
  schema<{ id: number }>({ registry, protobuf }) satisfies Codec<{ id: number }>
  assert.throws(() => schema({ registry, avro: "int", json }), /only one of avro, json and protobuf/)
  assert.throws(() => schema({ registry, autoregister: false } as SchemaOptions), /autoregister: a schema has no such/)
  assert.throws(() => schema({} as SchemaOptions), /registry: give an http or https address/)
})
