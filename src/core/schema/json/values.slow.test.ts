import assert from "node:assert/strict"
import { test } from "node:test"
import { goldenCases, sourceOf } from "../fixtures/golden.js"
import { type JsonCodec, withJson } from "../fixtures/json-codec.js"
import { InvalidSchemaError, SchemaValueError, type ValueCodec } from "../format.js"
import { printJson } from "../typed/json.js"
import { bundledSchemasMax } from "./bundle.js"
import { definitions, draft4, draft2020, ref, source } from "./fixtures/schemas.js"
import { jsonValues } from "./values.js"

const codec = (schema: unknown, referenced?: Record<string, unknown>): JsonCodec =>
  withJson(jsonValues.codec(source(schema, referenced)))
const fails = (run: () => unknown, message: RegExp): void =>
  assert.throws(run, { name: SchemaValueError.name, message })
const refusesSchema = (schema: unknown, message: RegExp): void =>
  assert.throws(() => codec(schema), { name: InvalidSchemaError.name, message })

/** Both directions must accept `good` and refuse `bad`. */
function separates(subject: ValueCodec, good: unknown, bad: unknown, message = /rule/): void {
  assert.deepEqual(subject.decode(subject.encode(good, 5), 5), good)
  fails(() => subject.encode(bad, 0), message)
  fails(() => subject.decode(Buffer.from(printJson(bad)), 0), message)
}

test("the payload is the JSON text in UTF-8 after the prefix", () => {
  assert.equal(codec(true).encode({ a: "é☃\ufffd" }, 3).toString("utf8", 3), '{"a":"é☃\ufffd"}')
  assert.equal(codec(true).decode(Buffer.from('"\ufffd"'), 0), "\ufffd")
})

test("an error has the JSON pointer and the rule", () => {
  const line = { properties: { "a/b": { minimum: 1 } }, required: ["a/b"], additionalProperties: false }
  const lines = codec({ items: { oneOf: [line, { type: "null" }].map((each) => ({ type: "object", ...each })) } })
  separates(lines, [null], [null, { "a/b": 0 }], /^at \/1\/a~1b: must be >= 1 \(rule "minimum"\)$/)
  separates(lines, [], [{}], /^at \/0\/a~1b: .*"required"/)
  separates(lines, [], [{ "a/b": 1, c: 1 }], /^at \/0\/c: .*"additionalProperties"/)
  separates(codec({ enum: ["a", "b"] }), "a", "c", /allowed values: \["a","b"\]/)
})

test("a value is checked as it will be read", () => {
  const of = (type: string, value: unknown) => () => codec({ items: { type } }).encode([value], 0)
  assert.equal(String(of("string", new Date(0))()), '["1970-01-01T00:00:00.000Z"]')
  for (const value of [new Date(0), { toJSON: () => 1 }]) fails(of("object", value), /must be object/)
  for (const value of [Number.NaN, Number.POSITIVE_INFINITY, undefined]) fails(of("number", value), /JSON has no/)
  assert.equal(String(codec({ additionalProperties: false }).encode({ a: undefined }, 0)), "{}")
  fails(() => codec({ required: ["a"] }).encode(Object.create({ a: 1 }), 0), /required/)
})

test("what is no JSON is a SchemaValueError", () => {
  const any = codec(true)
  const cycle: unknown[] = []
  cycle.push(cycle, cycle)
  fails(() => any.encode(cycle, 0), /contains itself/)
  fails(() => any.encode(undefined, 0), /undefined/)
  fails(() => any.decode(Buffer.from('{"a":'), 0), /invalid JSON at line 1, column 6/)
  fails(() => any.decode(Buffer.from([0x22, 0xff, 0x22]), 0), /not UTF-8/)
  fails(() => any.fromJson("[1e999999999]"), /^at \/0: the number is too large/)
  fails(() => any.fromJson("[".repeat(10_000) + "]".repeat(10_000)), /levels/)
  assert.deepEqual(any.fromJson("\ufeff[\r\nnull]"), [null])
})

test("integers beyond 2^53 keep their digits", () => {
  const ids = codec({ properties: { ids: { items: { type: "integer" }, uniqueItems: true } } })
  const text = '{"note":"0 1","ids":[9007199254740992,9007199254740993,-18446744073709551617,0,1]}'
  const value = ids.decode(ids.encode(ids.fromJson(text), 0), 0)
  assert.deepEqual(value, { note: "0 1", ids: [2n ** 53n, 2n ** 53n + 1n, -(2n ** 64n) - 1n, 0, 1] })
  assert.equal(ids.toJson(value), text)
  separates(codec({ maximum: 10 }), -(2n ** 60n), 2n ** 60n)
  separates(codec({ multipleOf: 3 }), 2n ** 53n + 1n, 2n ** 53n)
})

test("multipleOf uses decimal digits, and uniqueItems ignores the order of keys", () => {
  separates(codec({ multipleOf: 0.01 }), 19.99, 19.991, /multiple of 0.01/)
  separates(codec({ multipleOf: 5 }), 10, 11)
  const many = Array.from({ length: 50_000 }, (_, a) => ({ a, b: 0 }))
  separates(codec({ uniqueItems: true }), many, [...many, { b: 0, a: 7 }], /equal items/)
})

test("each draft keeps the meaning of its keywords", () => {
  const text = { type: "string" }
  const short = { $ref: "#/definitions/a", maxLength: 1, definitions: { a: text } }
  separates(codec({ ...draft4, minimum: 1, exclusiveMinimum: true, const: 5 }), 2, 1)
  separates(codec({ items: [text], additionalItems: false }), ["a"], ["a", "b"])
  separates(codec({ dependencies: { a: ["b"], b: { required: ["c"] } } }), { a: 1, b: 1, c: 1 }, { a: 1, b: 1 })
  separates(codec('{"if":{"type":"string"},"then":{"minLength":2}}'), 1, "a")
  separates(codec(short), "long", 1)
  separates(codec({ ...draft2020, ...short }), "a", "long")
  separates(codec({ ...draft2020, prefixItems: [text], items: { type: "null" } }), ["a", null], ["a", "b"])
  separates(
    codec({ ...draft2020, allOf: [{ properties: { a: text } }], unevaluatedProperties: false }),
    { a: "" },
    { b: 1 },
  )
  const draft2019 = { $schema: "https://json-schema.org/draft/2019-09/schema" }
  separates(codec({ ...draft2019, items: [text], unevaluatedItems: false }), ["a"], ["a", "b"])
  separates(codec({ format: "date-time" }), "2020-02-29T00:00:00Z", "2021-02-29T00:00:00Z")
  separates(codec({ ...draft2020, ...text, format: "date-time" }), "today", 1)
})

test("schemas that the registry accepts compile", () => {
  const odd = { $id: "#/x", id: 1, type: "string", format: "money", nullable: true, $async: true, minLength: -1 }
  separates(
    codec({ $schema: "urn:own", properties: { $id: "x", a: odd, b: odd, c: { enum: [] } } }),
    { a: "" },
    { a: null },
  )
  const referenced = { "b.json": { ...draft4, type: "integer" }, "a.json": { items: { $ref: "b.json" } } }
  separates(codec({ $id: "https://shop.example/order", $ref: "a.json" }, referenced), [1], ["a"])
  for (const each of goldenCases.filter(({ type }) => type === "JSON"))
    jsonValues.codec(sourceOf(each.new, each.references?.new, each.references?.registered))
  refusesSchema({ $ref: "https://shop.example/a" }, /not fetched/)
})

test("names that every JavaScript object inherits are names like others", () => {
  separates(codec({ required: ["toString"] }), { toString: 1 }, {})
  separates(codec({ properties: { constructor: { type: "string" } } }), {}, { constructor: 1 })
  const proto = codec('{"properties":{"__proto__":{"type":"integer"}},"additionalProperties":false}')
  separates(proto, proto.fromJson('{"__proto__":9007199254740993}'), JSON.parse('{"__proto__":"a"}'))
})

test("patterns run in linear time, also with look-ahead at the start", () => {
  const long = `${"a".repeat(10_000)}!`
  separates(codec({ pattern: "^(a+)+$" }), "aa", long)
  separates(codec({ patternProperties: { "^(a+)+$": true }, additionalProperties: false }), { a: 1 }, { [long]: 1 })
  separates(codec({ items: [{ pattern: "\\u00e9" }, { pattern: "^\\p{Lu}" }] }), ["xé", "Ä"], ["é", "é"])
  const name = codec({ pattern: "^(?!\\.|-)(?=.*[)\\d])([a-z.\\d-]+)$" })
  for (const bad of [".a1", "-a1", "a", "A1"]) separates(name, "a.1", bad)
})

test("a pattern that needs backtracking or is too large refuses the schema, with the reason", () => {
  for (const pattern of ["(a)\\1", "(?=(a))\\1", "a(?=b)".repeat(33)])
    refusesSchema({ pattern }, /^the pattern ".*" cannot be run in linear time: .*without back-references/)
  refusesSchema({ pattern: `(${"a".repeat(100)}){1000}` }, /over 20000 characters/)
})

test("a schema that needs exponential or endless work gives an error", () => {
  const unions = codec(definitions(60, (next) => ({ anyOf: [next, next] }), { type: "string" }))
  separates(unions, "a", 1, /follows more than 1000000 references/)
  fails(() => codec(definitions(1, (next) => ({ allOf: [next] }), ref(0))).encode(1, 0), /refers to itself/)
  refusesSchema(
    definitions(4000, (items) => ({ items }), true),
    /too large or too deep/,
  )
  refusesSchema({ properties: { ["a".repeat(100_000)]: { anyOf: Array(100).fill({}) } } }, /paths of all subschemas/)
  refusesSchema({ anyOf: Array(bundledSchemasMax).fill({}) }, /at most 10000 subschemas/)
})

test("JSON is stored and shown with the digits that were written", () => {
  const text = '{"a":12345678901234567.89,"b":10.50,"c":1E2}'
  assert.equal(String(codec(true).encodeJson(text.replaceAll(",", ",\n "), 0)), text)
  assert.equal(codec(true).decodeJson(Buffer.from(text), 0), text)
  const typed = jsonValues.codec(source({ multipleOf: 0.01 }), { logicalTypes: true })
  assert.equal(String(typed.encode(typed.decode(Buffer.from("12345678901234567.89"), 0), 0)), "12345678901234567.89")
  fails(() => typed.encodeJson("12345678901234567.891", 0), /multiple/)
  for (const a of [Number.NaN, new Set([1]), "\ud83d"]) fails(() => typed.encode({ a }, 0), /^at \/a: /)
})

test("readCheck chooses what reading checks, and writing checks everything", () => {
  const structure = jsonValues.codec(source({ type: "string", format: "date-time" }), { readCheck: "structure" })
  assert.equal(structure.decode(Buffer.from('"2026-01-31T10:00:00"'), 0), "2026-01-31T10:00:00")
  fails(() => structure.decode(Buffer.from("1"), 0), /must be string/)
  fails(() => structure.encode("2026-01-31T10:00:00", 0), /format/)
  const none = jsonValues.codec(source({ type: "string", pattern: "(a)\\1" }), { readCheck: "none" })
  assert.equal(none.decodeJson(Buffer.from("1"), 0), "1")
})
