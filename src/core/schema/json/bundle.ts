/**
 * Rewrites a schema of any draft and its references as one list of schemas of draft 2020-12. They have no ids and no
 * unknown keywords, so a validator accepts them and finds the same targets as the registry.
 */
import { InvalidSchemaError, type SchemaSource } from "../format.js"
import { JsonNumber, type JsonObject, type JsonValue, parseJsonValue } from "../json-value.js"
import { Documents, type Draft, isModern, type Located, referenceKeywords } from "./documents.js"
import { toValue } from "./exact-json.js"
import { typeKeywords } from "./keywords.js"
import { loadModel } from "./load.js"
import { criteria } from "./model.js"

/** The validator generates code for each subschema. */
export const bundledSchemasMax = 10_000
/** The code of each subschema contains the names of the properties around it. This limits their sum. */
const pathCharsMax = 2_000_000

export type Bundled = boolean | BundledObject

/** Only the keywords that are read by name are listed. */
export interface BundledObject {
  [keyword: string]: unknown
  /** `#/$defs/` and an index in `definitions`. */
  $ref?: string
  description?: string
  type?: string | string[]
  enum?: unknown[]
  const?: unknown
  allOf?: Bundled[]
  anyOf?: Bundled[]
  oneOf?: Bundled[]
  properties?: Record<string, Bundled>
  patternProperties?: Record<string, Bundled>
  additionalProperties?: Bundled
  required?: string[]
  prefixItems?: Bundled[]
  items?: Bundled
  minItems?: number
}

export interface Definition {
  /** The first `$ref` that names it. Empty for the root. */
  readonly reference: string
  readonly schema: Bundled
}

export interface Bundle {
  /** The root, and then the targets of references. */
  readonly definitions: readonly Definition[]
  /** All schema objects, at any depth. */
  readonly objects: readonly BundledObject[]
}

const definitionPrefix = "#/$defs/"
export const definitionIndex = (reference: string): number => Number(reference.slice(definitionPrefix.length))

const withSchema = new Set([
  ...["not", "if", "then", "else", "items", "additionalItems", "contains", "unevaluatedItems"],
  ...["additionalProperties", "propertyNames", "unevaluatedProperties"],
])
const withSchemaList = new Set([...criteria, "items", "prefixItems"])
const withMembers = new Set([
  "properties",
  "patternProperties",
  "dependencies",
  "dependentSchemas",
  "dependentRequired",
])

function keywordsOf(json: JsonObject, draft: Draft): string[] {
  if (json.has("$ref") && !isModern(draft)) return ["description"]
  return [
    ...["description", "type", "enum", "not", ...criteria, ...Object.values(typeKeywords[draft]).flat()],
    ...(draft > 4 ? ["const"] : []),
    ...(draft >= 7 && json.has("if") ? ["if", "then", "else"] : []),
    ...(isModern(draft) && json.has("contains") ? ["minContains", "maxContains"] : []),
    ...(draft === 2019 && Array.isArray(json.get("items")) ? ["additionalItems"] : []),
  ]
}

const isSchema = (json: JsonValue): boolean => json instanceof Map || typeof json === "boolean"

/** Replaces the forms of older drafts, and forms that the validator refuses. */
function modernize(schema: BundledObject): void {
  if (Array.isArray(schema.items)) {
    schema.prefixItems = schema.items
    if ("additionalItems" in schema) schema.items = schema.additionalItems as Bundled
    else delete schema.items
  }
  delete schema.additionalItems
  for (const [flag, limit] of [
    ["exclusiveMinimum", "minimum"],
    ["exclusiveMaximum", "maximum"],
  ] as const) {
    if (schema[flag] === true && limit in schema) schema[flag] = schema[limit]
    if (typeof schema[flag] === "boolean") delete schema[flag]
  }
  if (schema.enum?.length === 0) {
    delete schema.enum
    schema.not = true
  }
}

/** Errors: InvalidSchemaError. */
export function bundle({ text, referenced }: SchemaSource): Bundle {
  const documents = new Documents(parseJsonValue(text), referenced)
  loadModel(documents)
  const targets: (Located & { readonly reference: string })[] = [{ ...documents.root, reference: "" }]
  const indexes = new Map<JsonValue, number>([[documents.root.json, 0]])
  const objects: BundledObject[] = []
  let count = 0
  let allPathChars = 0

  function link(holder: JsonObject, reference: string): string {
    const target = documents.resolve(holder, reference)
    if (!indexes.has(target.json)) indexes.set(target.json, targets.push({ ...target, reference }) - 1)
    return definitionPrefix + indexes.get(target.json)
  }

  function spend(schemas: number, pathChars: number): void {
    count += schemas
    allPathChars += schemas * pathChars
    if (count > bundledSchemasMax)
      throw new InvalidSchemaError(`a schema for records can have at most ${bundledSchemasMax} subschemas`)
    if (allPathChars > pathCharsMax)
      throw new InvalidSchemaError(`the paths of all subschemas have more than ${pathCharsMax} characters`)
  }

  /** A member is a schema, or a list of the names that a property needs. */
  function members(keyword: string, map: JsonObject, draft: Draft, pathChars: number): unknown {
    const entries: [string, unknown][] = []
    for (const [name, json] of map) {
      if (isSchema(json)) entries.push([name, rewrite(json, draft, pathChars + name.length)])
      else if (Array.isArray(json) && keyword !== "properties") {
        spend(1 + json.length, pathChars + name.length + json.join().length)
        entries.push([name, json])
      }
    }
    return Object.fromEntries(entries)
  }

  function keywordValue(keyword: string, json: JsonValue, draft: Draft, pathChars: number): unknown {
    if (Array.isArray(json) && withSchemaList.has(keyword)) return json.map((each) => rewrite(each, draft, pathChars))
    if (json instanceof Map && withMembers.has(keyword)) return members(keyword, json, draft, pathChars)
    // Its digits decide: 19.99 is a multiple of 0.01.
    if (json instanceof JsonNumber && keyword === "multipleOf") return json.text
    return withSchema.has(keyword) ? rewrite(json, draft, pathChars) : toValue(json, Number)
  }

  function rewrite(json: JsonValue, draft: Draft, pathChars: number): Bundled {
    spend(1, pathChars)
    if (!(json instanceof Map)) return json !== false
    const schema: BundledObject = {}
    for (const keyword of keywordsOf(json, draft)) {
      const value = json.get(keyword)
      if (value !== undefined) schema[keyword] = keywordValue(keyword, value, draft, pathChars + keyword.length)
    }
    for (const keyword of referenceKeywords(draft)) {
      const reference = json.get(keyword)
      if (typeof reference !== "string") continue
      if (schema.$ref === undefined) schema.$ref = link(json, reference)
      else schema.allOf = [...(schema.allOf ?? []), { $ref: link(json, reference) }]
    }
    modernize(schema)
    objects.push(schema)
    return schema
  }

  const definitions: Definition[] = []
  for (const { json, draft, reference } of targets) definitions.push({ reference, schema: rewrite(json, draft, 0) })
  return { definitions, objects }
}
