/** Writes TypeScript types for the values of a JSON schema. `infer.ts` has the same rules for the compiler. */
import { scalarTypeText } from "../typed/declarations.js"
import { type Bundle, type Bundled, type BundledObject, definitionIndex } from "./bundle.js"
import { criteria } from "./model.js"

const nameCharsMax = 100

interface TypeText {
  readonly text: string
  /** It has `|` or `&` outside of brackets. */
  readonly isCompound?: boolean
}

const unknown: TypeText = { text: "unknown" }
const operand = ({ text, isCompound }: TypeText): string => (isCompound ? `(${text})` : text)

function union(members: readonly TypeText[]): TypeText {
  if (members.includes(unknown)) return unknown
  if (members.length <= 1) return members[0] ?? { text: "never" }
  return { text: [...new Set(members.map(({ text }) => text))].join(" | "), isCompound: true }
}

function intersection(members: readonly TypeText[]): TypeText {
  const known = members.filter((member) => member !== unknown)
  return known.length <= 1 ? (known[0] ?? unknown) : { text: known.map(operand).join(" & "), isCompound: true }
}

const quote = (text: string): string =>
  JSON.stringify(text).replaceAll("\u2028", "\\u2028").replaceAll("\u2029", "\\u2029")

function literal(value: unknown): string {
  if (typeof value === "string") return quote(value)
  if (typeof value === "number") return Math.abs(value) <= Number.MAX_SAFE_INTEGER ? String(value) : "number"
  if (typeof value !== "object" || value === null) return String(value)
  if (Array.isArray(value)) return `[${value.map(literal).join(", ")}]`
  const members = Object.entries(value).map(([name, each]) => `${quote(name)}: ${literal(each)}`)
  return `{ ${members.join("; ") || "[key: string]: never"} }`
}

function comment(schema: Bundled, indent: string): string {
  const text = typeof schema === "boolean" ? undefined : schema.description?.trim()
  if (!text) return ""
  const lines = text.replaceAll("*/", "*\\/").split(/\r\n|[\n\r\u2028\u2029]/)
  if (lines.length === 1) return `${indent}/** ${lines[0]} */\n`
  return `${indent}/**\n${lines.map((line) => `${`${indent} * ${line}`.trimEnd()}\n`).join("")}${indent} */\n`
}

/** Each name is the first one with the last word of the reference, and with a number if it is taken. */
function typeNames({ definitions }: Bundle, name: string): string[] {
  const taken = new Set<string>()
  return definitions.map(({ reference }, index) => {
    const last = reference.split(/[/#]/).findLast((segment) => segment !== "") ?? ""
    const words = last.slice(0, nameCharsMax).replace(/\.json$/, "")
    let candidate =
      name + words.replace(/(?:^|[^A-Za-z0-9]+)([A-Za-z0-9]?)/g, (_, first: string) => first.toUpperCase())
    while (taken.has(candidate)) candidate += `_${index}`
    taken.add(candidate)
    return candidate
  })
}

/** The definitions that a schema refers to outside of objects and arrays. */
function directTargets(schema: Bundled): number[] {
  if (typeof schema === "boolean") return []
  const inner = criteria.flatMap((criterion) => schema[criterion]?.flatMap(directTargets) ?? [])
  return schema.$ref === undefined ? inner : [definitionIndex(schema.$ref), ...inner]
}

/** The definitions whose direct references never end. TypeScript refuses a type such as `A = A | null`. */
function circularDefinitions({ definitions }: Bundle): Set<number> {
  const targets = definitions.map(({ schema }) => new Set(directTargets(schema)))
  const referrers = definitions.map((): number[] => [])
  for (const [index, each] of targets.entries()) for (const target of each) referrers[target]!.push(index)
  const circular = new Set(targets.keys())
  const ending = [...circular].filter((index) => targets[index]!.size === 0)
  for (const index of ending) {
    circular.delete(index)
    for (const referrer of referrers[index]!) {
      targets[referrer]!.delete(index)
      if (targets[referrer]!.size === 0) ending.push(referrer)
    }
  }
  return circular
}

function typesOf(schema: BundledObject): string[] | undefined {
  if (schema.type !== undefined) return [...new Set([schema.type].flat())]
  if ("properties" in schema || "required" in schema || "additionalProperties" in schema) return ["object"]
  return "items" in schema || "prefixItems" in schema ? ["array"] : undefined
}

export function writeDeclarations(bundle: Bundle, name: string, logicalTypes = false): string {
  const names = typeNames(bundle, name)
  const circular = circularDefinitions(bundle)

  /** `isDirect`: no object or array lies between the definition and this schema. */
  function typeOf(schema: Bundled, indent: string, isDirect = false): TypeText {
    if (typeof schema === "boolean") return schema ? unknown : { text: "never" }
    const parts: TypeText[] = []
    const target = schema.$ref === undefined ? undefined : definitionIndex(schema.$ref)
    if (target !== undefined && !(isDirect && circular.has(target))) parts.push({ text: names[target]! })
    const values = "const" in schema ? [schema.const] : schema.enum
    const own = values?.map((value) => ({ text: literal(value) })) ?? typesOf(schema)?.map((type) => typed(type))
    if (own !== undefined) parts.push(union(own))
    for (const criterion of criteria) {
      const members = schema[criterion]?.map((member) => typeOf(member, indent, isDirect))
      if (members !== undefined) parts.push(criterion === "allOf" ? intersection(members) : union(members))
    }
    return intersection(parts)

    function typed(type: string): TypeText {
      if (type === "object") return { text: objectType(schema as BundledObject, indent) }
      if (type === "array") return { text: arrayType(schema as BundledObject, indent) }
      if (type !== "integer" && type !== "number") return { text: type }
      return { text: logicalTypes ? scalarTypeText({ kind: "number" })! : "number" }
    }
  }

  function objectType(schema: BundledObject, indent: string): string {
    const inner = `${indent}  `
    const required = new Set(schema.required)
    const properties = new Map(Object.entries(schema.properties ?? {}))
    for (const name of required) if (!properties.has(name)) properties.set(name, true)
    const lines = [...properties].map(([name, property]) => {
      const key = /^[A-Za-z_$][\w$]*$/.test(name) ? name : quote(name)
      return `${comment(property, inner)}${inner}${key}${required.has(name) ? "" : "?"}: ${typeOf(property, inner).text}`
    })
    const { additionalProperties: additional, patternProperties = {} } = schema
    const others = [...Object.values(patternProperties), ...(additional ? [additional] : [])]
    if (properties.size === 0 && additional === undefined) others.push(true)
    // An index signature must also fit the listed properties.
    if (properties.size === 0)
      lines.push(`${inner}[key: string]: ${union(others.map((each) => typeOf(each, inner))).text}`)
    else if (others.length > 0) lines.push(`${inner}[key: string]: unknown`)
    return `{\n${lines.join("\n")}\n${indent}}`
  }

  function arrayType({ prefixItems = [], items = true, minItems = 0 }: BundledObject, indent: string): string {
    const rest = `${operand(typeOf(items, indent))}[]`
    if (prefixItems.length === 0) return rest
    const members = prefixItems.map((item, index) => operand(typeOf(item, indent)) + (index < minItems ? "" : "?"))
    return `[${[...members, ...(items === false ? [] : [`...${rest}`])].join(", ")}]`
  }

  return bundle.definitions
    .map(
      ({ schema }, index) => `${comment(schema, "")}export type ${names[index]} = ${typeOf(schema, "", true).text}\n`,
    )
    .join("\n")
}
