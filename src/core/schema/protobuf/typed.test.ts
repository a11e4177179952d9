import assert from "node:assert/strict"
import { test } from "node:test"
import { sourceOf } from "../fixtures/golden.js"
import type { SchemaSource } from "../format.js"
import { Decimal } from "../typed/decimal.js"
import { Timestamp } from "../typed/times.js"
import { protobufValues } from "./values.js"

const imports = ["timestamp", "wrappers", "struct"].map((name) => `import "google/protobuf/${name}.proto";`).join("")
const file = (text: string): SchemaSource =>
  sourceOf(`syntax = "proto3"; ${imports} import "confluent/type/decimal.proto"; ${text}`)

test("with logical types, values and JSON have the names and the types of the schema", () => {
  const source = file(`message M { repeated confluent.type.Decimal net_prices = 1; google.protobuf.Timestamp at = 2;
    google.protobuf.Int64Value id = 3; google.protobuf.Struct more = 4; }`)
  const codec = protobufValues.codec(source, { logicalTypes: true })
  const text = '{"net_prices":[9.90],"at":"1969-12-31T23:59:59.999Z","id":9007199254740993,"more":{"a":[null]}}'
  const value = {
    net_prices: [Decimal.from("9.90")],
    at: Timestamp.fromMs(-1),
    id: 2n ** 53n + 1n,
    more: { a: [null] },
  }
  const bytes = codec.encodeJson(text, 0)
  assert.deepEqual(codec.decode(bytes, 0), value)
  assert.equal(codec.decodeJson(codec.encode(value, 0), 0), text)
  assert.match(
    protobufValues.codec(source).decodeJson(bytes, 0),
    /"netPrices":\[\{"value":"A94=","precision":3,"scale":2/,
  )
  const type = codec.typeOf()
  assert.equal(type.kind === "record" && type.fields.map((each) => each.type.kind).join(), "array,timestamp,long,any")
  assert.throws(() => codec.encode({ at: "2026-01-31T10:00:00" }, 0), { path: "/at" })
  assert.throws(() => codec.encode({ net_prices: ["x"] }, 0), { path: "/net_prices/0" })
  assert.match(protobufValues.declarations(source, "M", true), /type MDecimal = import\(/)
})

test("a record is read with the program's message, by the numbers of its fields", () => {
  const writer = file(`message M { int32 amount = 1; E e = 2; string gone = 3; string reused = 4; }
    enum E { A = 0; B = 1; } message Added { int32 n = 1; }`)
  const reader = file(`message First {} enum E { A = 0; C = 1; }
    message M { int64 cents = 1; E e = 2; int32 count = 4; repeated string tags = 5; }`)
  const read = (messageName: string, value: object): unknown =>
    protobufValues.codec(writer, { reader }).decode(protobufValues.codec(writer, { messageName }).encode(value, 0), 0)
  assert.deepEqual(read("M", { amount: -5, e: "B", gone: "x", reused: "y" }), { cents: -5, e: "C", count: 0, tags: [] })
  assert.deepEqual(read("Added", { n: 1 }), { n: 1 })
})
