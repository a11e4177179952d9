/**
 * Converts valibot schemas to JSON Schema 2020-12 for OpenAPI 3.1.
 *
 * Supports the parts of valibot that this project uses. An unknown part is an error, because the document would differ
 * from the actual check.
 */
import type * as v from "valibot"

export type JsonSchema = { readonly [name: string]: unknown }
export type AnySchema = v.GenericSchema<never, unknown> | v.GenericSchema<unknown, unknown>

interface Part {
  readonly kind: string
  readonly type: string
  readonly requirement?: unknown
  readonly description?: string
  readonly metadata?: Record<string, unknown>
  readonly entries?: Record<string, Part>
  readonly wrapped?: Part
  readonly item?: Part
  readonly value?: Part
  readonly options?: readonly unknown[]
  readonly literal?: unknown
  readonly default?: unknown
  readonly pipe?: readonly Part[]
}

export const jsonSchemaOf = (schema: AnySchema): JsonSchema => translate(schema as unknown as Part)

/** Whether the field is optional. */
export const isOptional = (schema: AnySchema): boolean => (schema as unknown as Part).type === "optional"

export const entriesOf = (schema: AnySchema): Record<string, AnySchema> => {
  const part = schema as unknown as Part
  return (part.entries ?? part.pipe?.[0]?.entries ?? {}) as unknown as Record<string, AnySchema>
}

function translate(part: Part): JsonSchema {
  if (part.pipe === undefined) return base(part)
  const [first, ...rest] = part.pipe
  // The objects of requests (`objects.ts`).
  const takesNulls = first!.type === "custom"
  let found: JsonSchema = translate(first!)
  for (const each of rest)
    found =
      each.type === "strict_object" && takesNulls
        ? objectOf(each.entries!, true)
        : each.kind === "schema"
          ? translate(each)
          : { ...found, ...action(each, found) }
  return found
}

function base(part: Part): JsonSchema {
  switch (part.type) {
    case "string":
    case "number":
    case "boolean":
    case "null":
      return { type: part.type }
    // The schema after a custom one describes the value.
    case "custom":
    case "unknown":
      return {}
    case "literal":
      return { const: part.literal }
    case "picklist":
      return { enum: part.options }
    case "optional":
      return part.default === undefined
        ? translate(part.wrapped!)
        : { ...translate(part.wrapped!), default: part.default }
    case "nullable":
      return orNull(translate(part.wrapped!))
    case "array":
      return { type: "array", items: translate(part.item!) }
    case "map":
    case "record":
      return { type: "object", additionalProperties: translate(part.value!) }
    case "union":
      return { anyOf: (part.options as readonly Part[]).map(translate) }
    case "strict_object":
      return objectOf(part.entries!)
    default:
      throw new TypeError(`JSON Schema for ${part.type} is not implemented`)
  }
}

function objectOf(entries: Record<string, Part>, takesNulls = false): JsonSchema {
  const propertyOf = (part: Part): JsonSchema => {
    const found = translate(part)
    return takesNulls && part.type === "optional" ? orNull(found) : found
  }
  const required = Object.keys(entries).filter((name) => entries[name]!.type !== "optional")
  return {
    type: "object",
    properties: Object.fromEntries(Object.entries(entries).map(([name, part]) => [name, propertyOf(part)])),
    ...(required.length > 0 && { required }),
    additionalProperties: false,
  }
}

function orNull(schema: JsonSchema): JsonSchema {
  if (Array.isArray(schema.type) || Object.keys(schema).length === 0) return schema
  if (typeof schema.type === "string") return { ...schema, type: [schema.type, "null"] }
  const { description, default: fallback, ...rest } = schema
  return {
    anyOf: [rest, { type: "null" }],
    ...(description !== undefined && { description }),
    ...(fallback !== undefined && { default: fallback }),
  }
}

function action(part: Part, found: JsonSchema): JsonSchema {
  const isArray = found.type === "array"
  switch (part.type) {
    case "description":
      return { description: part.description }
    case "metadata":
      return part.metadata!
    case "integer":
      return { type: "integer" }
    case "min_value":
      return { minimum: part.requirement }
    case "max_value":
      return { maximum: part.requirement }
    case "min_length":
      return isArray ? { minItems: part.requirement } : { minLength: part.requirement }
    case "max_length":
      return isArray ? { maxItems: part.requirement } : { maxLength: part.requirement }
    case "regex":
      return { pattern: (part.requirement as RegExp).source }
    // The metadata beside it describes these checks.
    case "check":
    case "transform":
      return {}
    case "to_number":
      return { type: "number", pattern: undefined }
    default:
      throw new TypeError(`JSON Schema for ${part.type} is not implemented`)
  }
}
