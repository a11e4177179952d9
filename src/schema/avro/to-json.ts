/** Writes the value of an Avro type as plain JSON. Bytes are a string with one character for each byte. */
import { tooDeep, unexpected, within } from "./mismatch.js"
import { type AvroType, branchName, typeDepthMax, type UnionType } from "./model.js"
import { type Entries, fieldOf, isObject, isPlainObject } from "./objects.js"
import { categories, layoutOf } from "./unions.js"
import { isLong } from "./wire.js"

export function jsonOfValue(type: AvroType, value: unknown, depth: number): string {
  if (depth > typeDepthMax) throw tooDeep()
  switch (type.kind) {
    case "union":
      return union(type, value, depth)
    case "record":
      if (!isObject(value)) break
      return `{${type.fields.map((field) => member(field.name, field.type, fieldOf(value, field.name), depth)).join()}}`
    case "map":
      if (!isPlainObject(value)) break
      return `{${Object.keys(value).map((key) => member(key, type.element, value[key], depth))}}`
    case "array":
      if (!Array.isArray(value)) break
      return `[${Array.from(value, (each, index) => inner(index, type.element, each, depth)).join()}]`
    case "bytes":
    case "fixed":
      if (!(value instanceof Uint8Array)) break
      return JSON.stringify(Buffer.from(value.buffer, value.byteOffset, value.length).toString("latin1"))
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

function inner(key: string | number, type: AvroType, value: unknown, depth: number): string {
  try {
    return jsonOfValue(type, value, depth + 1)
  } catch (error) {
    throw within(error, key)
  }
}

const member = (key: string, type: AvroType, value: unknown, depth: number): string =>
  `${JSON.stringify(key)}:${inner(key, type, value, depth)}`

function union(type: UnionType, value: unknown, depth: number): string {
  const layout = layoutOf(type)
  const branch = type.branches[layout.indexOf(value)]!
  const key = layout.keyOf(branch)
  if (key !== undefined) return `{${member(key, branch, (value as Entries)[key], depth)}}`
  const json = jsonOfValue(branch, value, depth)
  return isMisread(type, branch, value, json) ? `{${JSON.stringify(branchName(branch))}:${json}}` : json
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
