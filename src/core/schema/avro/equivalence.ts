/** Decides whether two Avro types are the same, wherever their named types are defined. */
import { JsonNumber, type JsonValue } from "../json-value.js"
import { type AvroType, type Field, isNamed, type NamedType, namedTypesOf } from "./model.js"
import { javaNumberText } from "./numbers.js"

/** Docs, aliases, defaults and properties count. The order of aliases and of keys does not. */
export function areEquivalent(one: AvroType, other: AvroType): boolean {
  if (!isSameUse(one, other)) return false
  const others = namedTypesOf(other)
  return [...namedTypesOf(one).values()].every((type) => {
    const match = others.get(type.fullName)
    return match !== undefined && isSameDefinition(type, match) && isSameDescription(type, match)
  })
}

/** What must agree if a name is defined twice. Inner named types are compared by name only. */
export function isSameDefinition(one: NamedType, other: NamedType): boolean {
  if (!isSameJson(one.properties, other.properties)) return false
  if (one.kind === "fixed") return other.kind === "fixed" && one.size === other.size
  if (one.kind === "enum") return other.kind === "enum" && pairwise([...one.symbols], [...other.symbols], Object.is)
  return other.kind === "record" && pairwise(one.fields, other.fields, isSameField)
}

function isSameDescription(one: NamedType, other: NamedType): boolean {
  const aliases = (type: NamedType): string[] => type.aliases.map((alias) => alias.fullName)
  if (one.doc !== other.doc || !isSameSet(aliases(one), aliases(other))) return false
  if (one.kind === "enum" && other.kind === "enum") return one.default === other.default
  if (one.kind !== "record" || other.kind !== "record") return true
  return pairwise(one.fields, other.fields, (a, b) => a.doc === b.doc && isSameSet(a.aliases, b.aliases))
}

const isSameField = (one: Field, other: Field): boolean =>
  one.name === other.name &&
  one.order === other.order &&
  isSameUse(one.type, other.type) &&
  isSameJson(one.default, other.default) &&
  isSameJson(one.properties, other.properties)

function isSameUse(one: AvroType, other: AvroType): boolean {
  if (isNamed(one)) return isNamed(other) && one.fullName === other.fullName
  if (one.kind === "union") return other.kind === "union" && pairwise(one.branches, other.branches, isSameUse)
  if (other.kind !== one.kind || !isSameJson(one.properties, other.properties)) return false
  return !("element" in one && "element" in other) || isSameUse(one.element, other.element)
}

function isSameJson(one: JsonValue | undefined, other: JsonValue | undefined): boolean {
  if (one instanceof JsonNumber) return other instanceof JsonNumber && javaNumberText(one) === javaNumberText(other)
  if (Array.isArray(one)) return Array.isArray(other) && pairwise(one, other, isSameJson)
  if (!(one instanceof Map && other instanceof Map)) return one === other
  return one.size === other.size && [...one].every(([key, value]) => isSameJson(value, other.get(key)))
}

const isSameSet = (one: readonly string[], other: readonly string[]): boolean =>
  pairwise(one.toSorted(), other.toSorted(), Object.is)

const pairwise = <T>(one: readonly T[], other: readonly T[], isSame: (one: T, other: T) => boolean): boolean =>
  one.length === other.length && one.every((each, index) => isSame(each, other[index]!))
