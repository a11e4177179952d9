import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { test } from "node:test"
import { sourceOf, testGoldenAnswers } from "../fixtures/golden.js"
import { InvalidSchemaError, type ParsedSchema } from "../format.js"
import { differencesMax } from "./differences.js"
import { record, source, withDefaults } from "./fixtures/schemas.js"
import { avroFormat } from "./format.js"

testGoldenAnswers("AVRO", avroFormat)

const parse = (schema: unknown, ...referenced: unknown[]) => avroFormat.parse(source(schema, ...referenced), true)
const parseText = (text: string, isNew = true) => avroFormat.parse(sourceOf(text), isNew)
const differences = (reader: ParsedSchema, writer: ParsedSchema) =>
  reader.differencesFrom(writer, { isLenient: false, isReaderNew: true })
const refusal = (message: RegExp) => (error: unknown) =>
  error instanceof InvalidSchemaError && message.test(error.message)
const times = <T>(length: number, make: (index: number) => T) => Array.from({ length }, (_, index) => make(index))
/** Each record contains the one before it. */
const chain = (length: number) => times(length, (i) => record(`R${i}`, { next: i === 0 ? "int" : `R${i - 1}` }))

test("canonical, normalised and refused texts are those of Apache Avro 1.12.1 for Java", () => {
  const answers: string[][] = JSON.parse(readFileSync("src/core/schema/avro/testdata/java-texts.json", "utf8")).answers
  for (const [text, canonical, normalized] of answers) {
    if (canonical === undefined) assert.throws(() => parseText(text!), InvalidSchemaError, text)
    else assert.equal(parseText(text!).canonical, canonical)
    if (normalized !== undefined) assert.equal(parseText(text!).normalized(), normalized)
  }
})

test("the normalised text keeps an empty namespace within another one", () => {
  const schema = record("a.Outer", { inner: { ...record("Inner", {}), namespace: "" } })
  assert.match(parse(schema).normalized(), /"name":"Inner","namespace":""/)
})

test("a byte-order mark, CRLF and comments do not change the canonical text", () => {
  const text = '\ufeff// one\r\n{"type": /* two */ "array",\r\n"items": "int"}\r\n'
  assert.equal(parseText(text).canonical, '{"type":"array","items":"int"}')
})

test("only a new text needs valid names and defaults", () => {
  for (const schema of [record("a-b.C", {}), withDefaults("C", { a: ["int", "x"] }), record("C", { é: "int" })]) {
    assert.throws(() => parse(schema), InvalidSchemaError)
    assert.match(parseText(JSON.stringify(schema), false).canonical, /"name":"C"/)
  }
})

test("an error names the place and the cause", () => {
  const schema = record("A", { a: "int", b: { type: "array", items: "Nope" } })
  assert.throws(() => parse(schema), { message: 'at /fields/1/type/items: the type "Nope" is not defined' })
})

test("a name cannot have two different definitions", () => {
  const fixed = (size: number) => ({ type: "fixed", name: "F", size })
  assert.throws(() => parse(record("A", { a: fixed(1), b: fixed(2) })), refusal(/two different definitions/))
  assert.throws(() => parse(record("A", { a: fixed(1) }), fixed(2)), refusal(/two different definitions/))
})

test("an inline type is equivalent to a referenced one, unless a doc, an alias or a property differs", () => {
  const inner = { ...record("Inner", { n: "int" }), x: 1, y: 2, aliases: ["P", "Q"] }
  const referring = parse(record("Outer", { a: "Inner" }), inner)
  const isEquivalent = (type: object) => parse(record("Outer", { a: type })).isEquivalent(referring)
  assert.ok(isEquivalent({ y: 2, ...record("Inner", { n: "int" }), x: 1, aliases: ["Q", "P"] }))
  for (const change of [{ doc: "d" }, { aliases: ["P"] }, { x: 2 }, record("Inner", { n: "long" })])
    assert.ok(!isEquivalent({ ...inner, ...change }), JSON.stringify(change))
})

test("names of JavaScript's own properties are ordinary names", () => {
  const text = '{"type":"record","name":"__proto__","fields":[{"name":"__proto__","type":"__proto__"}],"__proto__":1}'
  assert.equal(parseText(text).normalized(), text)
  assert.throws(() => parse("constructor"), refusal(/not defined/))
})

test("a text that is too long or too deep is refused", () => {
  assert.throws(() => parse({ type: "int", x: "x".repeat(10_000_000) }), refusal(/characters/))
  const deep = `${'{"type":"array","items":'.repeat(10_000)}"int"${"}".repeat(10_000)}`
  assert.throws(() => parseText(deep), refusal(/levels/))
  assert.throws(() => parse(record(`${"n".repeat(2000)}.A`, {})), refusal(/a name has more/))
})

test("a default or a size beyond its bits is refused", () => {
  const withLong = (digits: string) =>
    parseText(`{"type":"record","name":"A","fields":[{"name":"a","type":"long","default":${digits}}]}`)
  assert.match(withLong("9223372036854775807").canonical, /9223372036854775807/)
  assert.throws(() => withLong("9223372036854775808"), refusal(/not a valid long/))
  assert.throws(() => parseText('{"type":"fixed","name":"F","size":18446744073709551617}'), refusal(/size/))
})

test("a default that contains itself or doubles at each level is refused", () => {
  assert.throws(() => parse(withDefaults("A", { a: ["A", {}] })), refusal(/contains itself/))
  const doubling = times(60, (i) =>
    withDefaults(`R${i}`, i === 0 ? {} : { a: [`R${i - 1}`, {}], b: [`R${i - 1}`, {}] }),
  )
  assert.throws(() => parse(doubling), refusal(/too large/))
})

test("a long chain of named types is handled or refused, without a stack overflow", () => {
  const flat = parse(chain(20_000))
  assert.deepEqual(differences(flat, parse(chain(20_000))), [])
  assert.ok(flat.isEquivalent(parseText(flat.normalized())))
  assert.throws(() => parse(chain(20_000).reverse()), refusal(/levels/))
  const referring = parse(record("Top", { next: "R4999" }), ...chain(5000))
  assert.ok(referring.isEquivalent(referring))
  assert.throws(() => referring.formatted("resolved"), refusal(/levels/))
  assert.throws(() => differences(referring, referring), refusal(/levels/))
})

test("a difference in a type that is used many times is reported once", () => {
  const doubling = (leaf: string) =>
    parse(
      times(60, (i) => i).reduce((inner, i) => record(`R${i + 1}`, { a: inner, b: `R${i}` }), record("R0", { leaf })),
    )
  assert.equal(differences(doubling("int"), doubling("string")).length, 1)
})

test("the number of differences has a limit", () => {
  const wide = parse(record("A", Object.fromEntries(times(5000, (i) => [`f${i}`, "int"]))))
  assert.equal(differences(wide, parse(record("A", {}))).length, differencesMax)
})

test("a missing union branch names the place within the branch that breaks", () => {
  const optional = (n: string) => parse(record("A", { a: ["null", record("B", { n })] }))
  const [found] = differences(optional("int"), optional("long"))
  assert.match(found!.description, /new schema has no branch.*TYPE_MISMATCH at '\/fields\/0\/type\/1\/fields\/0\/type'/)
})
