/** Converts between the bytes of keys and values and the values of columns. */
import { isUtf8 } from "node:buffer"
import { type Binary, binaryOf, bytesOf, int32, int64, textOf as utf8Of } from "../binary.js"
import { double, int } from "../codecs.js"
import { canonical } from "./comparisons.js"
import { columnIn, textOf, typed } from "./conversions.js"
import { FlatJsonReader } from "./flat-json.js"
import { jsonScalar, jsonText, readJson } from "./json.js"
import { unitsOf } from "./times.js"
import { type Column, digitsOf, isContainer, structOf, type Type, types } from "./types.js"
import { type Fields, isFields, isTime, type Value } from "./values.js"

export type Format = "KAFKA" | "JSON" | "DELIMITED" | "NONE"
export type SchemaFormat = "AVRO" | "PROTOBUF" | "JSON_SR"

/** The columns of a key or a value, and their format. */
export interface Layout {
  readonly format: Format
  readonly columns: readonly Column[]
  /** The format of the registry that the topic has. `format` is then JSON, which is the form of keys in a query. */
  readonly schema?: SchemaFormat | undefined
  /** The single column of a value is not inside an object. */
  readonly isUnwrapped?: true | undefined
  /** The full name of the record or the message in a schema that is registered for it. */
  readonly schemaName?: string | undefined
  /** Default: a comma. */
  readonly delimiter?: string | undefined
  /**
   * Only for what a query before version 3 reads, whose state depends on it: an empty text of DELIMITED is NULL, and
   * an integer column cuts a fraction. In keys, digits are Java's number, and invalid UTF-8 becomes U+FFFD.
   */
  readonly isUnchecked?: true | undefined
}

const kafkaKinds = ["ANY", "NULL", "INT", "BIGINT", "DOUBLE", "STRING", "TIMESTAMP", "BYTES"]

/** The format KAFKA writes these types as Java's numbers. */
export const isBinaryNumber = ({ kind }: Type): boolean =>
  kind === "INT" || kind === "BIGINT" || kind === "DOUBLE" || kind === "TIMESTAMP"

export const fitsKafka = (columns: readonly Column[]): boolean =>
  columns.length <= 1 &&
  columns.every(({ type }) => kafkaKinds.includes(type.kind) && digitsOf(type) === 3 && !("isUnsigned" in type))

export const fitsDelimited = (columns: readonly Column[]): boolean => !columns.some(({ type }) => isContainer(type))

/** Whether equal values have equal bytes. Names matter only in JSON objects. */
export function hasSameBytes(one: Layout, other: Layout): boolean {
  const shape = ({ format, columns, delimiter }: Layout): string =>
    JSON.stringify([
      format,
      delimiter,
      format === "JSON" && columns.length > 1 ? columns : columns.map(({ type }) => type),
    ])
  return shape(one).replaceAll('"ANY"', '"STRING"') === shape(other).replaceAll('"ANY"', '"STRING"')
}

/** One line of CSV. As in PostgreSQL, an empty field is null unless it has quotes. */
function delimitedFields(text: string, delimiter: string): (string | null)[] {
  const fields: (string | null)[] = []
  for (let at = 0; at <= text.length; at++) {
    let end = at
    if (text[at] === '"') {
      end = text.indexOf('"', at + 1)
      while (end >= 0 && text[end + 1] === '"') end = text.indexOf('"', end + 2)
      if (end < 0) throw new Error("a quote is not closed")
    }
    const found = text.indexOf(delimiter, end)
    const next = found < 0 ? text.length : found
    fields.push(end > at ? text.slice(at + 1, end).replaceAll('""', '"') : text.slice(at, next) || null)
    at = next
  }
  return fields
}

const delimitedField = (text: string, delimiter: string): string =>
  /^$|^[\s!#]|["\r\n]|\s$/.test(text) || text.includes(delimiter) ? `"${text.replaceAll('"', '""')}"` : text

const notText = "it is not UTF-8"
const notTextKey = `${notText}. Declare a key of another type, such as BYTES or BIGINT, or set KEY_FORMAT`

/** Different invalid bytes would become the same character, and so one key. */
function checkedText(bytes: Buffer, part: "key" | "value"): string {
  const text = bytes.toString()
  if (text.includes("\ufffd") && !isUtf8(bytes)) throw new Error(part === "key" ? notTextKey : notText)
  return text
}

function checkLength({ length }: Buffer, wanted: number, part: "key" | "value"): void {
  if (length === wanted) return
  const remedy = `For a number that is written as text, use ${part.toUpperCase()}_FORMAT = 'JSON'`
  throw new Error(`it has ${length} bytes instead of ${wanted}. ${remedy}`)
}

/** A single column of a key is not inside a JSON object. Null: the JSON is null. Throws for other bytes. */
export function decode(layout: Layout, bytes: Buffer, part: "key" | "value"): Value[] | null {
  const { format, columns, isUnwrapped, isUnchecked, delimiter = "," } = layout
  if (format === "NONE" || columns.length === 0) return columns.map(() => null)
  const [first] = columns as [Column]
  const text = (): string => (isUnchecked && part === "key" ? bytes.toString() : checkedText(bytes, part))
  if (format === "KAFKA") {
    const { kind } = first.type
    if (kind === "BYTES") return [Buffer.from(bytes)]
    if (!isBinaryNumber(first.type)) return [typed(text(), first, "read")]
    checkLength(bytes, kind === "INT" ? 4 : 8, part)
    if (kind === "INT" || kind === "DOUBLE") return [(kind === "INT" ? int : double).decode(bytes) as number]
    return [typed(bytes.readBigInt64BE(), first, "read")]
  }
  if (format === "DELIMITED") {
    const fields = delimitedFields(text(), delimiter).map((field) => (isUnchecked ? field || null : field))
    if (fields.length !== columns.length) throw new Error(`it has ${fields.length} fields instead of ${columns.length}`)
    return columns.map((column, index) => typed(fields[index]!, column, "read", types.any, isUnchecked))
  }
  const isSingle = isUnwrapped || (part === "key" && columns.length === 1)
  const direct = isSingle ? undefined : directValues(bytes, layout)
  if (direct !== undefined) return direct
  const json = readJson(bytes)
  if (json === null) return null
  return isSingle ? [typed(json, first, "read", types.any, isUnchecked)] : columnValues(json, layout, types.any)
}

/** The fields of the first record that was read with some columns. Most later records have the same ones. */
interface Shape {
  readonly keys: readonly string[]
  readonly from: Type
  /** For each column, the index of its field in `keys`, or -1. */
  readonly places: readonly number[]
  reader?: FlatJsonReader
}

const shapes = new WeakMap<readonly Column[], Shape>()

function directValues(bytes: Buffer, { columns, isUnchecked }: Layout): Value[] | undefined {
  const shape = shapes.get(columns)
  if (shape?.from !== types.any) return undefined
  const { keys, places } = shape
  shape.reader ??= new FlatJsonReader(keys, places)
  const fields = shape.reader.read(bytes)
  if (fields === undefined) return undefined
  const values = new Array<Value>(columns.length)
  for (let index = 0; index < columns.length; index++) {
    const value = places[index]! < 0 ? null : fields[places[index]!]!
    if (value === null && columns[index]!.alias !== undefined) return undefined
    values[index] = typed(value, columns[index]!, "read", types.any, isUnchecked)
  }
  return values
}

/** Undefined: the record has other fields than the first one. */
function shapeOf(record: Fields, columns: readonly Column[], from: Type): Shape | undefined {
  const [keys, first] = [Object.keys(record), shapes.get(columns)]
  if (first !== undefined) {
    const isSame = keys.length === first.keys.length && keys.every((key, index) => key === first.keys[index])
    return isSame && first.from === from ? first : undefined
  }
  const indexes = Object.fromEntries(keys.map((key, index) => [key, index]))
  const shape = { keys, from, places: columns.map((column) => (columnIn(indexes, column, from) ?? -1) as number) }
  shapes.set(columns, shape)
  return shape
}

export function columnValues(record: Value, { columns, isUnchecked }: Layout, from: Type): Value[] {
  if (!isFields(record)) throw new Error("it is not a JSON object")
  const shape = shapeOf(record, columns, from)
  return columns.map((column, index) => {
    const name = shape?.keys[shape.places[index]!]
    const value = (name === undefined ? null : record[name]) ?? columnIn(record, column, from)
    return typed(value, column, "read", from, isUnchecked)
  })
}

export const recordOf = (columns: readonly Column[], values: readonly Value[]): Fields =>
  Object.fromEntries(columns.map(({ name }, index) => [name, values[index] ?? null]))

/** Whether the key is a text only because nothing is declared. Its bytes can be anything. */
export const isPresumedText = ({ format, columns: [first] }: Layout): boolean =>
  format === "KAFKA" && first?.type.kind === "ANY"

/** Takes a value of `decodeKey` for such a key. Throws if it is no text. */
export function presumedText(value: Value): Value {
  if (typeof value === "string" || value === null) return value
  throw new Error(`its key cannot be read: ${notTextKey}`)
}

/** The key of the group whose only column is NULL. It is no text and no number, and no topic of a result has it. */
export const nullGroupKey: Binary = "\xffNULL in GROUP BY"

/** A presumed text that is not UTF-8 stays a Buffer, because it must not fail a query that does not use it. */
export function decodeKey(layout: Layout, key: Binary | null): Value[] {
  const first = layout.columns[0]
  if (key === nullGroupKey) return [null]
  // The usual key needs no Buffer.
  if (key !== null && layout.format === "KAFKA" && (first?.type.kind === "STRING" || first?.type.kind === "ANY")) {
    const text = utf8Of(key)
    if (!text.includes("\ufffd") || layout.isUnchecked) return [typed(text, first, "read")]
    if (isPresumedText(layout) && !isUtf8(bytesOf(key))) return [bytesOf(key)]
  }
  return (key === null ? null : decode(layout, bytesOf(key), "key")) ?? layout.columns.map(() => null)
}

/** The values must have the types of the columns. */
export function encode(
  { format, columns, isUnwrapped, delimiter = "," }: Layout,
  values: readonly Value[],
  part: "key" | "value",
): Binary | null {
  const [first = null] = values
  const isSingle = isUnwrapped || format === "KAFKA" || (part === "key" && columns.length <= 1)
  if (format === "NONE" || (isSingle && first === null)) return null
  if (format === "JSON")
    return binaryOf(
      isSingle ? jsonText(first, columns[0]!.type) : jsonText(recordOf(columns, values), structOf(columns)),
    )
  if (format === "DELIMITED") {
    const text = (value: NonNullable<Value>, { type }: Column): string =>
      delimitedField(
        textOf(isTime(value) ? jsonScalar(value, type) : value, type.kind === "DOUBLE" ? type : undefined),
        delimiter,
      )
    return binaryOf(values.map((value, index) => (value === null ? "" : text(value, columns[index]!))).join(delimiter))
  }
  const { kind } = columns[0]!.type
  if (kind === "INT") return int32(first as number)
  if (kind === "BYTES") return binaryOf(first as Buffer)
  if (kind === "BIGINT" || kind === "TIMESTAMP") {
    const whole = isTime(first) ? unitsOf(first) : (first as number | bigint)
    return typeof whole === "number"
      ? int64(whole)
      : int32(Number(whole >> 32n)) + int32(Number(BigInt.asIntN(32, whole)))
  }
  return binaryOf(kind === "DOUBLE" ? (double.encode(first as number) as Uint8Array) : textOf(first!))
}

/** Equal values have the same key. Throws if a column cannot hold its value. */
export function keyOfValues(layout: Layout, values: readonly Value[]): Binary | null {
  const exact = layout.columns.map((column, index) => typed(canonical(values[index] ?? null), column, "exact"))
  return encode(layout, exact, "key")
}
