/** Defines the types of a parsed Avro schema. Named types form a graph, which can have cycles and very long chains. */
import type { JsonObject, JsonValue } from "../json-value.js"

/** Levels of types that recursive code follows. A chain of named types can be deeper than the text that defines it. */
export const typeDepthMax = 1000

export const primitiveKinds = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"] as const
export type PrimitiveKind = (typeof primitiveKinds)[number]

interface Annotated {
  /** The keys that Avro does not reserve, `logicalType` among them. */
  readonly properties: JsonObject
}

export interface Name {
  readonly name: string
  /** Empty: there is none. */
  readonly namespace: string
  readonly fullName: string
}

interface Named extends Name, Annotated {
  readonly doc: string | undefined
  readonly aliases: readonly Name[]
}

export interface Field extends Annotated {
  readonly name: string
  readonly type: AvroType
  readonly doc: string | undefined
  /** It need not fit the type. */
  readonly default: JsonValue | undefined
  readonly order: string
  readonly aliases: readonly string[]
}

export interface RecordType extends Named {
  readonly kind: "record"
  readonly isError: boolean
  readonly fields: readonly Field[]
  readonly fieldsByName: ReadonlyMap<string, Field>
}

export interface EnumType extends Named {
  readonly kind: "enum"
  readonly symbols: ReadonlySet<string>
  readonly default: string | undefined
}

export interface FixedType extends Named {
  readonly kind: "fixed"
  readonly size: number
}

export interface PrimitiveType extends Annotated {
  readonly kind: PrimitiveKind
}

export interface CollectionType extends Annotated {
  readonly kind: "array" | "map"
  readonly element: AvroType
}

export interface UnionType {
  readonly kind: "union"
  readonly branches: readonly AvroType[]
}

export type NamedType = RecordType | EnumType | FixedType
export type AvroType = PrimitiveType | CollectionType | UnionType | NamedType

export const isNamed = (type: AvroType): type is NamedType => "fullName" in type

/** What identifies a type within a union. */
export const branchName = (type: AvroType): string => (isNamed(type) ? type.fullName : type.kind)

/** The named types that `root` contains or is, each name once, outer ones first. */
export function namedTypesOf(root: AvroType): Map<string, NamedType> {
  const found = new Map<string, NamedType>()
  const queue = [root]
  for (const type of queue) {
    if (isNamed(type)) {
      if (found.has(type.fullName)) continue
      found.set(type.fullName, type)
    }
    if (type.kind === "record") for (const field of type.fields) queue.push(field.type)
    else if (type.kind === "union") for (const branch of type.branches) queue.push(branch)
    else if ("element" in type) queue.push(type.element)
  }
  return found
}

const excerptLengthMax = 80

/** A text from the user, in quotes and short enough for a message. */
export const excerpt = (text: string): string =>
  JSON.stringify(text.length > excerptLengthMax ? `${text.slice(0, excerptLengthMax)}...` : text)
