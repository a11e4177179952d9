import assert from "node:assert/strict"
import { test } from "node:test"
import avsc from "avsc"
import * as fc from "fast-check"
import { withJson } from "../fixtures/json-codec.js"
import { SchemaValueError } from "../format.js"
import { record, source, withDefaults } from "./fixtures/schemas.js"
import { avroValues } from "./values.js"

const codecOf = (schema: unknown, reader?: unknown) =>
  withJson(avroValues.codec(source(schema), { reader: reader === undefined ? undefined : source(reader) }))
function carried(schema: unknown, value: unknown, reader?: unknown): unknown {
  const codec = codecOf(schema, reader)
  return codec.decode(codec.encode(value, 5), 5)
}
const array = (items: unknown) => ({ type: "array", items })
const map = (values: unknown) => ({ type: "map", values })
const colour = (...symbols: string[]) => ({ type: "enum", name: "Colour", symbols })
const list = record("List", { next: ["null", "List"] })

const everything = record("n.All", {
  ...{ a: "null", b: "boolean", c: "int", d: "long", e: "float", f: "double", g: "bytes", h: "string" },
  ...{ i: colour("RED", "BLUE"), j: { type: "fixed", name: "F", size: 2 }, k: array(["null", "string"]) },
  ...{ l: map(record("Inner", { n: "int" })), m: ["null", "int", "double"] },
})
const sample = {
  ...{ a: null, b: true, c: -5, d: 2 ** 40, e: 0.5, f: 0.1, g: Buffer.of(0, 255), h: "é☃😀" },
  ...{ i: "BLUE", j: Buffer.of(1, 2), k: ["x", null], l: { key: { n: 1 } }, m: { double: 1 } },
}

test("values are plain objects, and their bytes are those of avsc", () => {
  for (const value of [sample, { ...sample, h: "x".repeat(200_000) }]) {
    const bytes = codecOf(everything).encode(value, 5)
    assert.deepEqual(bytes.subarray(5), avsc.Type.forSchema(everything as avsc.Schema).toBuffer(value))
    assert.deepEqual(codecOf(everything).decode(bytes, 5), value)
  }
})

test("a long is a number while that is exact, and else a bigint", () => {
  const codec = codecOf("long")
  for (let bits = 0n; bits <= 63n; bits++)
    for (const long of [2n ** bits - 1n, -(2n ** bits), 1n - 2n ** bits]) {
      const value = Number.isSafeInteger(Number(long)) ? Number(long) : long
      assert.deepEqual(codec.encode(value, 0), codec.encode(long, 0))
      assert.equal(codec.decode(codec.encode(long, 0), 0), value)
      assert.equal(codec.toJson(value), String(long))
      assert.equal(codec.fromJson(String(long)), value)
    }
  assert.equal(codec.encode(-(2n ** 63n), 0).toString("hex"), "ffffffffffffffffff01")
  for (const value of [2 ** 53, 2n ** 63n, 1.5, "1"]) assert.throws(() => codec.encode(value, 0), SchemaValueError)
  assert.throws(() => codec.fromJson("9223372036854775808"), SchemaValueError)
})

test("an error has the JSON pointer and the expected type", () => {
  const encode = (change: object) => () => codecOf(everything).encode({ ...sample, ...change }, 0)
  assert.throws(encode({ l: { "a/b~": { n: "1" } } }), { message: 'at /l/a~1b~0/n: expected int, found "1"' })
  assert.throws(encode({ k: [null, 1] }), { message: "at /k/1: expected null | string, found 1" })
  assert.throws(encode({ h: undefined }), { message: "at /h: expected string, found nothing" })
  assert.throws(encode({ m: { int: 0.5 } }), { path: "/m/int" })
  assert.throws(encode({ l: new Map([["a", { n: 1 }]]) }), { path: "/l" })
  assert.throws(encode({ i: "toString" }), { path: "/i" })
})

test("defaults fill absent fields, and values do not share them", () => {
  const schema = withDefaults("A", { a: [array("long"), [1]], b: [["int", "long"], 2 ** 40], c: ["bytes", "ÿ"] })
  const filled = { a: [1], b: { long: 2 ** 40 }, c: Buffer.of(255) }
  assert.deepEqual(carried(schema, {}), filled)
  assert.deepEqual(codecOf(schema).fromJson("{}"), filled)
  const codec = codecOf(record("A", {}), schema)
  ;(codec.decode(Buffer.of(), 0) as typeof filled).a.push(2)
  assert.deepEqual(codec.decode(Buffer.of(), 0), filled)
})

test("an invalid default fails only where it is needed", () => {
  const schema = withDefaults("A", { a: [colour("RED"), "PINK"] })
  assert.deepEqual(carried(schema, { a: "RED" }), { a: "RED" })
  assert.throws(() => carried(schema, {}), { path: "/a", reason: /default in the schema is invalid/ })
})

test("a schema of only bytes has no length on the wire", () => {
  assert.deepEqual(codecOf("bytes").encode(Uint8Array.of(1, 2), 1).subarray(1), Buffer.of(1, 2))
  assert.deepEqual(carried("bytes", Buffer.of(1, 2)), Buffer.of(1, 2))
  assert.equal(carried("bytes", Buffer.from("text"), ["null", "string"]), "text")
})

test("a reader's schema renames, drops, promotes and reorders", () => {
  const writer = record("old.A", { x: "long", gone: map("string"), c: colour("RED", "PINK"), u: ["null", "int"] })
  const fields = [
    { name: "u", type: ["null", "double", "int"] },
    { name: "c", type: { ...colour("RED", "OTHER"), default: "OTHER" } },
    { name: "x", type: "double" },
    { name: "y", type: "long", aliases: ["x"] },
  ]
  const value = carried(writer, { x: 2n ** 60n, gone: { a: "b" }, c: "PINK", u: 3 }, { ...record("new.A", {}), fields })
  assert.deepEqual(Object.entries(value!), Object.entries({ u: { int: 3 }, c: "OTHER", x: 2 ** 60, y: 2n ** 60n }))
})

test("a reader fails on the data that it cannot read, and only on that", () => {
  const [writer, reader] = [record("A", { a: ["null", "int"] }), record("A", { a: "int" })]
  assert.deepEqual(carried(writer, { a: 1 }, reader), { a: 1 })
  assert.throws(() => carried(writer, { a: null }, reader), { path: "/a", reason: /expected int.*written as null/ })
  assert.throws(() => carried(record("A", {}), {}, reader), { path: "/a", reason: /no default/ })
  assert.throws(() => carried(colour("RED"), "RED", colour("BLUE")), { reason: /the data has RED/ })
})

test("a payload that is cut or too long is refused", () => {
  const codec = codecOf(everything)
  const bytes = codec.encode(sample, 0)
  for (let end = 0; end < bytes.length; end++)
    assert.throws(() => codec.decode(bytes.subarray(0, end), 0), SchemaValueError)
  assert.throws(() => codec.decode(Buffer.concat([bytes, Buffer.of(0)]), 0), { reason: /1 byte after/ })
})

test("damaged bytes give a value that can be written, or a SchemaValueError", async () => {
  const codec = codecOf(everything)
  const bytes = codec.encode(sample, 0)
  const damage = fc.property(fc.nat(bytes.length), fc.uint8Array({ maxLength: 12 }), fc.nat(3), (at, put, cut) => {
    let value: unknown
    try {
      value = codec.decode(Buffer.concat([bytes.subarray(0, at), put, bytes.subarray(at + cut)]), 0)
    } catch (error) {
      return assert.ok(error instanceof SchemaValueError)
    }
    assert.deepEqual(codec.decode(codec.encode(codec.fromJson(codec.toJson(value)), 0), 0), value)
  })
  await fc.assert(damage, { seed: 1, numRuns: 3000 })
})

test("a huge count or length is refused before anything is allocated", () => {
  for (const schema of [array("null"), array("int"), map("null"), "string", record("A", { b: "bytes" })])
    for (const count of [2 ** 30, -(2 ** 40), 2n ** 62n])
      assert.throws(() => codecOf(schema).decode(codecOf("long").encode(count, 0), 0), SchemaValueError)
  for (const schema of ["int", "long", "string", record("A", { b: "bytes" })])
    assert.throws(() => codecOf(schema).decode(Buffer.alloc(999, 0x80).fill(1, 998), 0), SchemaValueError)
  let doubling = record("R0", {})
  for (let i = 0; i < 60; i++) doubling = record(`R${i + 1}`, { a: doubling, b: `R${i}` })
  assert.throws(() => codecOf(doubling).decode(Buffer.of(), 0), { reason: /more values/ })
})

test("blocks with a size are read", () => {
  assert.deepEqual(codecOf(array("int")).decode(Buffer.of(3, 4, 2, 4, 2, 6, 0), 0), [1, 2, 3])
})

test("values may be deep, but not endless", () => {
  const codec = codecOf(list)
  const deep = `${'{"next":'.repeat(999)}null${"}".repeat(999)}`
  assert.equal(codec.toJson(codec.decode(codec.encode(codec.fromJson(deep), 0), 0)), deep)
  const cycle: { next?: unknown } = {}
  cycle.next = cycle
  const tooDeep = { name: "SchemaValueError", message: /levels/ }
  assert.throws(() => codec.encode(cycle, 0), tooDeep)
  assert.throws(() => codec.toJson(cycle), tooDeep)
  assert.throws(() => codec.decode(Buffer.alloc(100_000, 2), 0), tooDeep)
  assert.throws(() => codec.fromJson('{"next":'.repeat(10_000)), tooDeep)
})

test("no name and no default becomes code or changes a prototype", () => {
  const names = ['"]; throw 1; //', "'+(()=>{throw 1})()+'", "\\", "a\nb", "__proto__", "constructor", "0", ""]
  const schema = withDefaults('x"; throw 1', Object.fromEntries(names.map((name) => [name, ["string", name]])))
  const filled = Object.fromEntries(names.map((name) => [name, name]))
  assert.deepEqual(carried(schema, {}), filled)
  assert.deepEqual(carried(schema, filled), filled)
  const entries = JSON.parse('{"__proto__":{"a":1}}')
  assert.deepEqual(carried(map(map("int")), entries), entries)
  assert.deepEqual(codecOf(map(map("int"))).fromJson(JSON.stringify(entries)), entries)
})

test("an encoded value is not changed by later values or errors", () => {
  const codec = codecOf(array("string"))
  const values = Array.from({ length: 300 }, (_, i) => ["é".repeat(i), "x".repeat(i * i)])
  const payloads = values.map((value) => {
    assert.throws(() => codec.encode(["written", 1], 5), SchemaValueError)
    return codec.encode(value, 5).fill(0xff, 0, 5)
  })
  for (const [index, bytes] of payloads.entries()) assert.deepEqual(codec.decode(bytes, 5), values[index])
})

test("a plain integer in JSON is not rounded if the union has a long", () => {
  assert.deepEqual(codecOf(["double", "long"]).fromJson("9007199254740993"), { long: 9007199254740993n })
})

test("a getter may encode another value", () => {
  const value = {
    a: "first",
    get b() {
      return codecOf("string").encode("second", 0).length
    },
  }
  assert.deepEqual(carried(record("A", { a: "string", b: "int" }), value), { a: "first", b: 7 })
})

test("JSON may have unions in the plain or in Avro's form", () => {
  const codec = codecOf(
    record("n.A", { a: ["null", "string"], b: [record("P", { p: "int" }), record("Q", { q: "int" })] }),
  )
  const value = { a: "x", b: { "n.Q": { q: 1 } } }
  assert.deepEqual(codec.fromJson('{"a":"x","b":{"q":1}}'), value)
  assert.deepEqual(codec.fromJson('{"a":{"string":"x"},"b":{"n.Q":{"q":1}}}'), value)
  assert.equal(codec.toJson(value), JSON.stringify(value))
  assert.throws(() => codec.fromJson('{"a":null,"b":{"n.Q":{"q":"1"}}}'), { path: "/b/n.Q/q" })
  assert.throws(() => codec.fromJson('{"a":null,"typo":1}'), { path: "/typo" })
  assert.throws(() => codec.fromJson("{"), SchemaValueError)
})

test("JSON names the branch where the plain form would be read as another one", () => {
  const branches = ["string", "bytes", "double", map("string")]
  for (const codec of [codecOf(branches), codecOf(branches.toReversed())])
    for (const value of ["a", "NaN", Buffer.from("a"), Number.NaN, -0, { string: "a" }, { other: "a" }])
      assert.deepEqual(codec.fromJson(codec.toJson(value)), value)
})

test("the search for union branches has a limit", () => {
  const codec = codecOf(record("A", { n: ["A", record("B", { n: ["A", "B"] })] }))
  assert.throws(() => codec.fromJson(`${'{"n":'.repeat(60)}1${"}".repeat(60)}`), { reason: /too many/ })
})
