/** Adds the nodes that read the records of a definition as rows. */
import type { Codec } from "../../client/typed/codecs.js"
import { lastHeader, type RecordHeaders, schemaHeaderNames } from "../../client/schema/wire-format.js"
import type { Binary } from "../binary.js"
import { directCodec, type Windowed, windowedCodec } from "../codecs.js"
import { pathOf } from "../dsl/flow.js"
import { tableWithHistory } from "../dsl/history-table.js"
import type { StorageOptions } from "../dsl/options.js"
import { Stream } from "../dsl/stream.js"
import { Table } from "../dsl/table.js"
import type { SourceOptions, SourceTopic, Topology } from "../dsl/topology.js"
import { RecordDecoder } from "../engine/record-decoder.js"
import type { TimestampExtractor, TopicUse } from "../plan/graph.js"
import { unchanged } from "../stores/store-codec.js"
import { typed } from "./conversions.js"
import { type Definition, isRowKey } from "./definitions.js"
import { digitKeyCodec, mayHaveDigitKeys } from "./digit-keys.js"
import type { Row } from "./expressions.js"
import { columnValues, decode, decodeKey } from "./formats.js"
import { readJson, BinaryDataError } from "./json.js"
import { recordTime } from "./record-times.js"
import { keyOfSchema, type Registry, valueOfSchema } from "./schema-sources.js"
import { types } from "./types.js"
import { declaredField, type Value } from "./values.js"

/** Keys stay bytes, so that a query that keeps them also keeps their partitions. */
export type Key = Binary | Windowed<Binary>
export type RowStream = Stream<Key | null, Row>
export type RowTable = Table<Key, Row>
export type Rows = { readonly stream: RowStream; readonly table?: never } | { readonly table: RowTable }

export const binaryCodec: Codec<Binary> = directCodec(unchanged)
export const keyCodec = (window: Definition["window"], inner: Codec<Binary> = binaryCodec): Codec<Key> =>
  (window === undefined ? inner : windowedCodec(inner, window)) as Codec<Key>
export const innerKey = (key: Key | null): Binary | null => (typeof key === "string" ? key : (key?.key ?? null))
export const boundsOf = (key: Key | null): Value[] =>
  typeof key === "object" && key !== null ? [key.start, key.end] : [null, null]

/**
 * The part of a source in a row has the pseudo columns, whether the record has no value, the columns of the key, and
 * those of the value or its whole JSON.
 */
export const emptySlot = 5
export const firstKeySlot = 6
/** Only in a query that uses the clock. */
export const clockSlot = ({ key, value }: Definition): number =>
  firstKeySlot + key.columns.length + Math.max(1, value.columns.length)

/** Returns the JSON of a value in the format of the schema registry. */
export type SchemaDecoder = (bytes: Buffer) => Promise<string>

export interface SchemaAccess {
  /** For sources without `schemas`. */
  readonly decodeSchema?: SchemaDecoder | undefined
  readonly registry?: Registry | undefined
}

/** The bytes of a value, or what the registry has decoded. */
type Payload = Buffer | { readonly decoded: Value }

function valuesOf({ value }: Definition, payload: Payload | null): Value[] | null {
  if (payload === null) return null
  if (Buffer.isBuffer(payload) && value.columns.length > 0) return decode(value, payload, "value")
  const record = Buffer.isBuffer(payload) ? readJson(payload) : payload.decoded
  if (record === null) return null
  if (value.isUnwrapped) return [typed(record, value.columns[0]!, "read", types.anyOfSchema, value.isUnchecked)]
  const values = columnValues(record, value, types.anyOfSchema)
  return values.length > 0 ? values : [record]
}

function decodedAs<T>(decoded: unknown, convert: (value: Value) => T): T | Promise<T> {
  return decoded instanceof Promise ? decoded.then(valueOfSchema).then(convert) : convert(valueOfSchema(decoded))
}

function codecsOf(
  definition: Definition,
  { registry, decodeSchema }: SchemaAccess,
): SourceTopic<Key, Payload>["codecs"] {
  const { key, value, window, schemas } = definition
  const schemaKey: Codec<Binary> = {
    encode: binaryCodec.encode,
    decode: (bytes, headers?: RecordHeaders) =>
      decodedAs(registry!.decode("key", bytes, headers, schemas), (each) => keyOfSchema(key, each)!),
  }
  // Only the text has the zeros of 10.50.
  const isText = (schemas?.value?.format ?? value.schema) === "JSON_SR"
  const payloadOf = (bytes: Buffer, headers?: RecordHeaders): Payload | Promise<Payload> => {
    if (value.format !== "JSON") return bytes
    // The format of the registry starts with a zero byte, and JSON does not.
    const isTyped = bytes[0] === 0 ? !isText : lastHeader(headers ?? [], schemaHeaderNames.value) !== null
    if (registry && schemas && isTyped)
      return decodedAs(registry.decode("value", bytes, headers, schemas), (decoded) => ({ decoded }))
    return decodeSchema && bytes[0] === 0 ? decodeSchema(bytes).then((json) => Buffer.from(json)) : bytes
  }
  const inner = mayHaveDigitKeys(definition) ? digitKeyCodec(key) : key.schema && schemaKey
  return { key: keyCodec(window, inner), value: { decode: payloadOf } }
}

function keysOf({ key: layout }: Definition, key: Key | null): Value[] {
  try {
    return decodeKey(layout, innerKey(key))
  } catch (error) {
    if (isRowKey(layout.columns[0]!)) return [null]
    const reason =
      error instanceof BinaryDataError
        ? "it is not JSON. Set KEY_FORMAT, such as 'AVRO', or 'KAFKA' for Java's numbers"
        : (error as Error).message
    throw new Error(`its key cannot be read: ${reason}`)
  }
}

function timeOf(definition: Definition, key: Key | null, payload: Payload | null): number | undefined {
  const { timestamp: name, value } = definition
  const values = valuesOf(definition, payload)
  const index = [...definition.key.columns, ...value.columns].findIndex((column) => column.name === name)
  if (values === null) return undefined
  const given =
    index < 0
      ? declaredField(values[0]!, name!, definition.schemas !== undefined)
      : [...keysOf(definition, key), ...values][index]!
  return recordTime(definition, given)
}

/** It runs for each record, and an array that grows is copied. */
function partOf(
  time: number,
  partition: number,
  offset: number,
  bounds: Value[],
  keys: Value[],
  values: Value[] | null,
): Value[] {
  const firstValueSlot = firstKeySlot + keys.length
  const part = new Array<Value>(firstValueSlot + (values?.length ?? 0))
  part[emptySlot] = values === null
  part[0] = time
  part[1] = partition
  part[2] = offset
  part[3] = bounds[0]!
  part[4] = bounds[1]!
  for (let slot = firstKeySlot; slot < part.length; slot++)
    part[slot] = slot < firstValueSlot ? keys[slot - firstKeySlot]! : values![slot - firstValueSlot]!
  return part
}

export interface SourceUse {
  /**
   * Joins and groupings get the records through repartition topics, wherever the producers have put their keys.
   * Default: only if the keys may be digits, which get other bytes when they are read.
   */
  readonly placesKeys?: boolean
  /** A stream meets the present rows of a table, and not those of its records' times. */
  readonly meetsPresentRows?: boolean
  /** One task gets the records of all partitions. */
  readonly isOneTask?: boolean
  /** The table is joined with a stream. */
  readonly isLookedUp?: boolean
}

/** How one query reads a source. */
interface Reading {
  /** A stream keeps its records without a value. */
  readonly keepsEmpty?: boolean
  readonly usesClock?: boolean
  /** A table drops its records without a key. */
  readonly isLenient?: boolean
}

/** Before a history, a deletion is the number of its partition. */
const partitionOf = (value: unknown): number | undefined =>
  (Array.isArray(value) ? (value as Row).at(-1)![1] : (value ?? undefined)) as number | undefined
const isDeletion = (value: unknown): boolean => !Array.isArray(value)

/** Builds the nodes of the queries of one topology. */
export class Sources {
  constructor(
    private readonly topology: Topology,
    /** For all operators with state. */
    readonly storage: StorageOptions,
    readonly access: SchemaAccess,
    readonly use: SourceUse = {},
    /** A topology reads a topic once, so all queries must name it with the same codecs. */
    private readonly topics = new Map<Definition, [SourceTopic<Key, Payload>, SourceOptions<Key, Payload>]>(),
  ) {
    topology.dropNullKeys()
  }

  /** For a table that a stream is joined with. */
  get lookedUp(): Sources {
    return new Sources(this.topology, this.storage, this.access, { ...this.use, isLookedUp: true }, this.topics)
  }

  /** The name of an operator with state. State that lies in other partitions needs another name. */
  named(name: string): string {
    return this.use.placesKeys ? `${name}-placed` : name
  }

  #topicOf(definition: Definition): [SourceTopic<Key, Payload>, SourceOptions<Key, Payload>] {
    const topic = { name: definition.topic, codecs: codecsOf(definition, this.access) }
    const timestamp: SourceOptions<Key, Payload>["timestamp"] = (record) =>
      timeOf(definition, record.key, record.value) ?? record.timestamp
    if (!this.topics.has(definition))
      this.topics.set(definition, [topic, definition.timestamp === undefined ? {} : { timestamp }])
    return this.topics.get(definition)!
  }

  /** For each topic whose records have their time in a column. */
  timeDecoders(): Map<string, RecordDecoder> {
    const decoders = new Map<string, RecordDecoder>()
    for (const [{ name, codecs }, { timestamp }] of this.topics.values())
      if (timestamp) decoders.set(name, new RecordDecoder(name, codecs as TopicUse, timestamp as TimestampExtractor))
    return decoders
  }

  /** The source is the part `index` of the rows. */
  rows(definition: Definition, index: number, name: string, { keepsEmpty, usesClock, isLenient }: Reading = {}): Rows {
    const [topic, options] = this.#topicOf(definition)
    const { placesKeys, isLookedUp = false, meetsPresentRows } = this.use
    const keepsRows = isLookedUp && !meetsPresentRows
    const hasHistory = keepsRows || placesKeys === true
    const before: Row = Array.from({ length: index }, () => null)
    const stream = this.topology.stream(topic, { ...options, name }).processValues<Row | number | null>((context) => ({
      process: ({ key, value, timestamp }) => {
        const values = valuesOf(definition, value)
        const { partition, offset } = context.source!
        if (values === null && definition.isTable) return { value: hasHistory ? partition : null }
        if (values === null && !keepsEmpty) return undefined
        if (key === null && definition.isTable && !isLenient)
          throw new Error(
            "it has no key, which a row of a table needs. To read such records, declare the topic as a STREAM",
          )
        const part = partOf(timestamp, partition, Number(offset), boundsOf(key), keysOf(definition, key), values)
        if (usesClock && values !== null) part.push(Math.floor(context.wallMs()))
        return { value: index === 1 ? [null, part] : [...before, part] }
      },
    }))
    // The bytes with the id of a schema have chosen the partition, and the partner in a join has other bytes.
    const { flow } = definition.key.schema === undefined ? stream : stream.selectKey((_, key) => key)
    const isRekeyed = (placesKeys ?? mayHaveDigitKeys(definition)) || flow.isRekeyed
    const rows = new Stream<Key, Row>({ ...flow, isRekeyed })
    if (!definition.isTable) return { stream: rows as RowStream }
    const table = {
      ...this.storage,
      name: placesKeys || flow.isRekeyed ? `${this.named(name)}-keys` : pathOf(name, "table"),
    }
    const keyed = isRekeyed ? { ...table, key: keyCodec(definition.window) } : table
    if (!hasHistory) return { table: rows.toTable({ ...keyed, order: "arrival" }) }
    return { table: new Table(tableWithHistory(rows.flow, table.name, keyed, { keepsRows, partitionOf, isDeletion })) }
  }
}
