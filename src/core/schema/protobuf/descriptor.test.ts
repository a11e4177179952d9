import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { test } from "node:test"
import protobuf from "protobufjs/minimal.js"
import { sourceOf } from "../fixtures/golden.js"
import { InvalidSchemaError, type ParsedSchema, schemaDepthMax } from "../format.js"
import { descriptorMessages, descriptorType } from "./descriptor-options.js"
import { protobufFormat } from "./format.js"

const recorded: { files: Record<"name" | "text" | "descriptor" | "canonical", string>[] } = JSON.parse(
  readFileSync("src/core/schema/protobuf/testdata/descriptors.json", "utf8"),
)
const parse = (text: string): ParsedSchema => protobufFormat.parse(sourceOf(text), true)
const fileType = descriptorType("FileDescriptorProto")
const decoded = (base64: string) => descriptorMessages().decode(fileType, Buffer.from(base64, "base64"))
const encoded = (file: object): string => descriptorMessages().encode(fileType, file).toString("base64")
const serialized = (text: string): string => parse(text).formatted("serialized")!

for (const { name, text, descriptor, canonical } of recorded.files) {
  test(`${name}: the descriptor from protoc gets Confluent's text`, () => {
    assert.equal(parse(descriptor).canonical, canonical)
    assert.equal(parse(`\ufeff${descriptor}\r\n`).canonical, canonical)
  })
  test(`${name}: the text gets the descriptor from protoc`, () =>
    assert.deepEqual(decoded(serialized(text)), decoded(descriptor)))
  test(`${name}: a descriptor that is stored and served again is the same schema`, () =>
    assert.equal(parse(serialized(descriptor)).canonical, canonical))
}

test("a map in a descriptor and a map in a text are compatible, and equal when normalised", () => {
  const text = 'syntax = "proto3"; message A { map<string, A> a_b = 1; }'
  const [written, described] = [parse(text), parse(serialized(text))]
  assert.deepEqual(written.differencesFrom(described, { isLenient: false, isReaderNew: true }), [])
  assert.equal(described.normalized(), written.normalized())
})

test("a descriptor imports what its types need, and nothing unknown", () => {
  const text = 'syntax = "proto3"; import "gone.proto"; message A { google.type.Date d = 1; }'
  assert.deepEqual(decoded(serialized(text)).dependency, ["google/type/date.proto"])
})

test("a default of bytes survives the text", () => {
  const text = 'message A { optional bytes a = 1 [default = "a \\001\\377\\\\"]; optional bytes b = 2 [default = ""]; }'
  assert.equal(parse(serialized(text)).canonical, parse(text).canonical)
})

test("the deepest allowed text has a descriptor", () => {
  const text = `${"message A {".repeat(schemaDepthMax)}${"}".repeat(schemaDepthMax)}`
  assert.equal(parse(serialized(text)).canonical, parse(text).canonical)
})

test("a descriptor with 10,000 levels is refused", () => {
  const writer = protobuf.Writer.create().uint32(0x22).fork()
  for (let level = 0; level < 10_000; level++) writer.uint32(0x1a).fork()
  for (let level = 0; level <= 10_000; level++) writer.ldelim()
  assert.throws(() => parse(Buffer.from(writer.finish()).toString("base64")), /line 1, column 1: .* levels/)
})

test("a name in a descriptor cannot add statements", () =>
  assert.throws(() => parse(encoded({ message_type: [{ name: "A {} message B" }] })), /expected a name/))

test("a damaged descriptor is a schema or an InvalidSchemaError", () => {
  const bytes = Buffer.from(recorded.files[0]!.descriptor, "base64")
  let refusals = 0
  for (let at = 0; at < bytes.length; at++)
    try {
      parse(Buffer.from(bytes.with(at, bytes[at]! ^ 0x0b)).toString("base64"))
    } catch (error) {
      assert.ok(error instanceof InvalidSchemaError, String(error))
      refusals++
    }
  assert.ok(refusals > 0)
})
