import assert from "node:assert/strict"
import { test } from "node:test"
import * as fc from "fast-check"
import * as v from "valibot"
import { avroValues } from "../../core/schema/avro/values.js"
import { type RecordPart, SchemaValueError, type ValueFormat } from "../../core/schema/format.js"
import { jsonValues } from "../../core/schema/json/values.js"
import { protobufValues } from "../../core/schema/protobuf/values.js"
import { bytes, type Codec, json, string } from "./codecs.js"
import { inTopic } from "./topic.js"

const runs = { seed: 1, numRuns: 200 }
const parts: readonly RecordPart[] = ["key", "value"]

/** JSON has one zero, a field that is undefined is absent, and a safe integer is read as a number. */
function normal(value: unknown): unknown {
  if (typeof value === "bigint") return Number.isSafeInteger(Number(value)) ? Number(value) : value
  if (value === 0) return 0
  if (value instanceof Uint8Array) return Buffer.from(value)
  if (Array.isArray(value)) return value.map(normal)
  if (Object.prototype.toString.call(value) !== "[object Object]") return value
  const fields = Object.entries(value as object).filter(([, each]) => each !== undefined)
  return Object.fromEntries(fields.map(([name, each]) => [name, normal(each)]))
}

const large = fc.oneof(
  fc.integer({ min: 53, max: 75 }).map((bits) => 2 ** bits),
  fc.constantFrom(1e21, -1e18, 2 ** 53 + 2),
)
const finite = fc.oneof(fc.double({ noNaN: true, noDefaultInfinity: true }), fc.maxSafeInteger(), large)
const long = fc.oneof(fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }), fc.bigInt({ min: -9n, max: 9n }))
const text = fc.oneof(fc.string({ unit: "binary" }), fc.constantFrom("\ufeffa", "\ufffd", ":12345678901234567890"))
const binary = fc.uint8Array()
const { data } = fc.letrec<{ data: unknown }>((tie) => ({
  data: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(finite, long, text, fc.boolean(), fc.constant(null)),
    fc.array(tie("data"), { maxLength: 3 }),
    fc.dictionary(text, tie("data"), { maxKeys: 3, noNullPrototype: true }),
  ),
}))
const odd: readonly unknown[] = [
  ...[Number.NaN, -1 / 0, 2 ** 60, 2n ** 70n, 0.5, 7, "7", "\ud83d", true, Symbol("a"), () => 1, [undefined], {}],
  ...[
    new Map([["a", 1]]),
    new Map(),
    new Set([1]),
    new Error("a"),
    /a/,
    Buffer.of(1),
    Int32Array.of(1),
    new Date(Number.NaN),
  ],
]

type Coder = Pick<Codec<unknown, never>, "encode" | "decode">
const through = async (codec: Coder, value: unknown): Promise<unknown> =>
  codec.decode(Buffer.from(await codec.encode(value as never)))

function inPart(codec: Codec<unknown, never>, part: RecordPart): Coder {
  const coder = inTopic(codec, { topic: "t", part })
  return { encode: (value) => coder.encode(value, undefined), decode: (stored) => coder.decode(stored, []) }
}

/** `path`: where a refusal must point, or below it. */
async function readOrRefused(codec: Coder, value: unknown, path: string): Promise<void> {
  let stored: Uint8Array | string
  try {
    stored = await codec.encode(value as never)
  } catch (error) {
    const { message } = error as Error
    const named = error instanceof SchemaValueError ? error.path : `/${message.split(/[.:]/)[0]}`
    return assert.ok(named.startsWith(path), message)
  }
  assert.deepEqual(normal(await codec.decode(Buffer.from(stored))), normal(value))
}

const keepsAll = (codec: Coder, values: fc.Arbitrary<unknown>): Promise<void> =>
  fc.assert(
    fc.property(values, async (value) => assert.deepEqual(normal(await through(codec, value)), normal(value))),
    runs,
  )

for (const [name, codec, values] of [
  ["string", string, text],
  ["bytes", bytes, binary],
] as const)
  test(`a value is read as it was sent, or it is refused: ${name}`, async () => {
    await keepsAll(codec, values)
    for (const each of odd) await readOrRefused(codec, each, "")
  })

const fields = { id: long, amount: finite, name: text, tags: fc.array(text, { maxLength: 3 }) }
const rows = fc.record(fields, { noNullPrototype: true })

function ofRegistry(format: ValueFormat, schema: string | object, logicalTypes: boolean, part: RecordPart): Coder {
  const source = {
    text: typeof schema === "string" ? schema : JSON.stringify(schema),
    references: [],
    referenced: new Map(),
  }
  const codec = format.codec(source, { logicalTypes })
  return { encode: (value) => codec.encode(value, 0, part), decode: (stored) => codec.decode(stored, 0) }
}

const avro = {
  type: "record",
  name: "Row",
  fields: Object.entries({
    id: "long",
    amount: "double",
    name: "string",
    tags: { type: "array", items: "string" },
  }).map(([name, type]) => ({ name, type })),
}
const protobuf =
  'syntax = "proto3"; message Row { int64 id = 1; double amount = 2; string name = 3; repeated string tags = 4; }'
const jsonSchema = { properties: { id: { type: "integer" }, amount: { type: "number" }, name: { type: "string" } } }
const valibot = v.looseObject({ id: v.bigint(), amount: v.number(), name: v.string(), tags: v.array(v.string()) })

const codecs: Record<string, (logicalTypes: boolean, part: RecordPart) => Coder> = {
  "json()": (logicalTypes, part) => inPart(json(undefined, { logicalTypes }), part),
  "json(schema)": (logicalTypes, part) => inPart(json(valibot, { logicalTypes }), part),
  Avro: (logicalTypes, part) => ofRegistry(avroValues, avro, logicalTypes, part),
  "JSON Schema": (logicalTypes, part) => ofRegistry(jsonValues, jsonSchema, logicalTypes, part),
  Protobuf: (logicalTypes, part) => ofRegistry(protobufValues, protobuf, logicalTypes, part),
}

for (const [name, codecOf] of Object.entries(codecs))
  test(`a value is read as it was sent, or it is refused with the path of the field: ${name}`, async () => {
    const row = { id: 1n, amount: 1, name: "a", tags: [] }
    for (const logicalTypes of [false, true]) {
      await keepsAll(codecOf(logicalTypes, "value"), rows)
      for (const codec of parts.map((part) => codecOf(logicalTypes, part)))
        for (const field of [...Object.keys(fields), "unknown"])
          for (const each of odd) await readOrRefused(codec, { ...row, [field]: each }, `/${field}`)
    }
  })

test("JSON of any shape is read as it was sent", async () => {
  for (const codec of [json(), json(v.unknown()), json(undefined, { logicalTypes: true })]) await keepsAll(codec, data)
})

test("a key has the bytes of JSON.stringify, or it is refused", async () => {
  const key = fc.record({ b: finite, a: text }, { noNullPrototype: true })
  for (const codec of [json(), json(v.object({ a: v.string(), b: v.number() }))])
    await fc.assert(
      fc.property(key, async (value) => {
        const stored = (async () => inPart(codec, "key").encode(value as never))()
        await stored.then(
          (written) => assert.equal(written, JSON.stringify(value)),
          (error: SchemaValueError) => assert.ok(error.path === "/b" && Math.abs(value.b) >= 2 ** 53),
        )
      }),
      runs,
    )
})
