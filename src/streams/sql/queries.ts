/** Adds the end of a query: it passes its rows to a function, or writes them to a topic. */
import type { Codec } from "../../client/typed/codecs.js"
import { type Binary, sendable } from "../binary.js"
import type { Stream } from "../dsl/stream.js"
import { boundedMap, Budget } from "./budget.js"
import { converted, typed } from "./conversions.js"
import {
  checkLayout,
  countProperty,
  type Definition,
  formatOf,
  formatProperty,
  rowKey,
  topicName,
} from "./definitions.js"
import { digitKeyCodec, mayHaveDigitKeys } from "./digit-keys.js"
import { SqlError, unsupported } from "./errors.js"
import type { Row } from "./expressions.js"
import { withOptions } from "./format-options.js"
import { decodeKey, encode, hasSameBytes, type Layout, recordOf } from "./formats.js"
import { jsonText } from "./json.js"
import { Overflow } from "./numbers.js"
import { recordTime, type TimeColumn, timeColumn } from "./record-times.js"
import { keyLayout, literalAsDouble, transcoded } from "./relation.js"
import { resultSchema, type ResultSchema } from "./result-schemas.js"
import { queryText } from "./saved-query.js"
import type { Registry } from "./schema-sources.js"
import { compileSelect, type ResultColumn, type SelectContext, type Selection } from "./select.js"
import { binaryCodec, boundsOf, emptySlot, innerKey, type Key, keyCodec, type Sources } from "./sources.js"
import type { Create, Select } from "./syntax.js"
import { updatesOf } from "./table-updates.js"
import { type Column, isKnown, structOf, types } from "./types.js"
import { declaredField, type Fields, type Value } from "./values.js"

export interface SqlRow {
  /** Of a deleted row, only the columns that show its key are not null. */
  readonly values: Fields
  /** The row has left a table. */
  readonly isDeleted: boolean
  /** The same for all changes of one row of a table. Undefined for a stream. */
  readonly id: string | undefined
}

interface Query {
  readonly select: Select
  /** What it reads. */
  readonly sources: readonly Definition[]
}

/** A SELECT. */
export interface ShownQuery extends Query {
  readonly isTable: boolean
  /** Without the fields that `*` finds in the records. */
  readonly columns: readonly Column[]
  /** `onFailedRow` gets the rows of a table that cannot be computed. Default: their records fail. */
  build(sources: Sources, onRow: (row: SqlRow) => unknown, onFailedRow?: (id: string, error: unknown) => void): void
  missingFields(): string[]
}

/** A CREATE ... AS SELECT. */
export interface WrittenQuery extends Query {
  readonly definition: Definition
  /** They must be registered before it runs. */
  readonly schemas: readonly ResultSchema[]
  build(sources: Sources): void
}

function changesOf({ relation }: Selection, sources: Sources): Stream<Key | null, Row | null> {
  const rows = relation.build(sources)
  return (rows.table === undefined ? rows.stream : updatesOf(rows.table)) as Stream<Key | null, Row | null>
}

function setField(fields: Record<string, Value>, name: string, value: Value): void {
  if (name === "__proto__") Object.defineProperty(fields, name, { value, enumerable: true, writable: true })
  else fields[name] = value
}

/** It runs for each row, and `flatMap` with `Object.fromEntries` is several times slower. */
function fieldsOf(items: Selection["items"], row: Row): Fields {
  const fields: Record<string, Value> = {}
  const budget = new Budget()
  for (const item of items)
    if ("name" in item) setField(fields, item.name, budget.counted(item.run(row)))
    else for (const [name, value] of budget.counted(item.entries(row))) setField(fields, name, value)
  return fields
}

const columnsOf = ({ items }: Selection): ResultColumn[] => items.filter((item) => "name" in item)
const sourcesOf = ({ scope }: Selection): Definition[] => scope.sources.map(({ definition }) => definition)

export function shownQuery(select: Select, context: Omit<SelectContext, "isWritten">): ShownQuery {
  const selection = compileSelect(select, { ...context, isWritten: false })
  const { relation, items, scope, keeps } = selection
  const columns = columnsOf(selection)
  const deleted = (key: Key | null): Fields => {
    const [keys, bounds] = [decodeKey(relation.key, innerKey(key)), boundsOf(key)]
    const shown = ({ keyIndex = -1, boundIndex = -1 }: ResultColumn): Value =>
      keys[keyIndex] ?? bounds[boundIndex] ?? null
    return Object.fromEntries(columns.map((column) => [column.name, shown(column)]))
  }
  return {
    select,
    sources: sourcesOf(selection),
    isTable: relation.isTable,
    columns,
    missingFields: () => scope.missingFields(),
    build: (sources, onRow, onFailedRow) => {
      const send = (row: Row | null, key: Key | null): unknown => {
        const id = relation.isTable ? `${boundsOf(key).join()},${innerKey(key)}` : undefined
        let values: Fields | undefined
        try {
          if (row !== null && keeps?.(row) !== false) values = fieldsOf(items, row)
        } catch (error) {
          if (onFailedRow === undefined) throw error
          return onFailedRow(id!, error)
        }
        return onRow({ values: values ?? deleted(key), isDeleted: values === undefined, id })
      }
      changesOf(selection, sources).forEach(send, { concurrency: 1 })
    },
  }
}

function checkStatement(create: Create, select: Select, isTable: boolean): void {
  const { what, properties } = create
  if (select.limit) throw new SqlError(select.limit, "LIMIT is only for a SELECT without CREATE")
  if (isTable !== (what.name === "TABLE"))
    throw new SqlError(
      what,
      `the result of this query is a ${isTable ? "table" : "stream"}. Use CREATE ${isTable ? "TABLE" : "STREAM"}`,
    )
  for (const name of ["WINDOW_TYPE", "WINDOW_SIZE"])
    if (properties.has(name)) throw unsupported(properties.get(name)!, `${name} for the result of a query`)
  countProperty(create, "PARTITIONS")
}

/** Returns the codec that writes the keys of a query in the format of the registry. */
function schemaKeyCodec(key: Layout, write: (fields: Fields) => Buffer): Codec<Binary> {
  return { encode: (inner) => write(recordOf(key.columns, decodeKey(key, inner))), decode: binaryCodec.decode }
}

/** An INT is calculated with 64 bits, and only plain JSON can hold these. */
function with32Bits(column: ResultColumn, { scope }: Selection, create: Create): ResultColumn {
  if (column.type.kind !== "INT") return column
  const run = (row: Row): Value => {
    const value = column.run(row)
    if (converted(value, column.type) !== undefined) return value
    throw new Overflow(`${value} in the column ${column.name} is too large for INT. Use CAST to BIGINT`)
  }
  return { ...column, run: scope.nullIfSkipped(create.name, run) }
}

const hasValue = (row: Row | null, isTable: boolean): row is Row =>
  row !== null && (isTable || row[1]?.[emptySlot] !== true)

/** A record without a value keeps its time. */
function timedChanges(selection: Selection, sources: Sources, time: TimeColumn): Stream<Key | null, Row | null> {
  const changes = changesOf(selection, sources)
  const { timestamp: name } = time
  if (name === undefined) return changes
  const column = columnsOf(selection).find((each) => each.name === name)
  return changes.processValues<Row | null>(() => ({
    process: ({ value: row }) => {
      if (!hasValue(row, selection.relation.isTable)) return { value: row }
      const timestamp = recordTime(time, column ? column.run(row) : declaredField(fieldsOf(selection.items, row), name))
      if (timestamp < 0) throw new Error(`the column ${name} has a time before 1970`)
      return { value: row, timestamp }
    },
  }))
}

const sentCodec: Codec<Binary> = { encode: sendable, decode: binaryCodec.decode }
const encodedCodec: Codec<string | Buffer> = { encode: (value) => value, decode: (bytes) => bytes }

/** Writes the JSON of a row without making an object first. */
function jsonWriter(columns: readonly ResultColumn[]): (row: Row) => string {
  const starts = columns.map(({ name }, index) => `${index === 0 ? "" : ","}${JSON.stringify(name)}:`)
  return (row) => {
    const budget = new Budget()
    let text = "{"
    for (let index = 0; index < columns.length; index++) {
      const { run, type } = columns[index]!
      const value = budget.counted(run(row) ?? null)
      text += starts[index]! + (Number.isSafeInteger(value) ? String(value) : jsonText(value, type))
    }
    return `${text}}`
  }
}

const savedColumn = ({ name, type, isFromSchema }: Column): Column => ({ name, type, isFromSchema })

/** The columns that show the key are written only to the key, as in ksqlDB. `target` is the stream of an INSERT. */
export function writtenQuery(
  create: Create,
  context: Omit<SelectContext, "isWritten">,
  hasRegistry: boolean,
  version: Definition["version"],
  target?: Definition,
): WrittenQuery {
  const select = create.select!
  const [keyAt, valueAt] = [formatProperty(create, "KEY"), formatProperty(create, "VALUE")]
  const first = context.definitionOf(select.from.name)
  const { format, schema } = formatOf(valueAt) ?? first.value
  const isClosed = schema === "AVRO" || schema === "PROTOBUF"
  const selection = compileSelect(select, { ...context, isWritten: true, isClosed })
  const { relation } = selection
  checkStatement(create, select, relation.isTable)
  const sources = sourcesOf(selection)
  const all = columnsOf(selection)
  // The key has the window already, and a column of this name could not be read.
  const inValue = selection.items.filter(
    (item) =>
      !("name" in item) ||
      (item.keyIndex === undefined && !(item.boundIndex !== undefined && /^WINDOW(START|END)$/.test(item.name))),
  )
  const isNarrow = relation.isTable && (format !== "JSON" || schema !== undefined)
  const items = inValue.map((item) => (isNarrow && "name" in item ? with32Bits(item, selection, create) : item))
  const columns = items.filter((item) => "name" in item)
  const isOpen = columns.length < items.length
  const keyColumns = relation.key.columns.map(({ name, type }, index) => ({
    name:
      all.find(({ keyIndex }) => keyIndex === index)?.name ??
      (columns.some((each) => each.name === name) ? `${name}_KEY` : name),
    type,
    isFromSchema: all.find(({ keyIndex }) => keyIndex === index)?.isFromSchema,
  }))
  const keyFormat =
    formatOf(keyAt) ??
    (relation.key.format === "NONE"
      ? relation.key
      : { format: keyLayout(first.key, keyColumns).format, schema: first.key.schema })
  const keySchema = keyColumns.length > 0 ? keyFormat.schema : undefined
  const plainKey: Layout = {
    format: keyFormat.format,
    columns: keyColumns.map((each) =>
      keySchema && relation.key.format === "KAFKA" && !isKnown(each.type) ? { ...each, type: types.string } : each,
    ),
    schema: keySchema,
  }
  const key = withOptions(create, "KEY", plainKey, first.key)
  const time = timeColumn(create, all, isOpen)
  const named = columns.map(savedColumn).map((each) => (format === "KAFKA" ? literalAsDouble(each) : each))
  const value = withOptions(create, "VALUE", { format, columns: isOpen ? [] : named, schema }, first.value)
  if (isOpen && isClosed)
    throw new SqlError(
      valueAt ?? create.name,
      `for ${schema}, name the columns instead of *, or use VALUE_FORMAT = 'JSON'`,
    )
  if (hasRegistry && first.hasSchema && !valueAt && !schema && !context.hasDoubleLiterals)
    throw new SqlError(
      create.name,
      "the result needs a schema like its source, and none is known. Use VALUE_FORMAT = 'JSON'",
    )
  const ofKey = keySchema && resultSchema(keyAt ?? create.name, "key", keySchema, key.columns, key)
  const ofValue = schema && resultSchema(valueAt ?? create.name, "value", schema, named, value)
  if (key.format === "NONE" && (relation.isTable || all.some(({ keyIndex }) => keyIndex !== undefined)))
    throw new SqlError(keyAt ?? create.name, "the format NONE cannot hold the columns of this key")
  checkLayout(keyAt ?? create.name, key, "key")
  checkLayout(valueAt ?? create.name, value, "value")
  const topicAt = create.properties.get("KAFKA_TOPIC")
  const topic = topicName(topicAt ?? create.name, topicAt?.text ?? create.name.name)
  if (sources.some((source) => source.topic === topic))
    throw new SqlError(topicAt ?? create.name, `the query reads the topic ${topic}, so it cannot write it`)

  const { isTable, window } = relation
  const keepsKey = hasSameBytes(relation.key, key) && key.format !== "NONE"
  const keyOf = (_: unknown, old: Key | null): Key | null => {
    const inner = transcoded(innerKey(old), relation.key, key)
    return inner === null || old === null || typeof old === "string" ? inner : { ...old, key: inner }
  }
  // Later queries do not know the types of a result without named columns, so its times are texts.
  const type = structOf(value.columns)
  const jsonOf = isOpen ? (row: Row): string => jsonText(fieldsOf(items, row), type) : jsonWriter(columns)
  const encoded = (row: Row | null, registry: Registry | undefined): string | Buffer | null => {
    if (!hasValue(row, isTable) || (value.isUnwrapped && columns[0]!.run(row) === null)) return null
    if (ofValue) return registry!.encode(topic, "value", ofValue.prepare(fieldsOf(items, row)))
    if (format === "JSON" && !value.isUnwrapped) return jsonOf(row)
    const values = value.isUnwrapped
      ? [columns[0]!.run(row)]
      : boundedMap(columns, ({ run }, index) => typed(run(row), named[index]!, "exact"))
    const binary = encode(value, values, "value")
    return binary === null ? null : sendable(binary)
  }
  const readKey: Layout = keyColumns.length > 0 ? key : { format: "NONE", columns: [rowKey] }
  const query = queryText({ text: create.query, key, value, sources, time })
  return {
    select,
    sources,
    definition: {
      name: create.name.name,
      isTable,
      topic,
      key: readKey,
      value,
      window,
      query,
      version,
      ...(select.joins.length > 0 && { beforeFirstRow: context.beforeFirstRow }),
    },
    schemas: [ofKey, ofValue].filter((each) => each !== undefined),
    build: (given) => {
      const { registry } = given.access
      const values = timedChanges(selection, given, time).mapValues((row) => encoded(row, registry))
      // A key that keeps its bytes is read by the rules of its source.
      const kept: Layout = { ...key, isUnchecked: relation.key.isUnchecked }
      const inner = ofKey && schemaKeyCodec(kept, (fields) => registry!.encode(topic, "key", ofKey.prepare(fields)))
      const digits = version === 3 && target && mayHaveDigitKeys(target) ? digitKeyCodec(key) : undefined
      const codecs = {
        key: keyCodec(window, inner ?? digits ?? (window ? binaryCodec : sentCodec)),
        value: encodedCodec,
      }
      ;(keepsKey ? values : values.selectKey(keyOf)).to({ name: topic, codecs })
    },
  }
}
