import assert from "node:assert/strict"
import { test } from "node:test"
import { sourceOf, testGoldenAnswers } from "../fixtures/golden.js"
import { InvalidSchemaError, type ParsedSchema, schemaDepthMax } from "../format.js"
import { builtInTexts } from "./built-in.js"
import { protobufFormat } from "./format.js"

testGoldenAnswers("PROTOBUF", protobufFormat)

const proto3 = 'syntax = "proto3";\n'
const parse = (text: string, isNew = true): ParsedSchema => protobufFormat.parse(sourceOf(text), isNew)
const withImport = (text: string, imported: string, version: number): ParsedSchema => {
  const references = [{ name: "a.proto", subject: "a", version }]
  return protobufFormat.parse({ text, references, referenced: new Map([["a.proto", imported]]) }, true)
}
const changes = (writer: ParsedSchema, reader: ParsedSchema): string[] =>
  reader.differencesFrom(writer, { isLenient: false, isReaderNew: true }).map(({ type, path }) => `${type} ${path}`)
const repeat = (count: number, text: (index: number) => string): string =>
  Array.from({ length: count }, (_, index) => text(index)).join("")

const refused: Record<string, [text: string, message: RegExp]> = {
  "a missing mark": ["message A {\n  int32 a = 1\n}", /line 4, column 1: expected ;/],
  "an unknown type": ["message A {\n  B b = 1;\n}", /line 3, column 3: the type B is not declared/],
  "an unknown type in a map": ["message A { map<string, B> b = 1; }", /the type B is not declared/],
  "a message as the key of a map": ["message A { map<A, A> b = 1; }", /A cannot be the key/],
  "a number that is used twice": ["message A { int32 a = 1; oneof o { int32 b = 1; } }", /number 1 is used twice/],
  "the field number 0": ["message A { int32 a = 0; }", /must be from 1 to 536870911/],
  "a field number beyond 64 bits": ["message A { int32 a = 18446744073709551617; }", /column 23: .* 32 bits/],
  "a default beyond 64 bits": ["message A { uint64 a = 1 [default = 18446744073709551616]; }", /is no uint64/],
  "an option beyond 64 bits": ["message A { option (x) = { y: 18446744073709551616 }; }", /column 31: .* 64 bits/],
  "__proto__ as a field": ["message A { int32 __proto__ = 1; }", /column 13: __proto__ is not allowed/],
  "__proto__ as a message": ["message __proto__ {}", /__proto__ is not allowed/],
  "a string without an end": ['option a = "b', /line 2, column 12: the string has no closing quote/],
  "a comment without an end": ["/* a", /line 2, column 1: the comment has no end/],
  "a text of 10 MB": [" ".repeat(10_000_000), /line 2, column \d+: the text has more than/],
  "10,000 levels of messages": ["message A {".repeat(10_000), /line 2, .* more than 300 levels/],
  "10,000 levels of option messages": [`option a = ${"{a:".repeat(10_000)}`, /more than 300 levels/],
  "10,000 levels of option lists": [`option a = ${"[".repeat(10_000)}`, /more than 300 levels/],
  "10,000 levels of option names": [`option (a)${".(a)".repeat(10_000)} = 1;`, /more than 300 levels/],
  "a text that grows too much": [
    `option a = ${"[".repeat(299)}${"1,".repeat(99_999)}${"]".repeat(299)};`,
    /printed text/,
  ],
}
for (const [name, [text, message]] of Object.entries(refused))
  test(`${name} is refused`, () =>
    assert.throws(() => parse(proto3 + text), { name: InvalidSchemaError.name, message }))

test("the deepest allowed text can be normalised and compared", () => {
  const text = `${proto3}${"message A { A a = 1;".repeat(schemaDepthMax)}${"}".repeat(schemaDepthMax)}`
  assert.deepEqual(changes(parse(text), parse(parse(text).normalized())), [])
})

test("a stored text is not checked", () => {
  const stored = parse(`${proto3}message A { B b = 1; }`, false)
  assert.deepEqual(changes(stored, parse(`${proto3}message A { int32 b = 1; }`)), ["FIELD_KIND_CHANGED #/A/1"])
})

test("a byte-order mark and CRLF change nothing", () => {
  const text = `${proto3}// a\noption a = "b\nc";\nmessage A {\n  int32 a = 1;\n}\n`
  assert.equal(parse(`\ufeff${text.replaceAll("\n", "\r\n")}`).canonical, parse(text).canonical)
})

test("every built-in file is a valid schema, and its canonical text is stable", () => {
  for (const text of builtInTexts.values()) assert.equal(parse(parse(text).canonical).canonical, parse(text).canonical)
})

test("a reference replaces the built-in file with the same types", () => {
  const imported = `${proto3}package google.type; message Date { string year = 1; }`
  const text = `${proto3}message A { google.type.Date d = 1; }`
  assert.ok(changes(parse(text), withImport(text, imported, 1)).includes("FIELD_SCALAR_KIND_CHANGED #/Date/1"))
})

test("a schema that is only a public import has the name of the imported message", () => {
  const schema = withImport(`${proto3}import public "a.proto";`, `${proto3}package p; message A {}`, 1)
  assert.equal(schema.fullName, "p.A")
})

test("a change at the end of a long chain with cycles is reported once for each field that leads to it", () => {
  const count = 10_000
  const chain = repeat(count, (n) => `message M${n} { M${n + 1} a = 1; M${n + 1} b = 2; }`)
  const version = (type: string, number: number): ParsedSchema =>
    withImport(
      `${proto3}message A { M0 m = 1; }`,
      `${proto3}${chain} message M${count} { ${type} x = 1; M0 m = 2; }`,
      number,
    )
  const found = changes(version("string", 1), version("double", 2))
  assert.equal(found[0], `FIELD_SCALAR_KIND_CHANGED #/M${count}/1`)
  assert.ok(found.includes("FIELD_NAMED_TYPE_CHANGED #/A/1"))
  assert.equal(found.length, 2 * count + 3)
})

test("a description says which schema is the new one", () => {
  const [one, none] = [parse(`${proto3}message A {}`), parse(proto3)]
  const [difference] = none.differencesFrom(one, { isLenient: false, isReaderNew: false })
  assert.equal(difference?.description, "The old schema lacks the message at '#/A' of the new schema")
})

test("normalising merges the parts of a custom option", () => {
  const options =
    '(confluent.field_meta).tags = "b", (.confluent.field_meta) = { tags: ["a", "b"] doc: "d" }, (x) = 0x10'
  const expected = '(confluent.field_meta) = { doc: "d", tags: ["b", "a"] }, (x) = 16'
  const schema = (list: string): ParsedSchema => parse(`${proto3}message A { int32 a = 1 [${list}]; }`)
  assert.equal(schema(options).normalized(), schema(expected).canonical)
})

test("ignore_extensions omits extensions and custom options, but not those of Confluent", () => {
  const kept = 'optional int32 a = 1 [(confluent.field_meta).doc = "d"];'
  const schema = parse(`option (x) = 1; message A { ${kept} extensions 5; } extend A { optional int32 b = 5; }`)
  assert.equal(schema.formatted("ignore_extensions"), parse(`message A { ${kept} }`).canonical)
  assert.equal(schema.formatted("other"), undefined)
})

test("schemas are equivalent if their canonical texts are equal", () => {
  assert.ok(parse("message A {}").isEquivalent(parse("message  A { } // a")))
  assert.ok(!parse("message A {}").isEquivalent(parse("message B {}")))
})
