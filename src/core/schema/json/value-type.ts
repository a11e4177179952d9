/** Describes the values of a JSON schema. A `format` changes no value, so a date is a string. */
import { InvalidSchemaError, type SchemaSource, schemaDepthMax } from "../format.js"
import { anyType, recordType, type ValueType } from "../typed/types.js"
import { type Bundle, type Bundled, type BundledObject, bundle, definitionIndex } from "./bundle.js"

const formatExamples = new Map<unknown, string>([
  ["date-time", "2026-01-31T10:00:00Z"],
  ["date", "2026-01-31"],
  ["time", "10:00:00Z"],
  ["email", "name@example.com"],
  ["uri", "https://example.com/"],
  ["uuid", "123e4567-e89b-42d3-a456-426614174000"],
])

function withExample(type: ValueType, schema: BundledObject): ValueType {
  const example = schema.const ?? schema.enum?.[0] ?? schema.minimum ?? formatExamples.get(schema.format)
  // A copy of a record would describe its fields now.
  return example === undefined || type.kind === "record" ? type : { ...type, example }
}

function describe({ definitions }: Bundle): ValueType {
  const known = new Map<BundledObject, ValueType>()

  function typeOf(schema: Bundled | undefined, depth: number): ValueType {
    if (typeof schema !== "object" || depth > schemaDepthMax) return anyType
    if (!known.has(schema)) known.set(schema, withExample(ownType(schema, depth + 1), schema))
    return known.get(schema)!
  }

  function ownType(schema: BundledObject, depth: number): ValueType {
    const { properties, $ref } = schema
    const names = [schema.type ?? (properties === undefined ? [] : "object")].flat().filter((name) => name !== "null")
    const name = names.join()
    if (name === "string" || name === "boolean" || name === "number") return { kind: name }
    if (name === "integer") return { kind: "long" }
    if (name === "array") return { kind: "array", element: schema.prefixItems ? anyType : typeOf(schema.items, depth) }
    if (name === "object" && properties !== undefined)
      return recordType(() => Object.entries(properties).map(([name, each]) => ({ name, type: typeOf(each, 0) })))
    if ($ref !== undefined) return typeOf(definitions[definitionIndex($ref)]!.schema, depth)
    if (name === "object" && typeof schema.additionalProperties === "object" && !schema.patternProperties)
      return { kind: "map", element: typeOf(schema.additionalProperties, depth) }
    const members = schema.oneOf ?? schema.anyOf ?? schema.allOf ?? []
    const others = members.filter((each) => typeof each !== "object" || each.type !== "null")
    return others.length === 1 ? typeOf(others[0], depth) : anyType
  }

  return typeOf(definitions[0]!.schema, 0)
}

/** The records of a schema that cannot be loaded are still JSON. */
export function jsonValueType(source: SchemaSource): ValueType {
  try {
    return describe(bundle(source))
  } catch (error) {
    if (error instanceof InvalidSchemaError) return anyType
    throw error
  }
}
