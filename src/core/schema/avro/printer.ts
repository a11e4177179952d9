/** Prints an Avro schema exactly as Apache Avro for Java does. */
import { InvalidSchemaError } from "../format.js"
import { type JsonObject, type JsonValue, printJsonValue, quoted } from "../json-value.js"
import { type AvroType, type Field, isNamed, type Name, type NamedType, primitiveKinds } from "./model.js"
import { normalAliases, normalDefault, normalProperties, sortedObject } from "./normal-form.js"
import { javaNumberText } from "./numbers.js"

export interface PrintOptions {
  /** Types that are printed as their names only. */
  readonly known: ReadonlySet<string>
  readonly isNormalized: boolean
  /** Levels of JSON. A type is printed where it is first used, which can be deeper than where it was defined. */
  readonly depthMax: number
}

const kinds = new Set([...primitiveKinds, "record", "enum", "fixed", "array", "map", "union"])

const relativeName = ({ name, namespace, fullName }: Name, outer: string): string =>
  namespace === outer && !kinds.has(name) ? name : fullName

/** Errors: InvalidSchemaError. */
export function printAvro(root: AvroType, { known, isNormalized, depthMax }: PrintOptions): string {
  const printed = new Set(known)
  let text = ""

  function checkDepth(value: JsonValue, depth: number): void {
    if (depth > depthMax)
      throw new InvalidSchemaError(`there are more than ${depthMax} levels if each type is defined at its first use`)
    if (Array.isArray(value) || value instanceof Map) for (const each of value.values()) checkDepth(each, depth + 1)
  }

  /** `depth` is that of the object which has the member. */
  function member(key: string, value: JsonValue | undefined, depth: number): void {
    if (value === undefined) return
    checkDepth(value, depth + 1)
    text += `,${quoted(key)}:${printJsonValue(value, javaNumberText)}`
  }

  function members(object: JsonObject, depth: number): void {
    for (const [key, value] of object) member(key, value, depth)
  }

  function list<T>(items: readonly T[], print: (item: T) => void): void {
    text += "["
    for (let index = 0; index < items.length; index++) {
      if (index > 0) text += ","
      print(items[index]!)
    }
    text += "]"
  }

  function field(each: Field, namespace: string, depth: number): void {
    text += `{"name":${quoted(each.name)},"type":`
    type(each.type, namespace, depth + 1)
    member("doc", each.doc, depth)
    member("default", isNormalized ? normalDefault(each) : each.default, depth)
    if (each.order !== "ascending") member("order", each.order, depth)
    if (each.aliases.length > 0) member("aliases", isNormalized ? each.aliases.toSorted() : [...each.aliases], depth)
    members(isNormalized ? sortedObject(each.properties) : each.properties, depth)
    text += "}"
  }

  function definition(named: NamedType, outer: string, depth: number): void {
    printed.add(named.fullName)
    text += `{"type":"${named.kind === "record" && named.isError && !isNormalized ? "error" : named.kind}"`
    member("name", named.name, depth)
    if (named.namespace !== outer) member("namespace", named.namespace, depth)
    if (!isNormalized || named.doc !== "") member("doc", named.doc, depth)
    if (named.kind === "record") {
      text += ',"fields":'
      list(named.fields, (each) => field(each, named.namespace, depth + 2))
    } else if (named.kind === "enum") {
      member("symbols", [...named.symbols], depth)
      member("default", named.default, depth)
    } else text += `,"size":${named.size}`
    members(isNormalized ? normalProperties(named) : named.properties, depth)
    const aliases = (isNormalized ? normalAliases(named) : named.aliases).map((each) =>
      relativeName(each, named.namespace),
    )
    if (aliases.length > 0) member("aliases", aliases, depth)
    text += "}"
  }

  function type(each: AvroType, namespace: string, depth: number): void {
    checkDepth(null, depth)
    if (each.kind === "union") list(each.branches, (branch) => type(branch, namespace, depth + 1))
    else if (isNamed(each)) {
      if (printed.has(each.fullName)) text += quoted(relativeName(each, namespace))
      else definition(each, namespace, depth)
    } else if ("element" in each || each.properties.size > 0) {
      text += `{"type":"${each.kind}"`
      if ("element" in each) {
        text += each.kind === "array" ? ',"items":' : ',"values":'
        type(each.element, namespace, depth + 1)
      }
      members(isNormalized ? normalProperties(each) : each.properties, depth)
      text += "}"
    } else text += `"${each.kind}"`
  }

  type(root, "", 0)
  return text
}
