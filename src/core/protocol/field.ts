/**
 * The functions with which messages are declared, one per type.
 *
 * A declaration is the only description of a field: its type, versions and default. The TypeScript types follow from
 * it, and `codec.ts` encodes it. The notation is that of Apache Kafka's message definitions.
 */
import { invariant } from "../base/assert.js"
import { zeroUuid, type Uuid } from "../base/ids.js"
import type { FileRegion } from "../env/env.js"
import { allVersions, noVersions, parseVersions, type VersionRange } from "./versions.js"

export type PrimitiveType =
  | "bool"
  | "int8"
  | "int16"
  | "uint16"
  | "int32"
  | "uint32"
  | "int64"
  | "float64"
  | "uuid"
  | "string"
  | "bytes"
  | "records"

/**
 * Record batches to send: bytes and regions of files, which are passed on by reference in this order. Received records
 * are a single view of the request.
 */
export type RecordsPayload = Buffer | readonly (Buffer | FileRegion)[]

export interface FieldOptions<Value = unknown> {
  /**
   * Versions that have the field. Default: the tagged versions if there are any, otherwise all versions of the
   * enclosing struct or message.
   */
  readonly versions?: string
  /** Versions in which this is a tagged field. It is omitted if it has its default. */
  readonly taggedVersions?: string
  readonly tag?: number
  /** Versions in which null is allowed. */
  readonly nullableVersions?: string
  /**
   * Value in versions without the field. Default: 0, false, "", the zero uuid, no bytes, no elements, a struct of
   * defaults; null for records.
   */
  readonly default?: Value | null
  /**
   * True: encoding a version without the field drops its value. False: only the default can be encoded in such a
   * version.
   */
  readonly ignorable?: boolean
  /** Part of the key of an array that Kafka stores as a map. It does not change the encoding. */
  readonly mapKey?: boolean
  /** "none": keeps its old encoding in flexible versions. */
  readonly flexible?: "none"
}

export type FieldType = PrimitiveType | "array" | "struct"

/**
 * A declared field. The type parameters are the decoded type, the encoded type, and whether it may be omitted when
 * encoding.
 */
export class Field<Value = unknown, Input = unknown, Optional extends boolean = boolean> {
  /** Only for the type checker. */
  declare readonly typed: { readonly value: Value; readonly input: Input; readonly optional: Optional }
  readonly versions: VersionRange
  readonly taggedVersions: VersionRange
  readonly nullableVersions: VersionRange
  readonly tag: number
  readonly default: unknown

  constructor(
    readonly type: FieldType,
    readonly options: FieldOptions,
    /** Type of the elements of an array. */
    readonly element?: Field,
    /** Fields of a struct. */
    readonly fields?: Fields,
  ) {
    const versions = options.versions ?? options.taggedVersions
    this.versions = versions === undefined ? allVersions : parseVersions(versions)
    this.taggedVersions = options.taggedVersions === undefined ? noVersions : parseVersions(options.taggedVersions)
    this.nullableVersions =
      options.nullableVersions === undefined ? noVersions : parseVersions(options.nullableVersions)
    this.tag = options.tag ?? -1
    this.default = "default" in options ? options.default : implicitDefault(type, options)
    invariant(this.tag >= 0 === (options.taggedVersions !== undefined), "tag and taggedVersions go together")
    invariant(options.nullableVersions === undefined || canBeNull(type), `${type} has no null on the wire`)
    for (const name of Object.keys(fields ?? {})) checkFieldName(name)
  }

  get ignorable(): boolean {
    return this.options.ignorable ?? false
  }
}

export type Fields = { readonly [name: string]: Field }

const canBeNull = (type: FieldType): boolean =>
  type === "string" || type === "bytes" || type === "records" || type === "array" || type === "struct"

/** Names become identifiers in generated code (`codec.ts`), so no other characters are allowed. */
export function checkFieldName(name: string): void {
  invariant(/^[a-z][a-zA-Z0-9]*$/.test(name), `"${name}" is not a valid field name`)
}

/** Stands for "no elements", "no bytes" and "a struct of defaults", which are created for each value. */
export const emptyDefault: unique symbol = Symbol("empty")

function implicitDefault(type: FieldType, options: FieldOptions): unknown {
  switch (type) {
    case "bool":
      return false
    case "string":
      return ""
    case "uuid":
      return zeroUuid
    case "records":
      return options.nullableVersions === undefined ? emptyDefault : null
    case "bytes":
    case "array":
    case "struct":
      return emptyDefault
    default:
      return 0
  }
}

/** The decoded type: it has all fields, and those that the version lacks have their defaults. */
export type ValueOf<F extends Fields> = { -readonly [Name in keyof F]: F[Name]["typed"]["value"] }

type OptionalName<F extends Fields> = {
  [Name in keyof F]: F[Name]["typed"]["optional"] extends true ? Name : never
}[keyof F]

/**
 * The type for encoding: fields that are tagged or have a declared default may be omitted. Every `ValueOf` is valid.
 */
export type InputOf<F extends Fields> = {
  readonly [Name in Exclude<keyof F, OptionalName<F>>]: F[Name]["typed"]["input"]
} & {
  readonly [Name in OptionalName<F>]?: F[Name]["typed"]["input"] | undefined
}

type Nullable<Value, O> = O extends { readonly nullableVersions: string } ? Value | null : Value
type IsOptional<O> = O extends { readonly default: unknown } | { readonly tag: number } ? true : false
type Made<Value, Input, O> = Field<Nullable<Value, O>, Nullable<Input, O>, IsOptional<O>>

const primitive =
  <Value, Input = Value>(type: PrimitiveType) =>
  <const O extends FieldOptions<Value> = FieldOptions<Value>>(options?: O): Made<Value, Input, O> =>
    new Field(type, options ?? {}) as Made<Value, Input, O>

export const bool = primitive<boolean>("bool")
export const int8 = primitive<number>("int8")
export const int16 = primitive<number>("int16")
export const uint16 = primitive<number>("uint16")
export const int32 = primitive<number>("int32")
export const uint32 = primitive<number>("uint32")
/** A number, exact up to 2^53 (see `base/ids.ts`). */
export const int64 = primitive<number>("int64")
export const float64 = primitive<number>("float64")
export const uuid = primitive<Uuid>("uuid")
export const string = primitive<string>("string")
/** Decoded as a view of the message, without copying. */
export const bytes = primitive<Buffer, Uint8Array>("bytes")
/** Decoded as a view of the message, encoded by reference. */
export const records = primitive<Buffer, RecordsPayload>("records")

type Elements<Of> =
  Of extends Field<infer Value, infer Input>
    ? { value: Value[]; input: readonly Input[] }
    : Of extends Fields
      ? { value: ValueOf<Of>[]; input: readonly InputOf<Of>[] }
      : never

/** An array of a primitive type, or of structs if fields are given. */
export const array = <const Of extends Field | Fields, const O extends FieldOptions<never> = FieldOptions<never>>(
  of: Of,
  options?: O,
): Made<Elements<Of>["value"], Elements<Of>["input"], O> =>
  new Field(
    "array",
    options ?? {},
    of instanceof Field ? of : new Field("struct", {}, undefined, of as Fields),
  ) as Made<Elements<Of>["value"], Elements<Of>["input"], O>

export const struct = <const F extends Fields, const O extends FieldOptions<never> = FieldOptions<never>>(
  fields: F,
  options?: O,
): Made<ValueOf<F>, InputOf<F>, O> =>
  new Field("struct", options ?? {}, undefined, fields) as Made<ValueOf<F>, InputOf<F>, O>
