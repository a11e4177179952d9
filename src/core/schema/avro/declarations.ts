/** Writes TypeScript types for the values of an Avro schema. */
import { InvalidSchemaError } from "../format.js"
import { scalarTypeText } from "../typed/declarations.js"
import { logicalTypeOf } from "./logical-types.js"
import { type AvroType, excerpt, isNamed, type NamedType, namedTypesOf } from "./model.js"
import { layoutOf } from "./unions.js"

const identifier = /^[A-Za-z_$][\w$]*$/

const keyText = (name: string): string => (identifier.test(name) ? name : JSON.stringify(name))

/** The text can neither end the comment nor be a directive for the compiler. */
function comment(doc: string | undefined, indent: string): string {
  if (doc === undefined || doc.trim() === "") return ""
  const safe = doc.trim().replaceAll("*/", "*\\/").replaceAll("@ts-", "\\@ts-")
  const lines = safe.split(/\r\n|[\r\n\u2028\u2029]/)
  if (lines.length === 1) return `${indent}/** ${safe} */\n`
  return `${indent}/**\n${lines.map((line) => `${`${indent} * ${line}`.trimEnd()}\n`).join("")}${indent} */\n`
}

/** By full name. Each is `prefix` and the name of the type, with a number if that is taken. */
function typeNames(root: AvroType, types: Iterable<NamedType>, prefix: string): Map<string, string> {
  const names = new Map<string, string>()
  const counts = new Map<string, number>([[prefix, 1]])
  for (const type of types) {
    const word = type.name.replace(/\W/g, "_").replace(/^./, (first) => first.toUpperCase())
    const count = (counts.get(prefix + word) ?? 0) + 1
    if (type !== root) counts.set(prefix + word, count)
    names.set(type.fullName, type === root ? prefix : prefix + word + (count > 1 ? `$${count}` : ""))
  }
  return names
}

/** Errors: InvalidSchemaError. */
export function avroDeclarations(root: AvroType, name: string, logicalTypes = false): string {
  if (!identifier.test(name)) throw new InvalidSchemaError(`${excerpt(name)} cannot be the name of a TypeScript type`)
  const types = [...namedTypesOf(root).values()]
  const names = typeNames(root, types, name)
  const buffer = "Buffer".startsWith(name) ? "globalThis.Buffer" : "Buffer"

  function logical(type: AvroType): string | undefined {
    const found = logicalTypes ? logicalTypeOf(type) : undefined
    return found && (scalarTypeText(found.type) ?? "{ months: number; days: number; milliseconds: number }")
  }

  function use(type: AvroType): string {
    if (isNamed(type)) return names.get(type.fullName)!
    const typed = logical(type)
    if (typed !== undefined) return typed
    switch (type.kind) {
      case "int":
      case "float":
      case "double":
        return "number"
      case "long":
        return "number | bigint"
      case "bytes":
        return buffer
      case "array":
        return ["union", "long"].includes(type.element.kind) ? `(${use(type.element)})[]` : `${use(type.element)}[]`
      case "map":
        return `{ [key: string]: ${use(type.element)} }`
      case "union": {
        const branches = type.branches.map((branch) => {
          const key = layoutOf(type).keyOf(branch)
          return key === undefined ? use(branch) : `{ ${keyText(key)}: ${use(branch)} }`
        })
        return branches.join(" | ") || "never"
      }
      default:
        return type.kind
    }
  }

  function definition(type: NamedType): string {
    if (type.kind === "fixed") return logical(type) ?? buffer
    if (type.kind === "enum") return [...type.symbols].map((symbol) => JSON.stringify(symbol)).join(" | ") || "never"
    if (type.fields.length === 0) return "{ [key: string]: never }"
    const fields = type.fields.map(
      (field) => `${comment(field.doc, "  ")}  ${keyText(field.name)}: ${use(field.type)}\n`,
    )
    return `{\n${fields.join("")}}`
  }

  const declared = types.map((type) => `${comment(type.doc, "")}export type ${use(type)} = ${definition(type)}\n`)
  return (isNamed(root) ? declared : [`export type ${name} = ${use(root)}\n`, ...declared]).join("\n")
}
