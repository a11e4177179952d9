/** Turns declarations into definitions of streams and tables, which say how the records of a topic become rows. */
import { isValidTopicName } from "../../core/base/ids.js"
import type { BeforeFirstRow } from "../before-first-row.js"
import { advice, type Place, SqlError } from "./errors.js"
import { withOptions } from "./format-options.js"
import { fitsDelimited, fitsKafka, type Format, type Layout, type SchemaFormat } from "./formats.js"
import { duration } from "./parser.js"
import { type TimeColumn, timeColumn } from "./record-times.js"
import type { Create } from "./syntax.js"
import { type Token, Tokens } from "./tokens.js"
import { type Column, type Type, types } from "./types.js"

/** It is JSON, so that it can be saved. */
export interface Definition extends TimeColumn {
  readonly name: string
  readonly isTable: boolean
  readonly topic: string
  readonly key: Layout
  /** Without columns, each field of the JSON is a column. */
  readonly value: Layout
  /** The size of the windows in the keys. */
  readonly window?: number | "session" | undefined
  /** The values have the format of the schema registry. */
  readonly hasSchema?: boolean | undefined
  /** The query that writes the topic. */
  readonly query?: string | undefined
  /** After CREATE OR REPLACE: the first query, whose application continues. */
  readonly firstQuery?: string | undefined
  /** No query may write the topic. */
  readonly isReadOnly?: boolean | undefined
  /** The formats that the declaration names. */
  readonly formats?: Readonly<Record<Part, string | undefined>> | undefined
  /** Only in the source of a query that reads with the types of the registry. */
  readonly schemas?: TopicSchemas | undefined
  /**
   * Of the meaning of `query`. Without it, 1.5 is a DOUBLE, and the result of a source with a schema is JSON. Before 3,
   * its sources are unchecked, and it is lenient.
   */
  readonly version?: 2 | 3 | undefined
  /** Of a `query` with a join. One that 0.7 or earlier has saved lacks it, and means "first". */
  readonly beforeFirstRow?: BeforeFirstRow | undefined
}

export type Part = "key" | "value"
export type TopicSchemas = {
  readonly [part in Part]?: TopicSchema | undefined
}

interface TopicSchema {
  readonly format: SchemaFormat
  readonly type: Type
  /** The id or the guid of an Avro schema. It has the defaults for records of other versions. */
  readonly id?: number | string | undefined
}

/** The key of a topic for which none is declared. */
export const rowKey: Column = { name: "ROWKEY", type: types.any }
export const isRowKey = ({ name, type }: Column): boolean => name === rowKey.name && type.kind === "ANY"

export const unchecked = (definition: Definition): Definition => ({
  ...definition,
  key: { ...definition.key, isUnchecked: true },
  value: { ...definition.value, isUnchecked: true },
})

export const pseudoColumns = ["ROWTIME", "ROWPARTITION", "ROWOFFSET", "WINDOWSTART", "WINDOWEND"]

export const undeclared = (name: string, topic: string): Definition => ({
  name,
  isTable: false,
  topic,
  key: { format: "KAFKA", columns: [rowKey] },
  value: { format: "JSON", columns: [] },
})

const formats = ["JSON", "KAFKA", "DELIMITED", "NONE"]
export const schemaFormats = ["AVRO", "PROTOBUF", "JSON_SR"]

export const formatProperty = ({ properties }: Create, part: "KEY" | "VALUE"): Token | undefined =>
  properties.get(`${part}_FORMAT`) ?? properties.get("FORMAT")

export function formatOf(at: Token | undefined): Omit<Layout, "columns"> | undefined {
  if (at === undefined) return undefined
  const name = at.text.toUpperCase()
  if (formats.includes(name)) return { format: name as Format }
  if (schemaFormats.includes(name)) return { format: "JSON", schema: name as SchemaFormat }
  throw new SqlError(at, `this format is unknown${advice(name, [...formats, ...schemaFormats])}`)
}

export function checkLayout(at: Place, { format, columns }: Layout, part: "key" | "value"): void {
  if (part === "value" && (format === "NONE" || (format !== "JSON" && columns.length === 0)))
    throw new SqlError(at, `the value has no named columns in the format ${format}. Name them, or use JSON`)
  if ((format === "KAFKA" && !fitsKafka(columns)) || (format === "DELIMITED" && !fitsDelimited(columns)))
    throw new SqlError(at, `the format ${format} cannot hold the columns of this ${part}. Use JSON`)
}

export function topicName(at: Token, name: string): string {
  if (isValidTopicName(name)) return name
  throw new SqlError(at, 'the name of a topic has 1 to 249 letters, digits, ".", "_" and "-"')
}

export function countProperty({ properties }: Create, name: string): number | undefined {
  const at = properties.get(name)
  if (at === undefined || /^[1-9]\d{0,5}$/.test(at.text)) return at && Number(at.text)
  throw new SqlError(at, `${name} must be a whole number from 1 to 999999`)
}

function windowOf({ properties }: Create): Definition["window"] {
  const [type, size] = [properties.get("WINDOW_TYPE"), properties.get("WINDOW_SIZE")]
  if (type === undefined && size !== undefined) throw new SqlError(size, "WINDOW_SIZE needs WINDOW_TYPE")
  if (type === undefined) return undefined
  const [name, names] = [type.text.toUpperCase(), ["TUMBLING", "HOPPING", "SESSION"]]
  if (!names.includes(name)) throw new SqlError(type, `this kind of window is unknown${advice(name, names)}`)
  if (name === "SESSION" && size !== undefined) throw new SqlError(size, "sessions have no WINDOW_SIZE")
  if (name === "SESSION") return "session"
  try {
    const tokens = new Tokens(size?.text ?? "")
    const sizeMs = duration(tokens)
    return tokens.peek().kind === "end" ? sizeMs : tokens.fail("the end")
  } catch (error) {
    if (!(error instanceof SqlError)) throw error
    throw new SqlError(size ?? type, "these windows need a WINDOW_SIZE such as '5 MINUTES'")
  }
}

/** Errors: SqlError. */
export function declared(create: Create, topic: string): Definition {
  const { what, name, columns } = create
  const names = new Set<string>()
  for (const { at } of columns) {
    if (pseudoColumns.includes(at.name)) throw new SqlError(at, "this column exists without a declaration")
    if (names.has(at.name)) throw new SqlError(at, "this column is declared twice")
    names.add(at.name)
  }
  const of = (isKey: boolean): Column[] =>
    columns.filter((each) => each.isKey === isKey).map(({ name, type }) => ({ name, type }))
  const [keyAt, valueAt] = [formatProperty(create, "KEY"), formatProperty(create, "VALUE")]
  const key = withOptions(create, "KEY", {
    format: "KAFKA",
    ...formatOf(keyAt),
    columns: of(true).length > 0 ? of(true) : [rowKey],
  })
  const { schema, ...value } = withOptions(create, "VALUE", {
    format: "JSON",
    ...formatOf(valueAt),
    columns: of(false),
  })
  const hasSchema = schema !== undefined
  const named = { key: keyAt?.text.toUpperCase(), value: valueAt?.text.toUpperCase() }
  if (key.format === "NONE" && (of(true).length > 0 || what.name === "TABLE"))
    throw new SqlError(keyAt!, "the format NONE cannot hold the columns of this key")
  checkLayout(keyAt ?? name, key, "key")
  checkLayout(valueAt ?? name, value, "value")
  const time = timeColumn(create, columns, value.columns.length === 0)
  const isTable = what.name === "TABLE"
  return {
    name: name.name,
    isTable,
    topic,
    key,
    value,
    window: windowOf(create),
    ...time,
    hasSchema,
    isReadOnly: create.isReadOnly,
    formats: named,
  }
}
