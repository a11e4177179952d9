import assert from "node:assert/strict"
import { test } from "node:test"
import protobuf from "protobufjs"
import { sourceOf } from "../fixtures/golden.js"
import { InvalidSchemaError, SchemaValueError } from "../format.js"
import { type JsonCodec, withJson } from "../fixtures/json-codec.js"
import { protobufValues } from "./values.js"

const proto3 = 'syntax = "proto3"; package shop;'
const codecOf = (text: string, messageName?: string): JsonCodec =>
  withJson(protobufValues.codec(sourceOf(text), { messageName }))
const withField = (type: string): JsonCodec => codecOf(`${proto3} message A { ${type} v = 1; }`)
const again = (codec: JsonCodec, value: unknown): unknown => codec.decode(codec.encode(value, 5), 5)
const hex = (text: string): Buffer => Buffer.from(text.replaceAll(" ", ""), "hex")
const failsAt = (path: string) => ({ name: SchemaValueError.name, path })

const orderText = `${proto3}
  message Order {
    string order_id = 1; int64 total = 2; Kind kind = 3; repeated Line lines = 4; map<int32, Line> by_number = 5;
    oneof pay { string card = 6; int32 coin = 7; }
    optional bool is_paid = 8; bytes seal = 9; repeated sint32 steps = 10; float rate = 11 [json_name = "r"];
    message Line { uint32 count = 1; }
  }
  enum Kind { NONE = 0; FULL = 1; }`
const orders = codecOf(orderText)
const empty = { order_id: "", total: 0, kind: "NONE", lines: [], by_number: {}, seal: hex(""), steps: [], rate: 0 }
const order = {
  ...{ order_id: "é", total: -5, kind: "FULL", lines: [{ count: 2 }], by_number: { "-1": { count: 0 } }, coin: 0 },
  ...{ is_paid: false, seal: hex("fbff"), steps: [1, -2], rate: Math.fround(0.1) },
}

test("the bytes are those of protobufjs, after the prefix and the index", () => {
  const type = protobuf.parse(orderText, { keepCase: true }).root.lookupType("Order")
  const bytes = Buffer.concat([hex("000000 00"), type.encode(type.fromObject(order)).finish()])
  assert.deepEqual(orders.encode(order, 3), bytes)
  assert.deepEqual(orders.decode(bytes, 3), order)
})

test("absent fields get their zero, unless they have presence", () => {
  assert.deepEqual(orders.encode({ ...empty, is_paid: null, card: undefined }, 0), hex("00"))
  assert.deepEqual(again(orders, {}), empty)
})

test("integers of 64 bits are numbers up to 2^53 and bigints beyond", () => {
  const cases = {
    int64: -(2n ** 63n),
    sint64: -(2n ** 63n),
    sfixed64: -(2n ** 53n),
    uint64: 2n ** 64n - 1n,
    fixed64: 2n ** 63n,
  }
  for (const [type, extreme] of Object.entries(cases)) {
    const codec = withField(type)
    for (const v of [extreme, 2n ** 53n + 1n, 2 ** 53 - 1]) assert.deepEqual(again(codec, { v }), { v })
    assert.deepEqual(again(codec, { v: 7n }), { v: 7 })
    for (const v of [2 ** 53, 2n ** 64n, 1.5, "1"]) assert.throws(() => codec.encode({ v }, 0), failsAt("/v"))
  }
  assert.throws(() => withField("uint64").encode({ v: -1 }, 0), failsAt("/v"))
})

const wrongValues: Record<string, [value: unknown, path: string]> = {
  "an array as a message": [[], ""],
  "a number as a string": [{ order_id: 1 }, "/order_id"],
  "null as a string": [{ order_id: null }, "/order_id"],
  "half of a surrogate pair": [{ order_id: "\ud800" }, "/order_id"],
  "an unknown field": [{ lines: [{}, { "a/b": 1 }] }, "/lines/1/a~1b"],
  "a negative uint32": [{ by_number: { 3: { count: -1 } } }, "/by_number/3/count"],
  "a key that is no integer": [{ by_number: { x: {} } }, "/by_number/x"],
  "a Map as a map": [{ by_number: new Map() }, "/by_number"],
  "an unknown name of an enum": [{ kind: "toString" }, "/kind"],
  "a second member of a oneof": [{ card: "", coin: 1 }, "/coin"],
  "a number beyond a float": [{ rate: 1e39 }, "/rate"],
}
for (const [name, [value, path]] of Object.entries(wrongValues))
  test(`${name} is refused with its place`, () => assert.throws(() => orders.encode(value, 0), failsAt(path)))

test("the indexes name the message, and the reader follows them", () => {
  const deep = "message C { message D { message E { message F { int32 f = 1; } } } }"
  const text = `${proto3} message A { int32 a = 1; } message B { int32 b = 1; message N { int32 n = 1; } } ${deep}`
  const cases = { B: "02 02", "shop.B.N": "04 02 00", "C.D.E.F": "08 04 00 00 00" }
  for (const [name, head] of Object.entries(cases)) {
    const value = { [name.at(-1)!.toLowerCase()]: 1 }
    assert.deepEqual(codecOf(text, name).encode(value, 0), hex(`${head} 0801`))
    const reader = codecOf(text)
    assert.equal(reader.decodeJson(hex(`${head} 0801`), 0), JSON.stringify(value))
  }
  assert.deepEqual(codecOf(text, "B").decode(hex("00 0801"), 0), { a: 1 })
  assert.throws(() => codecOf(text).decode(hex("02 06"), 0), /the indexes name no message/)
  assert.throws(() => codecOf(text, "Gone"), InvalidSchemaError)
})

test("a payload without indexes is read", () => {
  assert.deepEqual(orders.decode(orders.encode(order, 0), 1), order)
  assert.deepEqual(orders.decode(hex(""), 0), empty)
  assert.deepEqual(withField("int32").decode(hex("0800"), 0), { v: 0 })
})

test("unknown fields are skipped, unknown enum values are numbers, and the last member of a oneof counts", () =>
  assert.deepEqual(orders.decode(hex("00 f80101 1809 320161 3802 5002 5004"), 0), {
    ...empty,
    kind: 9,
    coin: 2,
    steps: [1, 2],
  }))

test("damaged payloads are refused", () => {
  for (const payload of [
    "0a05 61",
    "0a01 ff",
    "22 ffffffff07",
    "2202 08",
    "10 ffffffffffffffffffffff",
    "0801",
    "00",
    "7c",
  ])
    assert.throws(() => orders.decode(hex(`00 ${payload}`), 0), SchemaValueError, payload)
})

test("a cycle and a payload with 10,000 levels are refused", () => {
  const cycle: { v?: object } = {}
  cycle.v = cycle
  assert.throws(() => withField("A").encode(cycle, 0), /levels/)
  const writer = protobuf.Writer.create()
  for (let level = 0; level < 10_000; level++) writer.uint32(0x0a).fork()
  for (let level = 0; level < 10_000; level++) writer.ldelim()
  assert.throws(() => withField("A").decode(Buffer.concat([hex("00"), writer.finish()]), 0), /levels/)
})

test("proto2 has required fields, groups and extensions", () => {
  const codec = codecOf(`message A { required int32 a = 1; optional int32 b = 2 [default = 7];
    repeated group Part = 3 { optional int32 n = 1; } extensions 9; } extend A { optional bool x = 9; }`)
  const value = { a: 0, part: [{ n: 1 }], "[x]": true }
  assert.deepEqual(codec.encode(value, 0), hex("00 0800 1b 0801 1c 4801"))
  assert.deepEqual(again(codec, value), value)
  assert.throws(() => codec.encode({}, 0), failsAt("/a"))
  assert.throws(() => codec.decode(hex("00"), 0), failsAt("/a"))
})

test("names of JavaScript and texts that look like code are only data", () => {
  const codec = codecOf(`${proto3} message A { A constructor = 1; string toString = 2 [json_name = "\\"]);throw 1//"];
    map<string, int32> m = 3; }`)
  const value = { constructor: { toString: "", m: {} }, toString: "a", m: JSON.parse('{"__proto__":1}') }
  assert.deepEqual(again(codec, value), value)
  assert.deepEqual(codec.fromJson(codec.toJson(value)), value)
  assert.throws(() => codecOf(`${proto3} message A { int32 __proto__ = 1; }`), InvalidSchemaError)
})

test("a long chain of messages has a codec and declarations", () => {
  const chain = Array.from({ length: 10_000 }, (_, n) => `message M${n} { M${(n + 1) % 10_000} m = 1; }`).join("")
  assert.deepEqual(again(codecOf(proto3 + chain), { m: { m: {} } }), { m: { m: {} } })
  assert.match(protobufValues.declarations(sourceOf(proto3 + chain), "T"), /interface TM9999 \{\n {2}m\?: T\n/)
})

test("JSON has Protobuf's names and forms", () => {
  const json = `{"orderId":"é","total":"-5","kind":"FULL","lines":[{"count":2}],"byNumber":{"-1":{"count":0}},\
"coin":0,"isPaid":false,"seal":"+/8=","steps":[1,-2],"r":0.1}`
  assert.equal(orders.toJson(order), json)
  assert.deepEqual(orders.fromJson(json), order)
  assert.deepEqual(
    orders.fromJson('{"order_id":"a","total":9007199254740993,"kind":1,"seal":"-_8","lines":null,"steps":["1e2"]}'),
    {
      ...empty,
      ...{ order_id: "a", total: 9007199254740993n, kind: "FULL", seal: hex("fbff"), steps: [100] },
    },
  )
})

test("wrong JSON is refused with its place", () => {
  const cases = {
    "{": "",
    '{"x":1}': "/x",
    '{"total":1e999999999}': "/total",
    '{"total":"9223372036854775808"}': "/total",
    '{"steps":[1.5]}': "/steps/0",
    '{"seal":"a b"}': "/seal",
    '{"orderId":"a","order_id":"b"}': "/order_id",
  }
  for (const [json, path] of Object.entries(cases)) assert.throws(() => orders.fromJson(json), failsAt(path), json)
})

const wellKnown: [type: string, json: string, value: unknown][] = [
  ["Timestamp", '"1969-12-31T23:59:59.500Z"', { seconds: -1, nanos: 5e8 }],
  ["Duration", '"-0.000001s"', { seconds: 0, nanos: -1000 }],
  ["FieldMask", '"a.bC,d"', { paths: ["a.b_c", "d"] }],
  ["Int64Value", '"5"', { value: 5 }],
  ["DoubleValue", '"NaN"', { value: Number.NaN }],
  ["Value", "null", { null_value: "NULL_VALUE" }],
  ["Struct", '{"a":[1]}', { fields: { a: { list_value: { values: [{ number_value: 1 }] } } } }],
  [
    "Any",
    '{"@type":"x/google.type.Date","year":1,"month":0,"day":0}',
    { type_url: "x/google.type.Date", value: hex("0801") },
  ],
  [
    "Any",
    '{"@type":"x/google.protobuf.Duration","value":"1s"}',
    { type_url: "x/google.protobuf.Duration", value: hex("0801") },
  ],
  ["Any", '{"@type":"x/Gone","value":"CAE="}', { type_url: "x/Gone", value: hex("0801") }],
]
for (const [type, json, v] of wellKnown)
  test(`a ${type} has the JSON ${json}`, () => {
    const codec = withField(`google.protobuf.${type}`)
    assert.deepEqual(codec.fromJson(`{"v":${json}}`), { v })
    assert.equal(codec.toJson({ v }), `{"v":${json}}`)
  })

test("a timestamp can have an offset, and must be a date", () => {
  const codec = withField("google.protobuf.Timestamp")
  assert.deepEqual(codec.fromJson('{"v":"1970-01-01T01:00:00+01:00"}'), { v: { seconds: 0, nanos: 0 } })
  assert.throws(() => codec.fromJson('{"v":"2026-02-30T00:00:00Z"}'), failsAt("/v"))
  assert.throws(() => codec.encode({ v: new Date(0) }, 0), failsAt("/v"))
})

test("declarations have the fields of decoded values", () => {
  const lines = protobufValues.declarations(sourceOf(orderText), "Sale").split("\n")
  assert.deepEqual(
    lines.map((line) => line.trim()).filter((line) => line !== "" && !line.startsWith("/**")),
    [
      ...[
        "export interface Sale {",
        "order_id: string",
        "total: number | bigint",
        "kind: SaleKind",
        "lines: SaleLine[]",
      ],
      ...[
        "by_number: { [key: string]: SaleLine }",
        "card?: string",
        "coin?: number",
        "is_paid?: boolean",
        "seal: Buffer",
      ],
      ...["steps: number[]", "rate: number", "}", 'export type SaleKind = "NONE" | "FULL" | number'],
      ...["export interface SaleLine {", "count: number", "}"],
    ],
  )
})
