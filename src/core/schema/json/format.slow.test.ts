import assert from "node:assert/strict"
import { test } from "node:test"
import { testGoldenAnswers } from "../fixtures/golden.js"
import { InvalidSchemaError, type ParsedSchema } from "../format.js"
import { differencesMax } from "./findings.js"
import { definitions, draft2020, ref, source } from "./fixtures/schemas.js"
import { jsonFormat } from "./format.js"
import { subschemasMax } from "./load.js"

testGoldenAnswers("JSON", jsonFormat)

const parse = (schema: unknown, referenced?: Record<string, unknown>): ParsedSchema =>
  jsonFormat.parse(source(schema, referenced), true)
const backward = { isLenient: false, isReaderNew: true }
const between = (writer: ParsedSchema, reader: ParsedSchema): string[] =>
  reader.differencesFrom(writer, backward).map(({ type, path }) => `${type} ${path}`)
const differences = (writer: unknown, reader: unknown): string[] => between(parse(writer), parse(reader))
const refuses = (schema: unknown, message: RegExp): void =>
  assert.throws(() => parse(schema), { name: InvalidSchemaError.name, message })

test("numbers are printed as Java prints them, with all digits", () => {
  const written = "1e2,1.50,-0,-0.0,0.000001,0.0000001,12.5e-1,1e999999999,18446744073709551617,0e3"
  const printed = "1E+2,1.50,0,0.0,0.000001,1E-7,1.25,1E+999999999,18446744073709551617,0E+3"
  assert.equal(parse(`{"enum":[${written}]}`).canonical, `{"enum":[${printed}]}`)
  refuses('{"maximum":1e9999999999}', /exponent/)
  refuses(`{"maximum":${"9".repeat(1001)}}`, /more than 1000 characters/)
})

test("multipleOf is compared exactly, whatever the exponent", () => {
  const change = (from: string, to: string) => differences(`{"multipleOf":${from}}`, `{"multipleOf":${to}}`)
  assert.deepEqual(change("0.3", "0.10"), [])
  assert.deepEqual(change("1e999999999", "1024"), [])
  assert.deepEqual(change("1e999999999", "3"), ["MULTIPLE_OF_CHANGED #/multipleOf"])
  assert.deepEqual(change("2", "1e999999999"), ["MULTIPLE_OF_EXPANDED #/multipleOf"])
})

test("a byte-order mark and CRLF do not change a schema, and a title does", () => {
  const clean = parse('{"title":"Order"}')
  assert.equal(clean.fullName, "Order")
  assert.ok(parse('\ufeff{\r\n"title": "Order"\r\n}\r\n').isEquivalent(clean))
  assert.ok(!parse('{"title":"Other"}').isEquivalent(clean))
})

test("a keyword with a value of the wrong type is refused with its place", () => {
  refuses({ properties: { a: { required: true } } }, /^at #\/properties\/a\/required: expected a list of strings/)
  refuses({ items: [{ maxLength: "5" }] }, /^at #\/items\/0\/maxLength: expected a number/)
  refuses({ exclusiveMinimum: true }, /exclusiveMinimum: expected a number/)
  refuses({ multipleOf: 0 }, /other than 0/)
  refuses({ patternProperties: { "[": {} } }, /not a regular expression/)
  refuses(`${'{"not":'.repeat(10_000)}{}${"}".repeat(10_000)}`, /levels/)
})

test("the number of subschemas has a limit", () => {
  refuses({ anyOf: Array(subschemasMax + 1).fill({}) }, /more than 200000 subschemas/)
})

test("an unused definition is checked only from 2019-09 on", () => {
  const $defs = { unused: { type: "text" } }
  parse({ $defs })
  refuses({ ...draft2020, $defs }, /unknown type "text"/)
})

test("patterns of Java and of JavaScript are valid", () => {
  for (const pattern of ["(?i)a++(?>b)\\Q(\\E", "^(?!x)(a)\\1", "[😀-😎]", "[\\x{41}-\\x{5A}]"]) parse({ pattern })
})

test("a $ref is resolved by pointer, anchor, id and the name of a reference", () => {
  const target = { type: "integer" }
  const cases: [unknown, Record<string, unknown>?][] = [
    [{ $ref: "#/definitions/a~1b%20c", definitions: { "a/b c": target } }],
    [{ $ref: "#/$defs/a", definitions: { a: target } }],
    [{ $ref: "#a", definitions: { default: { $id: "#a", ...target } } }],
    [{ ...draft2020, $id: "urn:x", $ref: "#a", $defs: { a: { $anchor: "a", ...target } } }],
    [{ $id: "https://shop.example/a", $ref: "b", definitions: { b: { $id: "b", ...target } } }],
    [{ $id: "https://shop.example/a", $ref: "https://shop.example/b" }, { b: target }],
    [{ $id: "urn:x", $ref: "./b.json" }, { "b.json": target }],
    [{ $ref: "x/a.json" }, { "x/b.json": target, "x/a.json": { $ref: "b.json" } }],
    [{ $ref: "a" }, { b: target, a: { $id: "https://other.example/x", $ref: "b" } }],
  ]
  for (const [schema, referenced] of cases)
    assert.deepEqual(between(parse({ type: "number" }), parse(schema, referenced)), ["TYPE_NARROWED #/"])
})

test("a $ref to an address is refused, except to the schema of a draft", () => {
  refuses({ $ref: "https://shop.example/order.json" }, /addresses are not fetched/)
  parse({ $ref: "http://json-schema.org/draft-07/schema#" })
})

test("a stored schema that cannot be loaded is returned, and nothing is compatible with it", () => {
  const stored = jsonFormat.parse(source({ $ref: "https://shop.example/a" }), false)
  assert.equal(stored.canonical, '{"$ref":"https://shop.example/a"}')
  assert.match(parse({}).differencesFrom(stored, backward)[0]!.description, /^The old schema cannot be compared/)
})

test("long chains and cycles of $ref do not use the stack", () => {
  const chain = (type: string) => definitions(20_000, (next) => next, { type })
  assert.deepEqual(differences(chain("string"), chain("null")), ["TYPE_CHANGED #/"])
  const nested = (type: string) => definitions(20_000, (items) => ({ items }), { type })
  assert.deepEqual(differences(nested("string"), nested("null")), [`TYPE_CHANGED #${"/items".repeat(20_000)}`])
  const cycle = definitions(20_000, (next) => next, ref(0))
  assert.deepEqual(differences({ type: "string" }, cycle), [])
})

test("a pair that was compatible only under a wrong assumption is compared again", () => {
  const schema = (type: string, extra: unknown[]) => ({
    properties: { first: { anyOf: [ref(0), ...extra] }, second: ref(1) },
    definitions: { 0: { properties: { next: ref(1), value: { type } } }, 1: { items: ref(0) } },
  })
  assert.ok(
    differences(schema("string", []), schema("null", [true])).includes(
      "TYPE_CHANGED #/properties/second/items/properties/value",
    ),
  )
})

test("nested unions are compared once per pair, and the list of differences has a limit", () => {
  const unions = (type: string) => definitions(60, (next) => ({ oneOf: [next, { ...next, title: "b" }] }), { type })
  assert.deepEqual(differences(unions("string"), unions("null")), ["COMBINED_TYPE_SUBSCHEMAS_CHANGED #/"])
  const shared = (type: string) => definitions(60, (next) => ({ properties: { a: next, b: next } }), { type })
  assert.equal(differences(shared("string"), shared("null")).length, differencesMax)
})

test("a large union may grow, and a comparison with too many pairs is refused", () => {
  const members = Array.from({ length: 3000 }, (_, index) => ({ const: index }))
  assert.deepEqual(differences({ oneOf: members }, { oneOf: [{ const: "new" }, ...members] }), [])
  assert.throws(() => differences({ oneOf: members }, { oneOf: members.toReversed() }), /more than 1000000 steps/)
})

test("a member of a union gives up its partner if another member needs it", () => {
  const union = (...limits: number[]) => ({ anyOf: limits.map((maximum) => ({ maximum })) })
  assert.deepEqual(differences(union(1, 2, 3), union(3, 2, 1)), [])
  assert.deepEqual(differences(union(1, 2, 3), union(3, 0, 1)), ["COMBINED_TYPE_SUBSCHEMAS_CHANGED #/"])
})

test("a pattern with catastrophic backtracking does not block a comparison", () => {
  const name = `${"a".repeat(100)}!`
  assert.deepEqual(differences({ properties: { [name]: {} } }, { patternProperties: { "^(a+)+$": {} } }), [
    `PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL #/properties/${name}`,
  ])
})

test("__proto__ is a name like any other", () => {
  const schema = (type: string) => `{"properties":{"__proto__":{"type":"${type}"}}}`
  assert.equal(parse(schema("null")).normalized(), schema("null"))
  assert.deepEqual(differences(schema("string"), schema("null")), ["TYPE_CHANGED #/properties/__proto__"])
})

test("a description names the path and says which schema is the new one", () => {
  const [reader, writer] = [parse({ maxLength: 1 }), parse({ maxLength: 2 })]
  const description = (isReaderNew: boolean) =>
    reader.differencesFrom(writer, { isLenient: false, isReaderNew })[0]!.description
  assert.match(description(true), /'#\/maxLength' allows less in the new schema than in the old/)
  assert.match(description(false), /less in the old schema than in the new/)
})
