/** Parses an Avro schema and the texts that it refers to, by the rules of Apache Avro 1.12 for Java. */
import { InvalidSchemaError, type SchemaSource } from "../format.js"
import { type JsonObject, type JsonValue, parseJsonValue } from "../json-value.js"
import { checkDefaults } from "./defaults.js"
import { isSameDefinition } from "./equivalence.js"
import {
  type AvroType,
  branchName,
  excerpt,
  type Field,
  isNamed,
  type Name,
  type NamedType,
  type PrimitiveType,
  primitiveKinds,
  type RecordType,
  type UnionType,
} from "./model.js"
import { doubleOfString, integerOf } from "./numbers.js"

export const textLengthMax = 8 * 1024 * 1024
/** A namespace is repeated in each name within it. Without a limit, the work would not be linear. */
export const fullNameLengthMax = 1000

const noProperties: JsonObject = new Map()
const primitives = new Map<string, PrimitiveType>(
  primitiveKinds.map((kind) => [kind, { kind, properties: noProperties }]),
)
const typeKeys = new Set("type name namespace doc aliases fields items values size symbols".split(" "))
const enumKeys = new Set([...typeKeys, "default"])
const fieldKeys = new Set(["type", "name", "doc", "aliases", "default", "order"])
const orders = ["ascending", "descending", "ignore"]
const validName = /^[A-Za-z_]\w*$/

export interface AvroSchema {
  readonly root: AvroType
  /** The full names of the outermost types of the referenced texts. */
  readonly referencedNames: ReadonlySet<string>
}

/** `isStrict`: names and defaults are checked, except in referenced texts. Errors: InvalidSchemaError. */
export function parseAvro({ text, referenced }: SchemaSource, isStrict: boolean): AvroSchema {
  const defined = new Map<string, NamedType>()
  const referencedNames = new Set<string>()
  for (const [name, each] of referenced)
    try {
      const type = new TextParser(defined, false).parse(each)
      if (isNamed(type)) referencedNames.add(type.fullName)
    } catch (error) {
      if (!(error instanceof InvalidSchemaError)) throw error
      throw new InvalidSchemaError(`in the reference ${excerpt(name)}: ${error.message}`)
    }
  return { root: new TextParser(defined, isStrict).parse(text), referencedNames }
}

function textAt(object: JsonObject, key: string): string | undefined {
  const value = object.get(key)
  return typeof value === "string" ? value : undefined
}

function propertiesOf(object: JsonObject, reserved: ReadonlySet<string>): JsonObject {
  let properties: JsonObject | undefined
  for (const [key, value] of object) if (!reserved.has(key)) (properties ??= new Map()).set(key, value)
  return properties ?? noProperties
}

/** A name that is used before its definition is complete. The definition is later copied into `type`. */
interface EarlyUse {
  readonly type: NamedType
  readonly written: string
  readonly path: string
}

class TextParser {
  private readonly earlyUses = new Map<string, EarlyUse>()
  private readonly repeated: (readonly [NamedType, path: string])[] = []
  private readonly unions: (readonly [UnionType, path: string])[] = []
  private readonly records: RecordType[] = []

  constructor(
    private readonly defined: Map<string, NamedType>,
    private readonly isStrict: boolean,
  ) {}

  parse(text: string): AvroType {
    if (text.length > textLengthMax) this.fail("", `the text has more than ${textLengthMax} characters`)
    const root = this.type(parseJsonValue(text, { hasComments: true }), "", "")
    for (const { type, written, path } of this.earlyUses.values())
      Object.assign(type, this.defined.get(written) ?? this.fail(path, `the type ${excerpt(written)} is not defined`))
    for (const [union, path] of this.unions) this.distinct(union.branches.map(branchName), "branch", path)
    for (const [type, path] of this.repeated)
      if (!isSameDefinition(type, this.defined.get(type.fullName)!))
        this.fail(path, `the type ${type.fullName} has two different definitions`)
    if (this.isStrict) checkDefaults(this.records)
    return isNamed(root) ? this.defined.get(root.fullName)! : root
  }

  private fail(path: string, reason: string): never {
    throw new InvalidSchemaError(path === "" ? reason : `at ${path}: ${reason}`)
  }

  private type(json: JsonValue | undefined, namespace: string, path: string): AvroType {
    if (typeof json === "string") return primitives.get(json) ?? this.use(json, namespace, path)
    if (Array.isArray(json)) return this.union(json, namespace, path)
    if (!(json instanceof Map)) this.fail(path, "expected a type: a name, an object or an array")
    const kind = this.requiredText(json, "type", path)
    switch (kind) {
      case "record":
      case "error":
        return this.record(json, namespace, path)
      case "enum":
        return this.enum(json, namespace, path)
      case "fixed": {
        const size = Number(integerOf(json.get("size"), 32) ?? -1)
        if (size < 0) this.fail(path, '"size" must be an integer from 0 to 2147483647')
        return this.define({ kind, size, ...this.named(json, typeKeys, namespace, path) }, path)
      }
      case "array":
      case "map": {
        const key = kind === "array" ? "items" : "values"
        const element = this.type(json.get(key), namespace, `${path}/${key}`)
        return { kind, element, properties: propertiesOf(json, typeKeys) }
      }
    }
    const primitive = primitives.get(kind)
    if (primitive === undefined) return this.use(kind, namespace, path)
    return { kind: primitive.kind, properties: propertiesOf(json, typeKeys) }
  }

  private union(json: readonly JsonValue[], namespace: string, path: string): UnionType {
    if (json.some(Array.isArray)) this.fail(path, "a union cannot be a branch of a union")
    const branches = json.map((each, index) => this.type(each, namespace, `${path}/${index}`))
    const union: UnionType = { kind: "union", branches }
    this.unions.push([union, path])
    return union
  }

  private record(json: JsonObject, namespace: string, path: string): NamedType {
    const named = this.named(json, typeKeys, namespace, path)
    const list = json.get("fields")
    if (!Array.isArray(list)) this.fail(path, '"fields" must be an array')
    const fieldsByName = new Map<string, Field>()
    const fields = list.map((each, index) => {
      const field = this.field(each, named.namespace, `${path}/fields/${index}`)
      if (fieldsByName.has(field.name)) this.fail(path, `the field ${excerpt(field.name)} occurs twice`)
      fieldsByName.set(field.name, field)
      return field
    })
    const record: RecordType = { kind: "record", isError: json.get("type") === "error", fields, fieldsByName, ...named }
    this.records.push(record)
    return this.define(record, path)
  }

  private field(json: JsonValue, namespace: string, path: string): Field {
    if (!(json instanceof Map)) this.fail(path, "expected a field: an object")
    const name = this.checked(this.requiredText(json, "name", path), path)
    const type = this.type(json.get("type"), namespace, `${path}/type`)
    const order = json.has("order") ? this.requiredText(json, "order", path).toLowerCase() : "ascending"
    if (!orders.includes(order)) this.fail(path, `"order" must be one of ${orders.join(", ")}`)
    let value = json.get("default")
    if (typeof value === "string" && (type.kind === "float" || type.kind === "double"))
      value = doubleOfString(value) ?? value
    const aliases = json.has("aliases") ? [...new Set(this.texts(json, "aliases", path))] : []
    const properties = propertiesOf(json, fieldKeys)
    return { name, type, doc: textAt(json, "doc"), default: value, order, aliases, properties }
  }

  private enum(json: JsonObject, namespace: string, path: string): NamedType {
    const names = this.texts(json, "symbols", path).map((symbol) => this.checked(symbol, path))
    const symbols = this.distinct(names, "symbol", path)
    const fallback = textAt(json, "default")
    if (fallback !== undefined && !symbols.has(fallback))
      this.fail(path, `the default ${excerpt(fallback)} is not a symbol`)
    const named = this.named(json, enumKeys, namespace, path)
    return this.define({ kind: "enum", symbols, default: fallback, ...named }, path)
  }

  private named(json: JsonObject, reserved: ReadonlySet<string>, outer: string, path: string): Omit<NamedType, "kind"> {
    const written = this.requiredText(json, "name", path)
    const { name, namespace, fullName } = this.name(written, textAt(json, "namespace") ?? outer, path)
    if (primitives.has(fullName)) this.fail(path, `${fullName} is the name of a primitive type`)
    if (namespace !== "" && namespace !== outer) for (const part of namespace.split(".")) this.checked(part, path)
    const aliases = new Map<string, Name>()
    for (const each of json.has("aliases") ? this.texts(json, "aliases", path) : []) {
      const alias = this.name(each, namespace, path)
      aliases.set(alias.fullName, alias)
    }
    const properties = propertiesOf(json, reserved)
    return { name, namespace, fullName, doc: textAt(json, "doc"), aliases: [...aliases.values()], properties }
  }

  private name(written: string, outer: string, path: string): Name {
    const dot = written.lastIndexOf(".")
    const name = this.checked(written.slice(dot + 1), path)
    const namespace = dot < 0 ? outer : written.slice(0, dot)
    const fullName = namespace === "" ? name : `${namespace}.${name}`
    if (fullName.length > fullNameLengthMax) this.fail(path, `a name has more than ${fullNameLengthMax} characters`)
    return { name, namespace, fullName }
  }

  private use(written: string, namespace: string, path: string): NamedType {
    const fullName = namespace === "" || written.includes(".") ? written : `${namespace}.${written}`
    const known = this.defined.get(fullName) ?? this.defined.get(written) ?? this.earlyUses.get(fullName)?.type
    if (known !== undefined) return known
    const type = {} as NamedType
    this.earlyUses.set(fullName, { type, written, path })
    return type
  }

  private define(type: NamedType, path: string): NamedType {
    if (this.defined.has(type.fullName)) {
      this.repeated.push([type, path])
      return type
    }
    const early = this.earlyUses.get(type.fullName)
    this.earlyUses.delete(type.fullName)
    const defined = early === undefined ? type : Object.assign(early.type, type)
    this.defined.set(type.fullName, defined)
    return defined
  }

  private checked(name: string, path: string): string {
    if (this.isStrict && !validName.test(name))
      this.fail(path, `${excerpt(name)} is not a name: use A-Z, a-z, _ and, after the first character, 0-9`)
    return name
  }

  private distinct(names: readonly string[], what: string, path: string): Set<string> {
    const seen = new Set<string>()
    for (const name of names) {
      if (seen.has(name)) this.fail(path, `the ${what} ${excerpt(name)} occurs twice`)
      seen.add(name)
    }
    return seen
  }

  private requiredText(json: JsonObject, key: string, path: string): string {
    return textAt(json, key) ?? this.fail(path, `"${key}" must be a string`)
  }

  private texts(json: JsonObject, key: string, path: string): string[] {
    const list = json.get(key)
    if (Array.isArray(list) && list.every((each) => typeof each === "string")) return list
    this.fail(path, `"${key}" must be an array of strings`)
  }
}
