/** Finds the parts of a reader's and a writer's Avro schema that belong together. */
import { type AvroType, type Field, isNamed, type NamedType, type RecordType, type UnionType } from "./model.js"

const promotions: Partial<Record<AvroType["kind"], readonly AvroType["kind"][]>> = {
  int: ["long", "float", "double"],
  long: ["float", "double"],
  float: ["double"],
  string: ["bytes"],
  bytes: ["string"],
}

export const isPromotion = (reader: AvroType, writer: AvroType): boolean =>
  promotions[writer.kind]?.includes(reader.kind) === true

/** As in Java, a type in a namespace cannot have an alias outside of all namespaces. */
const aliasesOf = ({ aliases, namespace }: NamedType): string[] =>
  aliases.filter((alias) => alias.namespace !== "" || namespace === "").map((alias) => alias.fullName)

export const namesMatch = (reader: NamedType, writer: NamedType): boolean =>
  reader.name === writer.name || aliasesOf(reader).includes(writer.fullName)

/** The writer's fields that have the name or an alias of the reader's field. */
export function writerFieldsOf(field: Field, writer: RecordType): Field[] {
  const direct = writer.fieldsByName.get(field.name)
  const found = direct === undefined ? [] : [direct]
  for (const alias of field.aliases) if (writer.fieldsByName.has(alias)) found.push(writer.fieldsByName.get(alias)!)
  return found
}

const indexes = new WeakMap<UnionType, Map<string, AvroType[]>>()

function indexOf(union: UnionType): Map<string, AvroType[]> {
  let index = indexes.get(union)
  if (index !== undefined) return index
  indexes.set(union, (index = new Map()))
  for (const branch of union.branches) {
    const keys = isNamed(branch) ? [`name ${branch.name}`, ...aliasesOf(branch).map((each) => `alias ${each}`)] : [""]
    for (const key of keys) index.get(key)?.push(branch) ?? index.set(key, [branch])
  }
  return index
}

/** The branches of the reader whose kind and name fit the writer, which is not a union. The best one is first. */
export function candidateBranches(reader: UnionType, writer: AvroType): AvroType[] {
  const { branches } = reader
  // Most unions are an optional value, and need no index.
  if (branches.length === 2 && !isNamed(writer)) {
    const same = branches.find(({ kind }) => kind === writer.kind)
    if (same !== undefined) return [same]
  }
  const index = indexOf(reader)
  if (!isNamed(writer)) {
    const unnamed = index.get("") ?? []
    return [...unnamed.filter(({ kind }) => kind === writer.kind), ...unnamed.filter((it) => isPromotion(it, writer))]
  }
  const named = [...(index.get(`alias ${writer.fullName}`) ?? []), ...(index.get(`name ${writer.name}`) ?? [])]
  const isExact = (branch: AvroType): boolean => isNamed(branch) && branch.fullName === writer.fullName
  return [...named.filter(isExact), ...named.filter((it) => !isExact(it))].filter(({ kind }) => kind === writer.kind)
}
