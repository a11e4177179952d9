/** Gives sources the columns and the formats of their schemas in the registry. */
import type { RecordHeaders } from "../../client/schema/wire-format.js"
import type { ValueField, ValueType } from "../../core/schema/typed/types.js"
import type { Binary } from "../binary.js"
import { typed } from "./conversions.js"
import { type Definition, isRowKey, type Part, rowKey, schemaFormats, type TopicSchemas } from "./definitions.js"
import { type Place, SqlError } from "./errors.js"
import { columnValues, keyOfValues, type Layout, type SchemaFormat } from "./formats.js"
import { checkDepth } from "./json.js"
import { integerOf } from "./numbers.js"
import {
  type Column,
  columnsIn,
  digitsOf,
  findColumn,
  isContainer,
  isKnown,
  isSchemaName,
  itemOf,
  structOf,
  type Type,
  types,
} from "./types.js"
import { type Fields, isFields, mapScalars, type Value } from "./values.js"

/** What queries need of a schema registry. Values have their logical types. */
export interface Registry {
  decode(part: Part, bytes: Buffer, headers: RecordHeaders | undefined, schemas: TopicSchemas | undefined): unknown
  /** The schema of the result must be registered. */
  encode(topic: string, part: Part, value: Value): Buffer
}

/** Further nested types are ANY. A schema that uses its types several times can describe millions. */
const typesMax = 2000
const levelsMax = 32

const simpleTypes = {
  any: types.anyOfSchema,
  number: types.any,
  boolean: types.boolean,
  string: types.string,
  uuid: types.uuid,
  bytes: types.bytes,
  int: types.int,
  float: types.double,
  double: types.double,
  date: types.date,
} as const

const aliasOf = ({ name, jsonName = name }: ValueField): string | undefined =>
  isSchemaName(name, jsonName, true) ? undefined : jsonName

/** A type inside itself is ANY. */
export function typeOfSchema(root: ValueType): Type {
  let count = 0
  const of = (type: ValueType, outer: readonly ValueType[]): Type => {
    count++
    const inner = (each: ValueType): Type => of(each, [...outer, type])
    const isCut = count > typesMax || outer.length > levelsMax || outer.includes(type)
    switch (type.kind) {
      case "decimal": {
        const { precision = 64, scale } = type
        return { kind: "DECIMAL", size: scale === undefined ? undefined : { precision, scale } }
      }
      case "long":
        return type.isUint64 ? { kind: "BIGINT", isUnsigned: true } : types.bigint
      case "time":
        return { kind: "TIME", digits: type.digits }
      case "timestamp":
        return { kind: "TIMESTAMP", digits: type.digits, isLocal: type.isLocal }
      case "array":
      case "map":
        return isCut ? types.anyOfSchema : { kind: type.kind === "map" ? "MAP" : "ARRAY", item: inner(type.element) }
      case "record":
        return isCut
          ? types.anyOfSchema
          : structOf(
              type.fields.map((field) => ({
                name: field.name,
                type: inner(field.type),
                isFromSchema: true,
                alias: aliasOf(field),
              })),
            )
      default:
        return simpleTypes[type.kind]
    }
  }
  return of(root, [])
}

/** A declared TIME or TIMESTAMP keeps the digits that the schema has. */
function refined(type: Type, written: Type | undefined): Type {
  if (written?.kind !== type.kind) return type
  if (type.kind === "STRUCT") return structOf(refinedColumns(type.fields, written))
  if ("item" in type) return { ...type, item: refined(type.item, itemOf(written)) }
  return digitsOf(written) > 3 && !("digits" in type) ? written : type
}

const refinedColumns = (columns: readonly Column[], written: Type | undefined): Column[] =>
  columns.map((column) => {
    const field = findColumn(columnsIn(written), column.name, false)
    return { ...column, type: refined(column.type, field ? field.type : written), alias: field?.alias && field.name }
  })

/** A format that the declaration names has priority. Errors: SqlError. */
export function withSchemas(at: Place, definition: Definition, found: TopicSchemas): Definition {
  const { formats, query, key, value } = definition
  if (query !== undefined)
    return { ...definition, schemas: value.schema && value.columns.length === 0 ? { value: found.value } : {} }
  const formatIn = (part: Part): SchemaFormat | undefined => {
    const [named, written] = [formats?.[part], found[part]?.format]
    if (named === undefined)
      return definition[part].format === (part === "key" ? "KAFKA" : "JSON") ? written : undefined
    if (!schemaFormats.includes(named)) return undefined
    if (written !== undefined && written !== named)
      throw new SqlError(at, `its ${part}s are declared as ${named}, but their schema is ${written}`)
    return named as SchemaFormat
  }
  const keyFormat = formatIn("key")
  const keyType = found.key?.type ?? types.any
  const keyColumns = isRowKey(key.columns[0]!) ? [{ ...rowKey, type: keyType }] : refinedColumns(key.columns, keyType)
  return {
    ...definition,
    key:
      keyFormat === undefined
        ? key
        : {
            format: "JSON",
            columns: keyColumns,
            schema: keyFormat,
            schemaName: key.schemaName,
            isUnchecked: key.isUnchecked,
          },
    value: { ...value, columns: refinedColumns(value.columns, found.value?.type), schema: formatIn("value") },
    schemas: { key: keyFormat && found.key, value: value.format === "JSON" ? found.value : undefined },
  }
}

export function valueOfSchema(decoded: unknown): Value {
  checkDepth(decoded)
  return mapScalars(decoded as Value, types.any, (each) => (typeof each === "bigint" ? integerOf(each) : each))
}

/** Converts a decoded key to its form in a query, which is the same for all versions of its schema. */
export function keyOfSchema(layout: Layout, key: Value): Binary | null {
  const { columns } = layout
  const [first] = columns as [Column]
  if (key === null) return null
  const names = isFields(key) ? Object.keys(key) : []
  const isWrapped =
    names.length === 1 &&
    (isSchemaName(names[0]!, first.name, false) || (isKnown(first.type) && !isContainer(first.type)))
  if (columns.length === 1) {
    const value = isWrapped ? (key as Fields)[names[0]!]! : key
    if (first.type.kind === "STRING" && isFields(value))
      throw new Error("its key is a record. Declare each of its fields")
    return keyOfValues(layout, [typed(value, first, "read", types.anyOfSchema, layout.isUnchecked)])
  }
  return keyOfValues(layout, columnValues(key, layout, types.anyOfSchema))
}
