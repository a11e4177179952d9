/**
 * Builds the model of a schema, and so decides whether the schema is valid. As in Confluent's registry, drafts before
 * 2019-09 ignore the keywords beside a `$ref`, and the definitions that nothing refers to.
 */
import { JsonNumber, type JsonObject, type JsonValue } from "../json-value.js"
import { numberKey } from "./decimal.js"
import { type Documents, type Draft, isModern, referenceKeywords, shortened } from "./documents.js"
import { checkPattern, invalid, Keywords, namesIn, typeKeywords } from "./keywords.js"
import {
  type ArrayNode,
  type Criterion,
  criteria,
  type NumberNode,
  type ObjectNode,
  type ReferenceNode,
  type SchemaNode,
  type StringNode,
  type TypeKind,
} from "./model.js"

/** The node for some keywords of a schema object. */
interface Part {
  readonly node: SchemaNode
  readonly keywords: readonly string[]
}

/** Limits the time and the memory for one schema with its references. */
export const subschemasMax = 200_000

const typeKinds: readonly TypeKind[] = ["array", "object", "number", "string"]
const conditionKeywords = ["if", "then", "else"]
const none: ReadonlyMap<string, never> = new Map<string, never>()

/** Errors: InvalidSchemaError. */
export const loadModel = (documents: Documents): SchemaNode => new Loader(documents).load()

/** The same text for equal values. `inner` returns such a text for a member. */
function valueKey(json: JsonValue, inner: (member: JsonValue) => string): string {
  if (json instanceof JsonNumber) return numberKey(json.text)
  if (Array.isArray(json)) return `[${json.map(inner).join()}]`
  if (!(json instanceof Map)) return JSON.stringify(json)
  const members = [...json].map(([name, each]) => `${JSON.stringify(name)}:${inner(each)}`)
  return `{${members.sort().join()}}`
}

const fullKey = (json: JsonValue): string => valueKey(json, fullKey)

class Loader {
  private readonly nodes = new Map<JsonObject, SchemaNode>()
  /** For the schema objects that have several parts. */
  private readonly partsOf = new Map<JsonValue, readonly Part[]>()
  /** Targets are loaded one after the other, so a chain of references does not use the stack. */
  private readonly references: { node: ReferenceNode; holder: JsonObject; reference: string }[] = []
  private readonly shortKeys = new Map<JsonValue, string>()
  private readonly shortKeysByKey = new Map<string, string>()

  constructor(private readonly documents: Documents) {}

  load(): SchemaNode {
    const root = this.node(this.documents.root.json, this.documents.root.draft, "#")
    for (const { node, holder, reference } of this.references) {
      const { json, draft } = this.documents.resolve(holder, reference)
      node.target = this.node(json, draft, reference)
    }
    for (const { node } of this.references) {
      const chain = new Set<ReferenceNode>()
      let end: SchemaNode = node
      for (; end.kind === "reference" && !chain.has(end); end = end.target) chain.add(end)
      // A cycle that has only references forbids nothing.
      for (const each of chain) each.target = end.kind === "reference" ? { kind: "any" } : end
    }
    return root
  }

  private node(json: JsonValue, draft: Draft, place: string): SchemaNode {
    if (typeof json === "boolean") return { kind: json ? "any" : "never" }
    if (!(json instanceof Map)) throw invalid(place, "expected a schema: an object, true or false")
    const known = this.nodes.get(json)
    if (known !== undefined) return known
    if (this.nodes.size >= subschemasMax) throw invalid(place, `there are more than ${subschemasMax} subschemas`)
    const schema = new Keywords(json, draft, place)
    for (const keyword of [draft === 4 ? "id" : "$id", "title", "description"]) schema.text(keyword)
    if (draft >= 7) for (const keyword of ["readOnly", "writeOnly"]) schema.flag(keyword)
    if (isModern(draft)) this.children(schema, "$defs")
    if (isModern(draft) && json === this.documents.root.json && json.get("definitions") instanceof Map)
      this.children(schema, "definitions")
    const parts = this.parts(schema)
    let node: SchemaNode = parts[0]?.node ?? { kind: "any" }
    if (parts.length > 1) {
      node = { kind: "combined", criterion: "allOf", members: parts.map((part) => part.node) }
      this.partsOf.set(json, parts)
    }
    const ignoresDefault = isModern(draft) ? json.get("default") === null : node.kind === "reference"
    if (json.has("default") && !ignoresDefault) node.hasDefault = true
    if (json.get("connect.type") === "bytes") node.isBytes = true
    this.nodes.set(json, node)
    return node
  }

  private parts(schema: Keywords): Part[] {
    const { json, draft } = schema
    const parts: Part[] = []
    const add = (node: SchemaNode, ...keywords: string[]): number => parts.push({ node, keywords })
    for (const keyword of referenceKeywords(draft)) {
      const reference = schema.text(keyword)
      if (reference === undefined) continue
      const node: ReferenceNode = { kind: "reference", target: { kind: "any" } }
      this.references.push({ node, holder: json, reference })
      add(node, keyword)
      if (!isModern(draft)) return parts
    }
    const values = schema.list("enum")
    if (values !== undefined) add({ kind: "enum", values: new Set(values.map(fullKey)) }, "enum")
    for (const criterion of criteria) if (json.has(criterion)) add(this.combined(schema, criterion), criterion)
    const forbidden = this.child(schema, "not")
    if (forbidden !== undefined) add({ kind: "not", forbidden }, "not")
    const constant = json.get("const")
    if (constant !== undefined && draft > 4) add({ kind: "const", values: new Set([fullKey(constant)]) }, "const")

    const type = json.get("type")
    const names = typeof type === "string" ? [type] : type === undefined ? [] : namesIn(type, schema.placeOf("type"))
    const members = [...names].map((name) => this.typed(schema, name))
    const typedKinds = typeKinds.filter((kind) => members.some((member) => member.kind === kind))
    if (type !== undefined) {
      const node: SchemaNode = Array.isArray(type) ? { kind: "combined", criterion: "anyOf", members } : members[0]!
      add(node, "type", ...typedKinds.flatMap((kind) => typeKeywords[draft][kind]))
    }
    for (const kind of typeKinds) {
      const keywords = typeKeywords[draft][kind]
      if (!typedKinds.includes(kind) && keywords.some((each) => json.has(each)))
        add(this.typed(schema, kind), ...keywords)
    }
    if (isModern(draft) ? json.has("if") : draft === 7 && conditionKeywords.some((each) => json.has(each))) {
      for (const keyword of conditionKeywords) this.child(schema, keyword)
      add({ kind: "conditional" }, ...conditionKeywords)
    }
    return parts
  }

  private combined(schema: Keywords, criterion: Criterion): SchemaNode {
    const members = new Map<string, SchemaNode>()
    const nodes = this.list(schema, criterion)
    schema.list(criterion)?.forEach((json, index) => {
      // From 2019-09 on, Confluent counts each part of a member as a member, also in `anyOf` and `oneOf`.
      const parts = isModern(schema.draft) ? this.partsOf.get(json) : undefined
      if (parts === undefined || !(json instanceof Map)) members.set(this.shortKey(json), nodes[index]!)
      else
        for (const { node, keywords } of parts)
          members.set(this.shortKey(new Map([...json].filter(([keyword]) => keywords.includes(keyword)))), node)
    })
    return { kind: "combined", criterion, members: [...members.values()] }
  }

  /** Like `fullKey`, but only for this loader. Nested unions do not print their members again at each level. */
  private readonly shortKey = (json: JsonValue): string => {
    if (!(json instanceof Map)) return valueKey(json, this.shortKey)
    let short = this.shortKeys.get(json)
    if (short === undefined) {
      const key = valueKey(json, this.shortKey)
      short = this.shortKeysByKey.get(key) ?? `#${this.shortKeysByKey.size}`
      this.shortKeysByKey.set(key, short)
      this.shortKeys.set(json, short)
    }
    return short
  }

  private typed(schema: Keywords, name: string): SchemaNode {
    if (name === "null" || name === "boolean") return { kind: name }
    if (name === "string") return stringNode(schema)
    if (name === "number" || name === "integer") return numberNode(schema, name === "integer")
    if (name === "object") return this.object(schema)
    if (name === "array") return this.array(schema)
    throw invalid(schema.placeOf("type"), `unknown type "${shortened(name)}"`)
  }

  private object(schema: Keywords): ObjectNode {
    const { json, draft } = schema
    const patternProperties = this.children(schema, "patternProperties")
    for (const source of patternProperties.keys()) checkPattern(source, schema.placeOf("patternProperties"))
    if (draft > 4) this.child(schema, "propertyNames")
    const required = json.get("required")
    return {
      kind: "object",
      limits: { minProperties: schema.count("minProperties"), maxProperties: schema.count("maxProperties") },
      properties: this.children(schema, "properties"),
      patternProperties,
      required: namesIn(required === undefined ? [] : required, schema.placeOf("required")),
      additional: this.additional(schema, "additionalProperties"),
      unevaluated: isModern(draft) ? this.child(schema, "unevaluatedProperties") : undefined,
      ...this.dependencies(schema),
    }
  }

  private dependencies(schema: Keywords): Pick<ObjectNode, "dependentRequired" | "dependentSchemas"> {
    const hasTwoKeywords = isModern(schema.draft)
    const keyword = hasTwoKeywords ? "dependentRequired" : "dependencies"
    const members = schema.object(keyword)
    const schemas = hasTwoKeywords ? this.children(schema, "dependentSchemas") : none
    if (members === undefined) return { dependentRequired: none, dependentSchemas: schemas }
    const dependentRequired = new Map<string, Set<string>>()
    const dependentSchemas = new Map(schemas)
    for (const [name, json] of members) {
      const place = `${schema.placeOf(keyword)}/${name}`
      if (!hasTwoKeywords && !Array.isArray(json)) dependentSchemas.set(name, this.node(json, schema.draft, place))
      else if (namesIn(json, place).size > 0) dependentRequired.set(name, namesIn(json, place))
    }
    return { dependentRequired, dependentSchemas }
  }

  private array(schema: Keywords): ArrayNode {
    const { json, draft } = schema
    const hasContains = draft > 4 && this.child(schema, "contains") !== undefined
    const countsContained = hasContains && isModern(draft)
    return {
      kind: "array",
      limits: {
        minItems: schema.count("minItems"),
        maxItems: schema.count("maxItems"),
        minContains: countsContained ? (schema.count("minContains") ?? 1) : undefined,
        maxContains: countsContained ? schema.count("maxContains") : undefined,
      },
      isUnique: schema.flag("uniqueItems") ?? false,
      unevaluated: isModern(draft) ? this.child(schema, "unevaluatedItems") : undefined,
      ...this.items(schema, Array.isArray(json.get("items")) && draft < 2020),
    }
  }

  private items(schema: Keywords, isList: boolean): Pick<ArrayNode, "items" | "tuple" | "additional"> {
    if (isList || !isModern(schema.draft))
      return {
        items: isList ? undefined : this.child(schema, "items"),
        tuple: isList ? this.list(schema, "items") : [],
        additional: this.additional(schema, "additionalItems"),
      }
    const tuple = this.list(schema, "prefixItems")
    const rest = this.additional(schema, "items")
    if (tuple.length === 0 && typeof rest !== "boolean") return { items: rest, tuple, additional: true }
    return { items: undefined, tuple, additional: rest }
  }

  private additional(schema: Keywords, keyword: string): SchemaNode | boolean {
    const json = schema.json.get(keyword)
    return typeof json === "boolean" ? json : (this.child(schema, keyword) ?? true)
  }

  private child(schema: Keywords, keyword: string): SchemaNode | undefined {
    const json = schema.json.get(keyword)
    return json === undefined ? undefined : this.node(json, schema.draft, schema.placeOf(keyword))
  }

  private list(schema: Keywords, keyword: string): SchemaNode[] {
    const place = schema.placeOf(keyword)
    return schema.list(keyword)?.map((json, index) => this.node(json, schema.draft, `${place}/${index}`)) ?? []
  }

  private children(schema: Keywords, keyword: string): ReadonlyMap<string, SchemaNode> {
    const members = schema.object(keyword)
    if (members === undefined) return none
    const place = schema.placeOf(keyword)
    const nodes = new Map<string, SchemaNode>()
    // Generators write an id among the properties, and Confluent accepts it.
    const id = isModern(schema.draft) ? undefined : schema.draft === 4 ? "id" : "$id"
    for (const [name, json] of members)
      if (name !== id || json instanceof Map) nodes.set(name, this.node(json, schema.draft, `${place}/${name}`))
    return nodes
  }
}

function stringNode(schema: Keywords): StringNode {
  const pattern = schema.text("pattern")
  if (pattern !== undefined) checkPattern(pattern, schema.placeOf("pattern"))
  schema.text("format")
  const limits = { minLength: schema.count("minLength"), maxLength: schema.count("maxLength") }
  return { kind: "string", limits, pattern }
}

function numberNode(schema: Keywords, isInteger: boolean): NumberNode {
  const limits: Record<string, number | undefined> = {
    minimum: schema.number("minimum"),
    maximum: schema.number("maximum"),
  }
  for (const keyword of ["exclusiveMinimum", "exclusiveMaximum"]) {
    // Confluent does not compare the flags of draft 4.
    if (schema.draft === 4) schema.flag(keyword)
    else limits[keyword] = schema.number(keyword)
  }
  if (schema.number("multipleOf") === 0 && !isModern(schema.draft))
    throw invalid(schema.placeOf("multipleOf"), "expected a number other than 0")
  return { kind: "number", limits, isInteger, multipleOf: schema.numberText("multipleOf") }
}
