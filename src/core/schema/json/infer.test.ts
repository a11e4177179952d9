import assert from "node:assert/strict"
import { test } from "node:test"
import { SchemaValueError } from "../format.js"
import { source } from "./fixtures/schemas.js"
import type { JsonSchemaValue } from "./infer.js"
import { jsonValues } from "./values.js"

type IsSame<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false
type Gives<S, Expected> = IsSame<JsonSchemaValue<S>, Expected>
type AllTrue<T extends true[]> = T
type Text = { type: "string" }
type Count = { type: "integer" }
type Modern = "https://json-schema.org/draft/2020-12/schema"

/** The type check of the project fails if one of these is false. */
export type Assertions = AllTrue<
  [
    Gives<true, unknown>,
    Gives<false, never>,
    Gives<{ title: "x" }, unknown>,
    Gives<{ type: string }, unknown>,
    Gives<Count, number>,
    Gives<{ type: readonly ["string", "null", "boolean"] }, string | null | boolean>,
    Gives<{ type: "string"; enum: readonly ["a", "b"] }, "a" | "b">,
    Gives<{ const: { readonly a: readonly [1] } }, { a: [1] }>,
    Gives<{ type: "array" }, unknown[]>,
    Gives<{ type: ["array", "null"]; items: Text }, string[] | null>,
    Gives<{ items: [Text, Count]; minItems: 1; additionalItems: false }, [string, number?]>,
    Gives<{ prefixItems: [Text]; minItems: 1; items: Count }, [string, ...number[]]>,
    Gives<{ type: "object" }, { [key: string]: unknown }>,
    Gives<{ type: "object"; additionalProperties: Count }, { [key: string]: number }>,
    Gives<{ properties: { a: Text; b: Count }; required: ["a", "c"] }, { a: string; b?: number; c: unknown }>,
    Gives<{ properties: { a: Text }; additionalProperties: false }, { a?: string }>,
    Gives<{ properties: { a: Text }; additionalProperties: true }, { a?: string; [key: string]: unknown }>,
    Gives<{ oneOf: [Text, Count] }, string | number>,
    Gives<{ anyOf: [Text, { type: "null" }] }, string | null>,
    Gives<{ allOf: [{ properties: { a: Text } }, { properties: { b: Count } }] }, { a?: string } & { b?: number }>,
    Gives<{ $ref: "#/$defs/a"; $defs: { a: Text } }, string>,
    Gives<{ $ref: "#/definitions/a"; enum: ["x"]; definitions: { a: Text } }, string>,
    Gives<{ $schema: Modern; $ref: "#/$defs/a"; enum: ["x"]; $defs: { a: Text } }, "x">,
    Gives<{ $ref: "other.json" }, unknown>,
  ]
>

test("the compiler and the codec agree about the values of a recursive schema", () => {
  const schema = {
    type: "object",
    properties: {
      name: { type: "string" },
      children: { type: "array", items: { $ref: "#" } },
      extra: { $ref: "#/$defs/tree" },
    },
    required: ["name"],
    $defs: { tree: { anyOf: [{ type: "integer" }, { type: "array", items: { $ref: "#/$defs/tree" } }] } },
  } as const
  const codec = jsonValues.codec(source(schema))
  const encode = (value: JsonSchemaValue<typeof schema>) => codec.encode(value, 0)
  encode({ name: "a", children: [{ name: "b", children: [] }], extra: [1, [2]] })
  // @ts-expect-error: a child needs a name
  assert.throws(() => encode({ name: "a", children: [{}] }), SchemaValueError)
  // @ts-expect-error: a tree has no strings
  assert.throws(() => encode({ name: "a", extra: [["x"]] }), SchemaValueError)
})
