/** Declares the types of SQL. They are JSON, because definitions are saved. */
import type { TimeDigits } from "../../core/schema/typed/times.js"

/** ANY is the type of a field of JSON that no statement has declared. NULL is the type of the literal. */
export type Type =
  | { readonly kind: "NULL" | "BOOLEAN" | "INT" | "DOUBLE" | "DATE" | "BYTES" }
  | { readonly kind: "BIGINT"; readonly isUnsigned?: true }
  | { readonly kind: "ANY"; readonly isFromSchema?: boolean }
  | { readonly kind: "STRING"; readonly isUuid?: boolean }
  | DecimalType
  /** Without `digits`, both have milliseconds, and the value of a TIMESTAMP is their number. */
  | { readonly kind: "TIME" | "TIMESTAMP"; readonly digits?: TimeDigits; readonly isLocal?: boolean }
  | { readonly kind: "ARRAY" | "MAP"; readonly item: Type }
  | { readonly kind: "STRUCT"; readonly fields: readonly Column[] }

export interface DecimalType {
  readonly kind: "DECIMAL"
  /** Undefined: each value has its own scale. */
  readonly size?: DecimalSize | undefined
  /** Only literals such as 1.5 make it a decimal. Keys of this type are stored as DOUBLE. */
  readonly isLiteral?: boolean | undefined
}

export interface DecimalSize {
  readonly precision: number
  readonly scale: number
}

export interface Column {
  readonly name: string
  readonly type: Type
  /** The name is spelled as in a schema, and `isSchemaName` finds it. */
  readonly isFromSchema?: boolean | undefined
  /** The other name of a field of Protobuf with the option `json_name`. */
  readonly alias?: string | undefined
}

export const types = {
  any: { kind: "ANY" },
  anyOfSchema: { kind: "ANY", isFromSchema: true },
  null: { kind: "NULL" },
  boolean: { kind: "BOOLEAN" },
  int: { kind: "INT" },
  bigint: { kind: "BIGINT" },
  double: { kind: "DOUBLE" },
  string: { kind: "STRING" },
  uuid: { kind: "STRING", isUuid: true },
  bytes: { kind: "BYTES" },
  date: { kind: "DATE" },
  time: { kind: "TIME" },
  timestamp: { kind: "TIMESTAMP" },
  exactTimestamp: { kind: "TIMESTAMP", digits: 9 },
} as const satisfies Record<string, Type>

export const arrayOf = (item: Type): Type => ({ kind: "ARRAY", item })
export const mapOf = (item: Type): Type => ({ kind: "MAP", item })
export const structOf = (fields: readonly Column[]): Type => ({ kind: "STRUCT", fields })
export const itemOf = (type: Type): Type => ("item" in type ? type.item : type.kind === "ANY" ? type : types.any)
export const columnsIn = (type: Type | undefined): readonly Column[] => (type?.kind === "STRUCT" ? type.fields : [])
export const digitsOf = (type: Type): TimeDigits => ("digits" in type ? type.digits : undefined) ?? 3
export const isInteger = ({ kind }: Type): boolean => kind === "INT" || kind === "BIGINT"
export const isNumeric = (type: Type): boolean => isInteger(type) || type.kind === "DOUBLE" || type.kind === "DECIMAL"
export const isContainer = ({ kind }: Type): boolean => kind === "ARRAY" || kind === "MAP" || kind === "STRUCT"
export const isLiteralDecimal = (type: Type): boolean => type.kind === "DECIMAL" && type.isLiteral === true
/** False if only the value shows what it is. */
export const isKnown = ({ kind }: Type): boolean => kind !== "ANY" && kind !== "NULL"

/** Of an integer or a decimal. */
export const sizeOf = (type: Type): DecimalSize | undefined =>
  type.kind === "DECIMAL"
    ? type.size
    : { precision: type.kind === "INT" ? 10 : "isUnsigned" in type ? 20 : 19, scale: 0 }
export const sized = (wholeDigits: number, scale: number): DecimalSize => ({ precision: wholeDigits + scale, scale })
export const wholeDigitsOf = ({ precision, scale }: DecimalSize): number => precision - scale

export function typeText(type: Type): string {
  if (type.kind === "DECIMAL" && type.size) return `DECIMAL(${type.size.precision}, ${type.size.scale})`
  return "isUuid" in type ? "UUID" : "digits" in type ? `${type.kind}(${type.digits})` : type.kind
}

function commonDecimal(all: readonly Type[]): Type {
  const size = all
    .map(sizeOf)
    .reduce((a, b) => a && b && sized(Math.max(wholeDigitsOf(a), wholeDigitsOf(b)), Math.max(a.scale, b.scale)))
  return { kind: "DECIMAL", size, isLiteral: all.every((type) => isInteger(type) || isLiteralDecimal(type)) }
}

/** The type that can hold the values of all these types. */
export function commonType(all: readonly Type[]): Type {
  const given = all.filter(({ kind }) => kind !== "NULL")
  const [first = types.null] = given
  if (first.kind !== "DECIMAL" && given.every(({ kind }) => kind === first.kind))
    return given.reduce(
      (best, each) => (digitsOf(each) > digitsOf(best) || "isUuid" in best || "isUnsigned" in best ? each : best),
      first,
    )
  if (given.every(isInteger)) return types.bigint
  if (!given.every(isNumeric)) return types.any
  return given.some(({ kind }) => kind === "DOUBLE") ? types.double : commonDecimal(given)
}

/** A field of a schema also has the name that Protobuf's JSON gives it: currency_code is currencyCode. */
export function isSchemaName(field: string, name: string, isExact: boolean): boolean {
  const names = [field, field.replace(/_+(.?)/g, (_, next: string) => next.toUpperCase())]
  return names.some((each) => (isExact ? each === name : each.toUpperCase() === name.toUpperCase()))
}

/** `isExact`: the name was in quotes. */
export function findColumn<C extends Column>(columns: readonly C[], text: string, isExact: boolean): C | undefined {
  const wanted = isExact ? text : text.toUpperCase()
  return (
    columns.find(({ name, isFromSchema }) => name === (isFromSchema ? text : wanted)) ??
    columns.find(({ name, isFromSchema }) => isFromSchema && !isExact && name.toUpperCase() === wanted) ??
    columns.find(({ name, isFromSchema }) => isFromSchema && isSchemaName(name, text, isExact)) ??
    columns.find(({ alias }) => alias !== undefined && isSchemaName(alias, text, isExact))
  )
}
