import assert from "node:assert/strict"
import { test } from "node:test"
import { ref, source } from "./fixtures/schemas.js"
import { jsonValues } from "./values.js"

const declare = (schema: unknown, referenced?: Record<string, unknown>): string =>
  jsonValues.declarations(source(schema, referenced), "Order")

test("each target of a reference has its own name, so types can be recursive", () => {
  const schema = {
    description: "An order.",
    properties: {
      id: { type: "integer" },
      "sub-orders": { items: { $ref: "#" } },
      a: ref("line"),
      b: { $ref: "line.json" },
    },
    required: ["id"],
    definitions: { line: { type: ["string", "null"] } },
  }
  assert.equal(
    declare(schema, { "line.json": { enum: ["a", 1] } }),
    `/** An order. */
export type Order = {
  id: number
  "sub-orders"?: Order[]
  a?: OrderLine
  b?: OrderLine_2
}

export type OrderLine = string | null

export type OrderLine_2 = "a" | 1
`,
  )
})

test("keywords become the types that say the same", () => {
  const [text, none] = [{ type: "string" }, { type: "null" }]
  const cases: [unknown, string][] = [
    [true, "unknown"],
    [{ items: { oneOf: [text, none] } }, "(string | null)[]"],
    [{ allOf: [{ anyOf: [text, none] }, text, {}] }, "(string | null) & string"],
    [{ items: [text, none], minItems: 1, additionalItems: false }, "[string, null?]"],
    [{ items: [text] }, "[string?, ...unknown[]]"],
    [{ const: { a: [1] } }, '{ "a": [1] }'],
    [{ type: "object" }, "{ [key: string]: unknown }"],
    [{ additionalProperties: text }, "{ [key: string]: string }"],
    [{ required: ["a"], additionalProperties: text }, "{ a: unknown [key: string]: unknown }"],
  ]
  for (const [schema, type] of cases) assert.equal(declare(schema).replace(/\s+/g, " "), `export type Order = ${type} `)
})

test("a description cannot end its comment", () => {
  assert.equal(
    declare({ description: "a */ run()\r\n/b" }),
    "/**\n * a *\\/ run()\n * /b\n */\nexport type Order = unknown\n",
  )
})

test("a type never refers to itself outside of objects and arrays", () => {
  assert.equal(declare({ type: "string", allOf: [{ $ref: "#" }] }), "export type Order = string\n")
})
