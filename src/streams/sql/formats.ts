/** Converts between the bytes of keys and values and the values of columns. */
import { type Binary, binaryOf, bytesOf, int32, int64 } from "../binary.js"
import { double, int, long } from "../codecs.js"
import { type Column, converted, declaredField, isFields, textOf, type Value } from "./values.js"

export type Format = "KAFKA" | "JSON" | "DELIMITED" | "NONE"

/** The columns of a key or a value, and their format. */
export interface Layout {
  readonly format: Format
  readonly columns: readonly Column[]
}

export const fitsKafka = (columns: readonly Column[]): boolean =>
  columns.length <= 1 && columns.every(({ type }) => !["BOOLEAN", "ARRAY", "MAP", "STRUCT"].includes(type.kind))

export const fitsDelimited = (columns: readonly Column[]): boolean =>
  columns.every(({ type }) => !["ARRAY", "MAP", "STRUCT"].includes(type.kind))

/** Whether equal values have equal bytes. Names matter only in JSON objects. */
export function hasSameBytes(one: Layout, other: Layout): boolean {
  const shape = ({ format, columns }: Layout): string =>
    JSON.stringify([format, format === "JSON" && columns.length > 1 ? columns : columns.map(({ type }) => type)])
  return shape(one).replaceAll('"ANY"', '"STRING"') === shape(other).replaceAll('"ANY"', '"STRING"')
}

function typed(value: Value, { name, type }: Column): Value {
  const result = converted(value, type)
  if (result === undefined) throw new Error(`the column ${name} is not of the type ${type.kind}`)
  return result
}

/** Comparing, storing and printing a value are recursive. */
const depthMax = 100

const isTooDeep = (value: Value, depth: number): boolean =>
  typeof value === "object" &&
  value !== null &&
  (depth > depthMax || Object.values(value).some((each) => isTooDeep(each, depth + 1)))

export function parseJson(text: string): Value {
  const json = anyJson(text)
  if (text.length > 2 * depthMax && isTooDeep(json, 1)) throw new Error(`it has more than ${depthMax} levels`)
  return json
}

function anyJson(text: string): Value {
  try {
    return JSON.parse(text) as Value
  } catch {
    throw new Error(
      text.startsWith("\0")
        ? "it is not JSON. For the format of the schema registry use --schema, and for Java's numbers VALUE_FORMAT = 'KAFKA'"
        : "it is not JSON",
    )
  }
}

/** One line of CSV. An empty field is null. */
function delimitedFields(text: string): (string | null)[] {
  const fields: (string | null)[] = []
  for (let at = 0; at <= text.length; at++) {
    let end = at
    if (text[at] === '"') {
      end = text.indexOf('"', at + 1)
      while (end >= 0 && text[end + 1] === '"') end = text.indexOf('"', end + 2)
      if (end < 0) throw new Error("a quote is not closed")
    }
    const comma = text.indexOf(",", end)
    const next = comma < 0 ? text.length : comma
    fields.push((end > at ? text.slice(at + 1, end).replaceAll('""', '"') : text.slice(at, next)) || null)
    at = next
  }
  return fields
}

const delimitedField = (text: string): string =>
  /^$|^[\s!#]|[",\r\n]|\s$/.test(text) ? `"${text.replaceAll('"', '""')}"` : text

/** A single column of a key is not inside a JSON object. Null: the JSON is null. Throws for other bytes. */
export function decode({ format, columns }: Layout, bytes: Buffer, part: "key" | "value"): Value[] | null {
  if (format === "NONE" || columns.length === 0) return columns.map(() => null)
  const [first] = columns as [Column]
  if (format === "KAFKA") {
    const { kind } = first.type
    const codec = kind === "INT" ? int : kind === "DOUBLE" ? double : ["BIGINT", "TIMESTAMP"].includes(kind) && long
    return [codec ? (codec.decode(bytes) as number) : bytes.toString()]
  }
  if (format === "DELIMITED") {
    const fields = delimitedFields(bytes.toString())
    if (fields.length !== columns.length) throw new Error(`it has ${fields.length} fields instead of ${columns.length}`)
    return columns.map((column, index) => typed(fields[index]!, column))
  }
  const json = parseJson(bytes.toString())
  if (json === null) return null
  if (part === "key" && columns.length === 1) return [typed(json, first)]
  if (!isFields(json)) throw new Error("it is not a JSON object")
  return columns.map((column) => typed(declaredField(json, column.name), column))
}

export const decodeKey = (layout: Layout, key: Binary | null): Value[] =>
  (key === null ? null : decode(layout, bytesOf(key), "key")) ?? layout.columns.map(() => null)

/** The values must have the types of the columns. */
export function encode({ format, columns }: Layout, values: readonly Value[], part: "key" | "value"): Binary | null {
  const [first = null] = values
  const isSingle = format === "KAFKA" || (part === "key" && columns.length <= 1)
  if (format === "NONE" || (isSingle && first === null)) return null
  if (format === "JSON") {
    const json = isSingle ? first : Object.fromEntries(columns.map(({ name }, index) => [name, values[index]]))
    return binaryOf(JSON.stringify(json))
  }
  if (format === "DELIMITED") {
    const text = (value: NonNullable<Value>, { type }: Column): string =>
      delimitedField(textOf(value, type.kind === "DOUBLE" ? type : undefined))
    return binaryOf(values.map((value, index) => (value === null ? "" : text(value, columns[index]!))).join(","))
  }
  const { kind } = columns[0]!.type
  if (kind === "INT") return int32(first as number)
  if (kind === "BIGINT" || kind === "TIMESTAMP") return int64(first as number)
  return binaryOf(kind === "DOUBLE" ? (double.encode(first as number) as Uint8Array) : textOf(first!))
}
