/** Converts between the values of Avro's base types and typed values, and describes the typed ones. */
import { anyType, recordType, type ValueType } from "../typed/types.js"
import { baseOf, logicalTypeOf } from "./logical-types.js"
import { tooDeep, unknownField, within } from "./mismatch.js"
import { type AvroType, branchName, type RecordType, typeDepthMax, type UnionType } from "./model.js"
import { type Entries, fieldOf, isPlainObject, setEntry } from "./objects.js"
import { categoryOf, layoutOf } from "./unions.js"

/** Throws a Mismatch. */
type Convert = (type: AvroType, value: unknown, depth: number) => unknown

function inner(convert: Convert, key: string | number, type: AvroType, value: unknown, depth: number): unknown {
  if (depth > typeDepthMax) throw tooDeep()
  try {
    return value === undefined ? undefined : convert(type, value, depth + 1)
  } catch (error) {
    throw within(error, key)
  }
}

/** A value of the wrong kind is left for the writer to report. */
function withParts(convert: Convert, type: AvroType, value: unknown, depth: number): unknown {
  if (type.kind === "array" && Array.isArray(value))
    return value.map((each, index) => inner(convert, index, type.element, each, depth))
  if ((type.kind !== "map" && type.kind !== "record") || !isPlainObject(value)) return value
  const parts: Entries = {}
  if (type.kind === "record")
    for (const { name, type: part } of type.fields)
      setEntry(parts, name, inner(convert, name, part, fieldOf(value, name), depth))
  else for (const key of Object.keys(value)) setEntry(parts, key, inner(convert, key, type.element, value[key], depth))
  return parts
}

function inNamedBranch(convert: Convert, union: UnionType, index: number, value: unknown, depth: number): unknown {
  const branch = union.branches[index]!
  const key = branchName(branch)
  return setEntry({}, key, inner(convert, key, branch, (value as Entries)[key], depth))
}

/** For a value that the reader has returned. */
export function toTyped(type: AvroType, value: unknown, depth: number): unknown {
  if (value === null) return null
  if (type.kind !== "union") return logicalTypeOf(type)?.toTyped(value) ?? withParts(toTyped, type, value, depth)
  const layout = layoutOf(type)
  const index = layout.indexOf(value)
  return layout.isWrapped
    ? inNamedBranch(toTyped, type, index, value, depth)
    : toTyped(type.branches[index]!, value, depth)
}

export function toBase(type: AvroType, value: unknown, depth: number): unknown {
  if (type.kind === "union") return value === null ? null : unionToBase(type, value, depth)
  const logical = logicalTypeOf(type)
  if (logical !== undefined) return baseOf(logical, value)
  if (type.kind === "record" && isPlainObject(value))
    for (const key of Object.keys(value))
      if (!type.fieldsByName.has(key) && value[key] !== undefined) throw unknownField(type, key)
  return withParts(toBase, type, value, depth)
}

/** A string or a number belongs to a logical type only if the union has no ordinary branch for it. */
function unionToBase(union: UnionType, value: unknown, depth: number): unknown {
  const layout = layoutOf(union)
  const named = layout.isWrapped ? layout.indexOf(value) : layout.namedIndexOf(value)
  if (named !== undefined) return inNamedBranch(toBase, union, named, value, depth)
  const alike = union.branches[layout.indexByCategory.get(categoryOf(value)) ?? -1]
  const isOrdinary = alike !== undefined && logicalTypeOf(alike) === undefined
  if (isOrdinary && alike.kind !== "record" && alike.kind !== "enum" && (alike.kind !== "map" || isPlainObject(value)))
    return toBase(alike, value, depth)
  const logicals = union.branches.filter((branch) => logicalTypeOf(branch) !== undefined)
  for (const branch of alike === undefined ? logicals : [alike, ...logicals]) {
    const base = logicalTypeOf(branch)?.toBase(value)
    if (base !== undefined) return base
  }
  const meant = alike ?? logicals[0]
  return meant === undefined ? value : toBase(meant, value, depth)
}

export function valueTypeOf(type: AvroType, records = new Map<RecordType, ValueType>()): ValueType {
  const logical = logicalTypeOf(type)
  if (logical !== undefined) return logical.type
  switch (type.kind) {
    case "union": {
      const branches = type.branches.filter(({ kind }) => kind !== "null")
      if (branches.length === 0) return anyType
      const firstBranch = valueTypeOf(branches[0]!, records)
      return branches.length === 1 ? firstBranch : { kind: "any", firstBranch }
    }
    case "record":
      if (!records.has(type))
        records.set(
          type,
          recordType(() => type.fields.map((field) => ({ name: field.name, type: valueTypeOf(field.type, records) }))),
        )
      return records.get(type)!
    case "array":
    case "map":
      return { kind: type.kind, element: valueTypeOf(type.element, records) }
    case "null":
      return anyType
    case "enum":
      return { kind: "string", example: type.symbols.values().next().value }
    case "fixed":
      return { kind: "bytes", size: type.size }
    default:
      return { kind: type.kind }
  }
}
