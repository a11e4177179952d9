/** Writes the TypeScript types of the values that the decoder returns. */
import type { Scalar } from "./proto-file.js"
import { isMessage, type MessageType, type NamedType } from "./scopes.js"
import { camelCase, is64Bits, reachableTypes, type Slot, type SlotsOf, type SlotType } from "./slots.js"
import { isIdentifier } from "./validate.js"

const scalarTypes: Partial<Record<Scalar, string>> = { bool: "boolean", string: "string", bytes: "Buffer" }

/** `name` for the root. The other names begin with it, and get a number if they are taken. */
function namesOf(types: ReadonlySet<NamedType>, name: string): Map<NamedType, string> {
  const counts = new Map<string, number>()
  return new Map(
    [...types].map((type, index) => {
      const own = isMessage(type) ? type.message.name : type.enum.name
      const base = index === 0 ? name : name + camelCase(`_${own.replace(/\W/g, "_")}`)
      const count = counts.set(base, (counts.get(base) ?? 0) + 1).get(base)!
      return [type, count === 1 ? base : `${base}_${count}`]
    }),
  )
}

/** `typedText` replaces the interface of a message. Errors: InvalidSchemaError. */
export function declarationsOf(
  root: MessageType,
  slotsOf: SlotsOf,
  name: string,
  typedText?: (type: MessageType) => string | undefined,
): string {
  const names = namesOf(reachableTypes(root, slotsOf), name)
  const typeText = (type: SlotType): string =>
    typeof type !== "string" ? names.get(type)! : is64Bits(type) ? "number | bigint" : (scalarTypes[type] ?? "number")

  function member({ name, type, shape, oneof }: Slot): string {
    const item = typeText(type)
    const list = is64Bits(type) ? `(${item})[]` : `${item}[]`
    const text = shape === "list" ? list : shape === "map" ? `{ [key: string]: ${item} }` : item
    const note = oneof === undefined ? "" : `  /** At most one member of the oneof \`${oneof}\` is set. */\n`
    return `${note}  ${isIdentifier(name) ? name : JSON.stringify(name)}${shape === "optional" ? "?" : ""}: ${text}\n`
  }

  const declarations = [...names].map(([type, name]) => {
    const typed = isMessage(type) ? typedText?.(type) : undefined
    if (typed !== undefined) return `export type ${name} = ${typed}\n`
    if (isMessage(type)) return `export interface ${name} {\n${slotsOf(type).map(member).join("")}}\n`
    const values = [...type.enum.values.map((value) => JSON.stringify(value.name)), "number"]
    return `/** A number is a value that the schema has no name for. */\nexport type ${name} = ${values.join(" | ")}\n`
  })
  return declarations.join("\n")
}
