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
  readonly title?: string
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

/** An extension of JSON Schema with further forms of a value. Generators of clients ignore it. */
export const alsoAccepted = "x-also-accepted"
const int32Max = 0x7fffffff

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
  // Without a format, generated clients use 32 bits, which is too few for offsets and timestamps.
  if (found.type === "integer") return { ...found, format: Number(found.maximum) <= int32Max ? "int32" : "int64" }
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
      return { type: typeof part.literal, const: part.literal }
    case "picklist":
      return { type: typeof part.options![0], enum: part.options }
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
      return unionOf((part.options as readonly Part[]).map(translate))
    case "strict_object":
      return objectOf(part.entries!)
    default:
      throw new TypeError(`JSON Schema for ${part.type} is not implemented`)
  }
}

/** Of a map and an array, only the map is the type. The generated Java and Go code for that union does not compile. */
function unionOf(forms: readonly JsonSchema[]): JsonSchema {
  const map = forms.find(({ additionalProperties }) => typeof additionalProperties === "object")
  return map === undefined ? { anyOf: forms } : { ...map, [alsoAccepted]: forms.filter((form) => form !== map) }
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
  const { type, anyOf, enum: values } = schema
  if (Array.isArray(anyOf)) return { ...schema, anyOf: [...anyOf, { type: "null" }] }
  if (typeof type !== "string") return schema
  if (!Array.isArray(values)) return { ...schema, type: [type, "null"] }
  // The default moves into the description, because the generated Go code for it does not compile.
  const { default: fallback, ...rest } = schema
  const description = `Default: ${fallback}. ${schema.description ?? ""}`.trim()
  return { ...rest, type: [type, "null"], enum: [...values, null], ...(fallback !== undefined && { description }) }
}

function action(part: Part, found: JsonSchema): JsonSchema {
  const isArray = found.type === "array"
  switch (part.type) {
    case "title":
      return { title: part.title }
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
