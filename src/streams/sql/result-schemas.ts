/** Writes the schema of a result in the languages of the registry. As in ksqlDB, each column can be null. */
import { typed } from "./conversions.js"
import type { Part } from "./definitions.js"
import { type Place, SqlError } from "./errors.js"
import { type Layout, recordOf, type SchemaFormat } from "./formats.js"
import { jsonScalar } from "./json.js"
import { asMessage } from "./protobuf-times.js"
import { timestampOf } from "./times.js"
import {
  type Column,
  columnsIn,
  digitsOf,
  isContainer,
  isKnown,
  isLiteralDecimal,
  sizeOf,
  structOf,
  type Type,
  types,
} from "./types.js"
import { type Fields, mapScalars, type Scalar, type Value } from "./values.js"

export interface ResultSchema {
  readonly part: Part
  readonly schemaType: "AVRO" | "PROTOBUF" | "JSON"
  readonly schema: string
  /** Gives the values of the columns the form that the schema describes. Throws if one does not fit. */
  prepare(fields: Fields): Value
}

/** Refuses the column with this path. */
type Refuse = (path: string, reason: string) => never

const units = { 3: "millis", 6: "micros", 9: "nanos" } as const
const noType = "has no type of this format. Give it one with CAST"

function checkedName(name: string, refuse: Refuse): string {
  return /^[A-Za-z_]\w*$/.test(name) ? name : refuse(name, "needs another name. Give it one with AS")
}

function avroOf(type: Type, path: string, refuse: Refuse, recordName = `${path}.Row`): unknown {
  const optional = (inner: Type, name: string): unknown => ["null", avroOf(inner, name, refuse)]
  switch (type.kind) {
    case "ANY":
    case "NULL":
      return refuse(path, noType)
    case "BIGINT":
      return "long"
    case "STRING":
      return type.isUuid ? { type: "string", logicalType: "uuid" } : "string"
    case "DECIMAL":
      return type.size
        ? { type: "bytes", logicalType: "decimal", ...type.size }
        : { type: "bytes", logicalType: "big-decimal" }
    case "DATE":
      return { type: "int", logicalType: "date" }
    case "TIME":
      return digitsOf(type) === 3
        ? { type: "int", logicalType: "time-millis" }
        : { type: "long", logicalType: "time-micros" }
    case "TIMESTAMP":
      return { type: "long", logicalType: `${type.isLocal ? "local-" : ""}timestamp-${units[digitsOf(type)]}` }
    case "ARRAY":
      return { type: "array", items: optional(type.item, path) }
    case "MAP":
      return { type: "map", values: optional(type.item, path) }
    case "STRUCT": {
      const fields = type.fields.map(({ name, type }) => ({
        name: checkedName(name, refuse),
        type: optional(type, `${path}.${name}`),
        default: null,
      }))
      return { type: "record", name: recordName, fields }
    }
    default:
      return type.kind.toLowerCase()
  }
}

const protobufTypes: Partial<Record<Type["kind"], readonly [name: string, file?: string]>> = {
  BOOLEAN: ["bool"],
  INT: ["int32"],
  BIGINT: ["int64"],
  DOUBLE: ["double"],
  STRING: ["string"],
  BYTES: ["bytes"],
  DECIMAL: [".confluent.type.Decimal", "confluent/type/decimal.proto"],
  DATE: [".google.type.Date", "google/type/date.proto"],
  TIME: [".google.type.TimeOfDay", "google/type/timeofday.proto"],
  TIMESTAMP: [".google.protobuf.Timestamp", "google/protobuf/timestamp.proto"],
}

function protobufOf(root: Type, rootPath: string, refuse: Refuse, fullName = "Row"): string {
  const dot = fullName.lastIndexOf(".")
  const rootName = fullName.slice(dot + 1)
  const files = new Set<string>()
  const messages: string[] = []
  const nameOf = (type: Type, path: string): string => {
    if (type.kind === "STRUCT") {
      const index = messages.push("") - 1
      const fields = type.fields.map((column, at) => fieldText(column, at + 1, `${path}.${column.name}`))
      messages[index] = `message ${rootName}${index || ""} {\n${fields.join("")}}\n`
      return `${rootName}${index || ""}`
    }
    if ("isUnsigned" in type) return "uint64"
    const [name, file] =
      protobufTypes[type.kind] ??
      refuse(
        path,
        isContainer(type) ? "has a list or a map directly in another one. Use a STRUCT between them" : noType,
      )
    if (file !== undefined) files.add(file)
    return name
  }
  const fieldText = ({ name, type }: Column, number: number, path: string): string => {
    const item = "item" in type ? type.item : type
    const inner = nameOf(item, path)
    const declared =
      type.kind === "MAP" ? `map<string, ${inner}>` : `${type.kind === "ARRAY" ? "repeated" : "optional"} ${inner}`
    const size = item.kind === "DECIMAL" ? item.size : undefined
    if (size) files.add("confluent/meta.proto")
    const params = Object.entries(size ?? {}).map(([key, value]) => `{ key: "${key}", value: "${value}" }`)
    const options = size ? ` [(confluent.field_meta) = { params: [${params.join(", ")}] }]` : ""
    return `  ${declared} ${checkedName(name, refuse)} = ${number}${options};\n`
  }
  nameOf(root, rootPath)
  return [
    'syntax = "proto3";\n',
    dot < 0 ? "" : `package ${fullName.slice(0, dot)};\n`,
    ...[...files].map((file) => `import "${file}";\n`),
    ...messages,
  ].join("")
}

const jsonTypes: Partial<Record<Type["kind"], string>> = {
  BOOLEAN: "boolean",
  INT: "integer",
  BIGINT: "integer",
  DOUBLE: "number",
  DECIMAL: "number",
  ARRAY: "array",
  MAP: "object",
  STRUCT: "object",
}

function jsonSchemaOf(type: Type, isOptional = true): object {
  if (!isKnown(type)) return {}
  const name = jsonTypes[type.kind] ?? "string"
  const isInstant = type.kind === "TIMESTAMP" && !type.isLocal
  const properties = columnsIn(type).map((field) => [field.name, jsonSchemaOf(field.type)])
  return {
    type: isOptional ? [name, "null"] : name,
    format: type.kind === "DATE" ? "date" : isInstant ? "date-time" : undefined,
    items: type.kind === "ARRAY" ? jsonSchemaOf(type.item) : undefined,
    additionalProperties: type.kind === "MAP" ? jsonSchemaOf(type.item) : undefined,
    properties: type.kind === "STRUCT" ? Object.fromEntries(properties) : undefined,
  }
}

/** The type whose values the codecs of the registry take. */
function writtenType(type: Type, format: SchemaFormat): Type {
  if (type.kind === "STRUCT")
    return structOf(type.fields.map((each) => ({ ...each, type: writtenType(each.type, format) })))
  if ("item" in type) return { ...type, item: writtenType(type.item, format) }
  if (type.kind === "TIMESTAMP")
    return { ...type, digits: digitsOf(type), isLocal: type.isLocal === true && format !== "PROTOBUF" }
  return isLiteralDecimal(type) && sizeOf(type) === undefined ? types.double : type
}

const jsonSchemaScalar = (value: Scalar, type: Type): Value =>
  jsonScalar(type.kind === "TIMESTAMP" ? (timestampOf(value) ?? value) : value, types.any)

/** As in ksqlDB, the single column of a key is not inside a record, unless Protobuf needs one. Errors: SqlError. */
export function resultSchema(
  at: Place,
  part: Part,
  format: SchemaFormat,
  given: readonly Column[],
  { isUnwrapped, schemaName }: Pick<Layout, "isUnwrapped" | "schemaName"> = {},
): ResultSchema {
  const root = `ottla.${part}`
  const refuse: Refuse = (path, reason) => {
    const name = path === root ? given[0]!.name : path.replace(`${root}.`, "")
    throw new SqlError(at, `for ${format}, the column ${name} ${reason}, or use ${part.toUpperCase()}_FORMAT = 'JSON'`)
  }
  const columns = columnsIn(writtenType(structOf(given), format))
  const isBare =
    (part === "key" || isUnwrapped) &&
    columns.length === 1 &&
    (format !== "PROTOBUF" || columns[0]!.type.kind === "STRUCT")
  const type = isBare ? columns[0]!.type : structOf(columns)
  const whole = (fields: Fields): Value => (isBare ? fields[columns[0]!.name]! : fields)
  if (format === "JSON_SR") {
    const schema = JSON.stringify(jsonSchemaOf(type, false))
    return { part, schemaType: "JSON", schema, prepare: (fields) => mapScalars(whole(fields), type, jsonSchemaScalar) }
  }
  return {
    part,
    schemaType: format,
    schema:
      format === "AVRO"
        ? JSON.stringify(avroOf(type, root, refuse, schemaName))
        : protobufOf(type, root, refuse, schemaName),
    prepare: (fields) => {
      const values = columns.map((column) => typed(fields[column.name]!, column, "exact"))
      const value = whole(recordOf(columns, values))
      return format === "PROTOBUF" ? mapScalars(value, types.any, asMessage) : value
    },
  }
}
