/**
 * Finds the objects and properties of a JSON schema for their inline tags. A path names the kind of each schema on the
 * way: `object.lines.array.oneof.1.object.price`. The number is the position among the sorted members of the union.
 */
import type { Entity, TaggedText } from "../format.js"
import { type JsonObject, type JsonValue, parseJsonValue, printJsonValue } from "../json-value.js"
import { tagsProperty } from "../tags-property.js"
import { Documents, type Draft, isModern } from "./documents.js"
import { typeKeywords } from "./keywords.js"
import { criteria } from "./model.js"

type SortKey = undefined | string | readonly SortKey[]

/** A schema with one kind. As in `model.ts`, a list of types and keywords of several kinds make a union. */
interface Shape {
  readonly kind: string
  readonly json: JsonObject
  /** Each with its part of the path. The members of an implied union have the same `json` as the union. */
  readonly inner: readonly (readonly [step: string, shape: Shape])[]
  /** Sorts shapes that have the same kind and annotations. */
  readonly details: SortKey
}

const conditionKeywords = ["if", "then", "else"]

const mapOf = (json: JsonValue | undefined): JsonObject => (json instanceof Map ? json : new Map())
const listOf = (json: JsonValue | undefined): JsonValue[] => (Array.isArray(json) ? json : [])
const textOf = (json: JsonValue | undefined): string | undefined =>
  json === undefined || typeof json === "string" ? json : printJsonValue(json)
const propertiesOf = (json: JsonValue): JsonObject => mapOf(mapOf(json).get("properties"))

/** An absent value is first, and a shorter list is before a longer one. */
function compareKeys(a: SortKey, b: SortKey): number {
  if (a === undefined || b === undefined) return Number(b === undefined) - Number(a === undefined)
  if (typeof a === "string" || typeof b === "string") return a < b ? -1 : Number(a > b)
  let order = a.length - b.length
  for (let at = 0; order === 0 && at < a.length; at++) order = compareKeys(a[at], b[at])
  return order
}

const keyOf = ({ kind, json, details }: Shape): SortKey => [
  kind,
  ...["title", "description", "default"].map((keyword) => textOf(json.get(keyword))),
  details,
]

function shapeOf(value: JsonValue | undefined, draft: Draft): Shape {
  const json = mapOf(value)
  const plain = (kind: string, details?: SortKey): Shape => ({ kind, json, inner: [], details })
  function around(kind: string, steps: Record<string, string>): Shape {
    const inner = Object.entries(steps).map(([step, keyword]) => [step, shapeOf(json.get(keyword), draft)] as const)
    return { kind, json, inner, details: inner.map(([, shape]) => keyOf(shape)) }
  }
  function union(criterion: string, members: Shape[]): Shape {
    const sorted = members.map((shape) => ({ shape, key: keyOf(shape) })).sort((a, b) => compareKeys(a.key, b.key))
    const inner = sorted.map(({ shape }, at) => [`${criterion.toLowerCase()}.${at}`, shape] as const)
    return { kind: "combined", json, inner, details: [criterion, sorted.map(({ key }) => key)] }
  }
  function typed(type: string): Shape {
    if (type === "array") return around(type, { array: "items" })
    if (type !== "object") return plain(type === "integer" ? "number" : type)
    return plain(type, [[...propertiesOf(json).keys()].sort(), listOf(json.get("required")).map(textOf).sort()])
  }

  if (json.has("$ref") && !isModern(draft)) return plain("reference")
  const parts = ["$ref", "enum", "const"]
    .filter((keyword) => json.has(keyword))
    .map((keyword) => plain(keyword === "$ref" ? "reference" : keyword))
  const membersOf = (criterion: string) => listOf(json.get(criterion)).map((member) => shapeOf(member, draft))
  for (const criterion of criteria) if (json.has(criterion)) parts.push(union(criterion, membersOf(criterion)))
  if (json.has("not")) parts.push(around("not", { not: "not" }))
  if (draft >= 7 && conditionKeywords.some((keyword) => json.has(keyword)))
    parts.push(
      around("conditional", Object.fromEntries(conditionKeywords.map((each) => [`conditional.${each}`, each]))),
    )
  const type = json.get("type")
  const types = [...new Set([type].flat())].filter((each) => typeof each === "string").map(typed)
  if (types.length > 0) parts.push(Array.isArray(type) ? union("anyOf", types) : types[0]!)
  for (const [kind, keywords] of Object.entries(typeKeywords[draft]))
    if (!types.some((each) => each.kind === kind) && keywords.some((each) => json.has(each))) parts.push(typed(kind))
  if (parts.length > 1) return union("allOf", parts)
  return parts[0] ?? plain(typeof value === "boolean" ? String(value) : "empty")
}

const draftOf = (root: JsonValue): Draft => new Documents(root, new Map()).root.draft

/** Whether the schema is only an object, and the name of one of its properties begins with `$$`. */
export function hasRestrictedName(text: string): boolean {
  if (!text.includes('"$$')) return false
  const root = parseJsonValue(text)
  const isRestricted = [...propertiesOf(root).keys()].some((name) => name.startsWith("$$"))
  return isRestricted && shapeOf(root, draftOf(root)).kind === "object"
}

export function jsonTags(text: string): TaggedText {
  const root = parseJsonValue(text)
  const draft = draftOf(root)
  const entities: Entity[] = []

  /** Visits a property or a definition. `short` is the path without the steps of implied unions. */
  function visitNamed(json: JsonValue, path: string, short: string, isDefinition: boolean): void {
    if (!(json instanceof Map)) return
    entities.push({ type: "sr_field", path, aliases: [short], isHidden: isDefinition, ...tagsProperty(json) })
    visit(shapeOf(json, draft), `${path}.`, `${short}.`, !isDefinition)
  }

  function visit({ kind, json, inner }: Shape, scope: string, short: string, isField = false, isImplied = false): void {
    const [path, alias] = [`${scope}object`, `${short}object`]
    if (kind === "object") {
      entities.push({ type: "sr_record", path, aliases: [alias], isHidden: isField, ...tagsProperty(json) })
      for (const [name, each] of propertiesOf(json)) visitNamed(each, `${path}.${name}`, `${alias}.${name}`, false)
    }
    for (const [step, shape] of inner)
      if (shape.json === json) visit(shape, `${scope}${step}.`, short, isField, true)
      else visit(shape, `${scope}${step}.`, `${short}${step}.`)
    for (const keyword of isImplied ? [] : ["definitions", "$defs"])
      for (const [name, each] of mapOf(json.get(keyword)))
        visitNamed(each, `${path}.${keyword}.${name}`, `${alias}.${keyword}.${name}`, true)
  }

  visit(shapeOf(root, draft), "", "")
  return { entities, topLevelFields: [...propertiesOf(root).keys()], print: () => printJsonValue(root) }
}
