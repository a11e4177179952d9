import assert from "node:assert/strict"
import { test } from "node:test"
import { type CodecOptions, SchemaValueError, type ValueCodec } from "../format.js"
import { Decimal } from "../typed/decimal.js"
import { Timestamp } from "../typed/times.js"
import { record, source, withDefaults } from "./fixtures/schemas.js"
import type { AvroInput, AvroValue } from "./infer.js"
import { avroValues } from "./values.js"

const plain = (schema: unknown, options?: CodecOptions): ValueCodec => avroValues.codec(source(schema), options)
const typed = (schema: unknown): ValueCodec => plain(schema, { logicalTypes: true })
const again = (codec: ValueCodec, value: unknown): unknown => codec.decode(codec.encode(value, 0), 0)
const logical = (logicalType: string, type: string | number): object =>
  typeof type === "string" ? { type, logicalType } : { type: "fixed", name: "F", size: type, logicalType }
const money = { type: "bytes", logicalType: "decimal", precision: 6, scale: 2 } as const
const millis = { type: "long", logicalType: "timestamp-millis" } as const
const uuid = "123e4567-e89b-42d3-a456-426614174000"

const cases: [schema: object, json: string, base: unknown, ...refused: unknown[]][] = [
  [money, "9.99", Buffer.of(3, 0xe7), "9.999", 10_000, "abc"],
  [{ ...money, ...logical("decimal", 3) }, "-1.28", Buffer.of(255, 255, 128), 0.1 + 0.2],
  [logical("big-decimal", "bytes"), "12.8", Buffer.of(4, 0, 128, 2), true],
  [logical("uuid", "string"), `"${uuid}"`, uuid, "abc"],
  [logical("uuid", 16), `"${uuid}"`, Buffer.from(uuid.replaceAll("-", ""), "hex"), "0123456789abcdef"],
  [logical("date", "int"), '"1969-12-31"', -1, "2026-02-30", new Date(0)],
  [logical("time-millis", "int"), '"00:00:01.002"', 1002, "24:00", "00:00:00.0001", -1],
  [logical("time-micros", "long"), '"00:00:00.000001"', 1, "10:00Z"],
  [millis, '"1970-01-01T00:00:00.001Z"', 1, "2026-01-31T10:00:00", "2026-01-31T10:00:00.0001Z", 0.5],
  [logical("timestamp-nanos", "long"), '"1969-12-31T23:59:59.999999999Z"', -1, "2300-01-01T00:00:00Z"],
  [logical("local-timestamp-micros", "long"), '"1970-01-01T00:00:00.000001"', 1, new Date(0)],
  [logical("duration", 12), '{"months":1,"days":0,"milliseconds":0}', Buffer.alloc(12).fill(1, 0, 1), { days: 1 }],
]

test("each logical type is stored exactly or refused, at any depth", () => {
  for (const [type, json, base, ...refused] of cases) {
    const schema = record("R", { a: { type: "array", items: { type: "map", values: ["null", type] } } })
    const codec = typed(schema)
    const text = `{"a":[{"k":${json}}]}`
    const bytes = plain(schema).encode({ a: [{ k: base }] }, 0)
    assert.equal(codec.decodeJson(bytes, 0), text)
    assert.deepEqual(codec.encodeJson(text, 0), bytes)
    assert.deepEqual(codec.encode(JSON.parse(text), 0), bytes)
    assert.deepEqual(codec.encode(codec.decode(bytes, 0), 0), bytes)
    for (const k of refused) {
      const error = { path: "/a/0/k", reason: /^expected a / }
      assert.throws(() => codec.encode({ a: [{ k }] }, 0), error)
      assert.throws(() => codec.encodeJson(JSON.stringify({ a: [{ k }] }), 0), error)
    }
  }
})

test("typed values have the inferred and the declared types, and a default has its base type", () => {
  const fields = [
    { name: "total", type: money, default: "12" },
    { name: "at", type: ["null", millis] },
  ] as const
  const schema = { type: "record", name: "R", fields } as const
  const sent: AvroInput<typeof schema, true> = { at: new Date(5) }
  const read: AvroValue<typeof schema, true> = { total: Decimal.from("125.94"), at: Timestamp.fromMs(5) }
  read.total satisfies Decimal
  assert.deepEqual(again(typed(schema), sent), read)
  assert.match(avroValues.declarations(source(schema), "R", true), /total: import\("ottla\/client"\)\.Decimal\n/)
})

test("an invalid logical type is its base type", () => {
  assert.equal(again(typed(logical("date", "long")), 1), 1)
  assert.deepEqual(again(typed({ ...money, scale: 7 }), Buffer.of(1)), Buffer.of(1))
})

test("a union keeps the branch of a logical type apart from the others", () => {
  const branches = [money, "string", millis, record("R", { a: "int" })]
  for (const codec of [typed(branches), typed(branches.toReversed())])
    for (const value of ["9.99", "1970-01-01T00:00:00Z", Decimal.from("5.00"), Timestamp.fromMs(5), { a: 1 }])
      assert.deepEqual(codec.decode(codec.encodeJson(codec.decodeJson(codec.encode(value, 0), 0), 0), 0), value)
})

test("without the option, digits for a decimal are refused, but what was printed is accepted again", () => {
  for (const schema of [money, ["null", money], [money, "string"]]) {
    assert.throws(() => plain(schema).encodeJson('"9.99"', 0), /logical_types=true.*logical_types=false/)
    const bytes = plain(schema, { logicalTypes: false }).encodeJson('"12"', 0)
    const printed = plain(schema).decodeJson(bytes, 0)
    assert.equal(JSON.parse(printed), "12")
    assert.deepEqual(plain(schema).encodeJson(printed, 0), bytes)
  }
  assert.throws(() => plain(["null", millis]).encode(new Date(0), 0), /logicalTypes: true/)
})

test("a reader with another scale or unit gets the same value, or an error", () => {
  const read = (writer: object, reader: object, value: unknown, logicalTypes = true): unknown =>
    plain(writer, { reader: source(reader), logicalTypes }).decode(typed(writer).encode(value, 0), 0)
  assert.equal(`${read(money, ["null", { ...money, scale: 4 }], "9.99")}`, "9.9900")
  assert.deepEqual(read(money, { ...money, scale: 4 }, "0.01", false), Buffer.of(100))
  assert.equal(read(millis, logical("timestamp-micros", "long"), 5, false), 5000)
  assert.throws(() => read(money, { ...money, scale: 1 }, "9.99"), /1 after it, found 9.99/)
  assert.throws(() => read(logical("date", "int"), millis, 5), SchemaValueError)
})

test("values and JSON are refused by the same rules", () => {
  const row = withDefaults("db.Value", { id: ["int", 0], total: ["int", 0] })
  const refused: [unknown, unknown][] = [
    ["string", "a\ud83d"],
    [{ type: "map", values: "int" }, { "\ud83d": 1 }],
    ["float", 1e39],
    [logical("uuid", "string"), "abc"],
    [row, { id: 1, totl: 2 }],
    [row, new Date(0)],
    [["null", row], { Value: { id: 1 } }],
  ]
  for (const codecOf of [plain, typed]) {
    for (const [schema, value] of refused) {
      assert.throws(() => codecOf(schema).encode(value, 0), SchemaValueError)
      assert.throws(() => codecOf(schema).encodeJson(JSON.stringify(value), 0), SchemaValueError)
    }
    assert.deepEqual(again(codecOf(["null", row]), { "db.Value": { id: 1 } }), { id: 1, total: 0 })
  }
  for (const codec of [plain(row), typed(row)])
    assert.throws(() => again(codec, { id: 1, cached: true }), { path: "/cached" })
})

test("a number of JSON takes a branch that does not round it", () => {
  const codec = plain(["null", "float", "double"])
  assert.deepEqual(codec.decode(codec.encodeJson("0.123456789012", 0), 0), { double: 0.123456789012 })
  assert.throws(() => codec.encodeJson("1e999", 0), SchemaValueError)
})

test("a damaged length does not change the bytes of later records", () => {
  const codec = plain(record("R", { a: "bytes" }))
  assert.throws(() => codec.decode(Buffer.alloc(200, 0x80), 0), SchemaValueError)
  assert.deepEqual(again(codec, { a: Buffer.of(1) }), { a: Buffer.of(1) })
})

test("without the option, an unknown field is refused too, unless it is undefined", () => {
  for (const schema of [withDefaults("R", { id: ["int", 0] }), record("R", { id: "int" })]) {
    assert.throws(() => again(plain(schema), { id: 1, discount: 500 }), /at \/discount: record R has no such field/)
    assert.deepEqual(again(plain(schema), { id: 1, discount: undefined }), { id: 1 })
  }
})

test("without the option, an amount with spaces or a currency is not stored as the bytes of a decimal", () => {
  for (const text of [" 9.99", "$9.99", "£9.99", "1 000,00", "9.99 EUR"]) {
    assert.throws(() => plain(money).encodeJson(`"${text}"`, 0), /logical_types=true/)
    const bytes = Buffer.from(text, "latin1")
    assert.deepEqual(plain(money).encodeJson(plain(money).decodeJson(bytes, 0), 0), bytes)
  }
})
