/** Writes the value of an Avro type as plain JSON. Bytes are a string with one character for each byte. */
import { parseJsonValue } from "../json-value.js"
import { Decimal } from "../typed/decimal.js"
import { isAmbiguousDecimal, logicalTypeOf } from "./logical-types.js"
import { tooDeep, unexpected, within } from "./mismatch.js"
import { type AvroType, branchName, typeDepthMax, type UnionType } from "./model.js"
import { type Entries, fieldOf, isObject, isPlainObject } from "./objects.js"
import { categories, layoutOf } from "./unions.js"
import { isLong } from "./wire.js"

/** `value` has the base types. */
export function jsonOfValue(type: AvroType, value: unknown, depth: number, logicalTypes: boolean): string {
  if (depth > typeDepthMax) throw tooDeep()
  const typed = logicalTypes ? logicalTypeOf(type)?.toTyped(value) : undefined
  if (typed !== undefined) return typed instanceof Decimal ? String(typed) : JSON.stringify(typed)
  if (type.kind === "union") return union(type, value, depth, logicalTypes)
  const parts = partsOf(type, value)
  return parts === undefined ? scalar(type, value) : joined(parts, type.kind === "array", depth, logicalTypes)
}

interface Part {
  readonly key: string | number
  readonly type: AvroType
  readonly value: unknown
}

/** Undefined: the value is no record, map or array of this type. */
function partsOf(type: AvroType, value: unknown): Part[] | undefined {
  if (type.kind === "record" && isObject(value))
    return type.fields.map((field) => ({ key: field.name, type: field.type, value: fieldOf(value, field.name) }))
  if (type.kind === "map" && isPlainObject(value))
    return Object.keys(value).map((key) => ({ key, type: type.element, value: value[key] }))
  if (type.kind === "array" && Array.isArray(value))
    return Array.from(value, (each, key) => ({ key, type: type.element, value: each }))
  return undefined
}

/** Has no callback and no `for…of`: with their frames, the deepest value overflows the stack. */
function joined(parts: readonly Part[], isArray: boolean, depth: number, logicalTypes: boolean): string {
  let text = ""
  for (let at = 0; at < parts.length; at++) {
    const part = parts[at]!
    if (at > 0) text += ","
    if (!isArray) text += `${JSON.stringify(part.key)}:`
    try {
      text += jsonOfValue(part.type, part.value, depth + 1, logicalTypes)
    } catch (error) {
      throw within(error, part.key)
    }
  }
  return isArray ? `[${text}]` : `{${text}}`
}

function scalar(type: AvroType, value: unknown): string {
  switch (type.kind) {
    case "union":
    case "record":
    case "map":
    case "array":
      break
    case "bytes":
    case "fixed":
      if (!(value instanceof Uint8Array)) break
      return bytesText(type, Buffer.from(value.buffer, value.byteOffset, value.length).toString("latin1"))
    case "int":
    case "long":
      if (isLong(value)) return String(value)
      break
    case "float":
    case "double":
      if (typeof value !== "number") break
      return Object.is(value, -0) ? "-0.0" : Number.isFinite(value) ? String(value) : `"${value}"`
    default:
      if (type.kind === "null" ? value === null : typeof value === categories[type.kind]) return JSON.stringify(value)
  }
  throw unexpected(type, value)
}

/** Bytes that look like a number are written as escapes. That is the same string, and it is accepted as bytes again. */
const bytesText = (type: AvroType, text: string): string =>
  isAmbiguousDecimal(type, text)
    ? `"${text.replace(/./g, (character) => `\\u00${character.charCodeAt(0).toString(16)}`)}"`
    : JSON.stringify(text)

function union(type: UnionType, value: unknown, depth: number, logicalTypes: boolean): string {
  const layout = layoutOf(type)
  const branch = type.branches[layout.indexOf(value)]!
  const key = layout.keyOf(branch)
  if (key !== undefined)
    return joined([{ key, type: branch, value: (value as Entries)[key] }], false, depth, logicalTypes)
  const json = jsonOfValue(branch, value, depth, logicalTypes)
  const isNamed = isMisread(type, branch, value, json) || (logicalTypes && hasLogicalRival(type, branch, json))
  return isNamed ? `{${JSON.stringify(branchName(branch))}:${json}}` : json
}

/** No logical type accepts a longer object. */
const durationLengthMax = 80

/** Whether a logical type lets another branch accept the JSON of this one. */
function hasLogicalRival({ branches }: UnionType, branch: AvroType, json: string): boolean {
  const isLogical = logicalTypeOf(branch) !== undefined
  if (json === "null" || (!json.startsWith('"') && !isLogical && json.length > durationLengthMax)) return false
  const rivals = json.startsWith('"') ? ["string", "bytes"] : json.startsWith("{") ? ["object"] : ["number"]
  return branches.some((other) => {
    if (other === branch) return false
    const logical = logicalTypeOf(other)
    if (logical === undefined) return isLogical && rivals.includes(categories[other.kind])
    return logical.toBase(parseJsonValue(json)) !== undefined
  })
}

/** Whether the plain JSON of a value could be read as another branch. */
function isMisread(type: UnionType, branch: AvroType, value: unknown, json: string): boolean {
  const { indexByCategory, indexByName } = layoutOf(type)
  const category = categories[branch.kind]
  if (category === "object") {
    const keys = Object.keys(value as Entries)
    return keys.length === 1 && indexByName.has(keys[0]!)
  }
  if (category === "array" || !json.startsWith('"')) return false
  const rivals = /^"(NaN|-?Infinity)"$/.test(json) ? ["string", "bytes", "number"] : ["string", "bytes"]
  const index = indexByCategory.get(category)!
  return rivals.some((rival) => (indexByCategory.get(rival) ?? index) < index)
}
