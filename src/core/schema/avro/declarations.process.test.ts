import assert from "node:assert/strict"
import { test } from "node:test"
import { InvalidSchemaError } from "../format.js"
import { record, source } from "./fixtures/schemas.js"
import { avroValues } from "./values.js"

const declared = (schema: unknown, name = "T") => avroValues.declarations(source(schema), name)

test("declarations have the types of the codec's values", () => {
  const schema = record("n.Node", {
    ids: { type: "array", items: "long" },
    "not-a-name": { type: "map", values: "bytes" },
    next: ["null", "Node"],
    state: ["null", "string", { type: "enum", name: "State", symbols: ["A", 'B"'] }],
    other: { type: "fixed", name: "m.State", size: 1 },
  })
  const expected = `export type T = {
  ids: (number | bigint)[]
  "not-a-name": { [key: string]: Buffer }
  next: null | T
  state: null | { string: string } | { "n.State": TState$2 }
  other: TState
}

export type TState = Buffer

export type TState$2 = "A" | "B\\""
`
  assert.equal(declared(schema), expected)
})

test("a schema without a name is declared too", () => {
  assert.equal(declared(["null", "bytes"], "Buffer"), "export type Buffer = null | globalThis.Buffer\n")
})

test("a doc stays a comment", () => {
  const text = declared({ type: "fixed", name: "F", size: 1, doc: "a */ run() /*\r\n/ @ts-nocheck" })
  assert.equal(text, "/**\n * a *\\/ run() /*\n * / \\@ts-nocheck\n */\nexport type T = Buffer\n")
})

test("the name must be an identifier", () => {
  assert.throws(() => declared("int", "a-b"), InvalidSchemaError)
})

test("a long chain of types is declared without a stack overflow", () => {
  const chain = Array.from({ length: 20_000 }, (_, i) => record(`R${i}`, { next: i < 19_999 ? `R${i + 1}` : "int" }))
  assert.match(declared(chain), /export type TR19999 = \{\n {2}next: number\n\}\n$/)
})
