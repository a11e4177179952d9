import assert from "node:assert/strict"
import { test } from "node:test"
import { InvalidSchemaError, type SchemaSource, type ValueCodec } from "../../core/schema/format.js"
import { CompiledCodecs } from "./compiled-codecs.js"

test("a schema is compiled again only if it or a reference differs, or if newer ones have taken its room", () => {
  const compiled: string[] = []
  const codec = ({ text }: SchemaSource): ValueCodec => {
    compiled.push(text)
    if (text === "invalid") throw new InvalidSchemaError("no")
    return {} as ValueCodec
  }
  const codecs = new CompiledCodecs(2 * 4096)
  const get = (text: string, other = ""): ValueCodec =>
    codecs.get("JSON", { codec }, { text, references: [], referenced: new Map([["other", other]]) }, {})
  for (const text of "abacab") get(text)
  get("b", "changed")
  for (const _ of [1, 2]) assert.throws(() => get("invalid"), InvalidSchemaError)
  assert.deepEqual(compiled, ["a", "b", "c", "b", "b", "invalid"])
})
