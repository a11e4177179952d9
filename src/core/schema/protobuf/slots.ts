/** Describes the fields of a message as values have them, with resolved types, maps and extensions. */
import {
  allFields,
  type Field,
  failAt,
  fieldNumberMax,
  isScalar,
  optionText,
  type ProtoFile,
  type Scalar,
} from "./proto-file.js"
import {
  type Extension,
  isMessage,
  type LinkedSchema,
  type MessageType,
  type NamedType,
  requireType,
  type Scope,
  typesOf,
} from "./scopes.js"
import { isIdentifier, isKeyType } from "./validate.js"

export type SlotType = Scalar | NamedType

export interface Slot {
  /** The key in a value. An extension has its full name in brackets. */
  readonly name: string
  readonly jsonName: string
  readonly number: number
  /** Of the items of a list and of the values of a map. */
  readonly type: SlotType
  /** `implicit`: an absent field has the zero of its type. */
  readonly shape: "implicit" | "optional" | "required" | "list" | "map"
  readonly keyType: Scalar | undefined
  readonly oneof: string | undefined
  readonly isPacked: boolean
  readonly isGroup: boolean
}

export const wireTypes = { varint: 0, fixed64: 1, length: 2, groupStart: 3, groupEnd: 4, fixed32: 5 } as const
export const tagOf = (number: number, wireType: number): number => number * 8 + wireType

export const isMessageType = (type: SlotType): type is MessageType => typeof type !== "string" && isMessage(type)
export const is64Bits = (type: SlotType): boolean => typeof type === "string" && type.endsWith("64")

export function wireTypeOf(type: SlotType): number {
  if (typeof type !== "string") return isMessage(type) ? wireTypes.length : wireTypes.varint
  if (type === "string" || type === "bytes") return wireTypes.length
  if (type === "double" || type.endsWith("fixed64")) return wireTypes.fixed64
  return type === "float" || type.endsWith("fixed32") ? wireTypes.fixed32 : wireTypes.varint
}

export const camelCase = (name: string): string => name.replace(/_+(.?)/g, (_, next: string) => next.toUpperCase())

/** The field of a group has the name of the group in lower case. */
export const fieldName = ({ name, group }: Field): string => (group ? name.toLowerCase() : name)

function slotOf(field: Field, file: ProtoFile, outer: Scope, oneof: string | undefined): Slot {
  const { at, label, number } = field
  const { keyType, type: typeName, scope } = typesOf(field, outer)
  const name = fieldName(field)
  if (!isIdentifier(name) || name === "__proto__") failAt(file.origin, at, `${name} is not allowed as a name`)
  if (number < 1 || number > fieldNumberMax) failAt(file.origin, at, `${number} cannot be the number of a field`)
  if (keyType !== undefined && !isKeyType(keyType)) failAt(file.origin, at, `${keyType} cannot be the key of a map`)
  const type = isScalar(typeName) ? typeName : requireType(file, scope, typeName, at)
  const single = label ?? (oneof !== undefined || isMessageType(type) ? "optional" : "implicit")
  const packed = optionText(field.options, "packed") ?? String(file.syntax === "proto3")
  return {
    name,
    jsonName: field.jsonName ?? camelCase(name),
    number,
    type,
    shape: keyType !== undefined ? "map" : single === "repeated" ? "list" : single,
    keyType: keyType as Scalar | undefined,
    oneof,
    isPacked: packed === "true" && wireTypeOf(type) !== wireTypes.length,
    isGroup: field.group !== undefined,
  }
}

function extensionSlot({ field, file, scope }: Extension): Slot {
  const slot = slotOf({ ...field, label: field.label ?? "optional" }, file, scope, undefined)
  return { ...slot, name: `[${scope.fullName}]`, jsonName: `[${scope.fullName}]` }
}

/** Calls `create` once for each key. */
export function cached<K, V>(create: (key: K) => V): (key: K) => V {
  const values = new Map<K, V>()
  return (key) => values.get(key) ?? values.set(key, create(key)).get(key)!
}

/** By number. Errors: InvalidSchemaError. */
export type SlotsOf = (type: MessageType) => readonly Slot[]

export function slotsIn(schema: LinkedSchema): SlotsOf {
  const extensionsOf = cached((_: NamedType | undefined): Extension[] => [])
  for (const each of schema.extensions) extensionsOf(each.scope.findType(each.extendee)).push(each)
  return cached((type) => {
    const { message, file, scope } = type
    const oneofs = new Map(message.oneofs.flatMap(({ name, fields }) => fields.map((field) => [field, name] as const)))
    const slots = allFields(message).map((field) => slotOf(field, file, scope, oneofs.get(field)))
    const areDistinct = (key: "name" | "number"): boolean =>
      new Set(slots.map((slot) => slot[key])).size === slots.length
    if (!areDistinct("name") || !areDistinct("number"))
      failAt(file.origin, message.at, "two fields have one name or number")
    const extensions = extensionsOf(type).map(extensionSlot)
    const byNumber = new Map([...extensions, ...slots].map((slot) => [slot.number, slot]))
    return [...byNumber.values()].sort((a, b) => a.number - b.number)
  })
}

/** `root` and all types that its values can contain. Errors: InvalidSchemaError. */
export function reachableTypes(root: MessageType, slotsOf: SlotsOf): Set<NamedType> {
  const types = new Set<NamedType>([root])
  for (const each of types)
    if (isMessage(each)) for (const { type } of slotsOf(each)) if (typeof type !== "string") types.add(type)
  return types
}
