/** Defines what Ottla needs from a schema language. `avro/`, `json/` and `protobuf/` implement it. */
import type { SchemaReference } from "./terms.js"
import type { ValueType } from "./typed/types.js"

export { type SchemaReference, type SchemaType, schemaTypes } from "./terms.js"

/** Nesting of a schema text. It is far above real schemas, and low enough for recursive code. */
export const schemaDepthMax = 300
/** Pairs of types that one comparison may visit. Nested unions can make their number exponential. */
export const comparisonStepsMax = 1_000_000

export interface SchemaSource {
  readonly text: string
  /** The references that were given with the text. */
  readonly references: readonly SchemaReference[]
  /**
   * The texts of all direct and indirect references by name. Each text follows those that it needs. Of two references
   * with the same name, the first one counts.
   */
  readonly referenced: ReadonlyMap<string, string>
}

/** A text that is not a schema, or is above a limit. The message names the place and the cause. */
export class InvalidSchemaError extends Error {
  override name = "InvalidSchemaError"
}

/** A value or a payload that does not match its schema. */
export class SchemaValueError extends Error {
  override name = "SchemaValueError"
  constructor(
    /** The place in the value as a JSON pointer, such as `/lines/0/price`. Empty: the whole value. */
    readonly path: string,
    readonly reason: string,
  ) {
    super(path === "" ? reason : `at ${path}: ${reason}`)
  }
}

/** A reason why a reader cannot read the data of a writer. */
export interface Difference {
  /** As in Confluent's registry, such as `TYPE_MISMATCH`. Undefined: there is only a description. */
  readonly type: string | undefined
  readonly path: string | undefined
  /** A sentence that contains the path. */
  readonly description: string
  /** Avro only. */
  readonly additionalInfo?: string
}

export interface Comparison {
  /** `compatibilityPolicy` is LENIENT. */
  readonly isLenient: boolean
  /** For descriptions: the reader is the new schema and the writer the old one. False: the reverse. */
  readonly isReaderNew: boolean
}

export interface ParsedSchema {
  /** The text that is stored, hashed and returned. */
  readonly canonical: string
  /** For subjects that are named after the record. */
  readonly fullName: string | undefined
  /** The text that is stored with `normalize`. */
  normalized(): string
  /** The text for the query parameter `format`. Undefined: the format is unknown. */
  formatted(format: string): string | undefined
  /** Whether a registration of this schema finds `other`, although their texts or references differ. */
  isEquivalent(other: ParsedSchema): boolean
  /** Why this schema cannot read the data of `writer`, which has the same type. Errors: InvalidSchemaError. */
  differencesFrom(writer: ParsedSchema, comparison: Comparison): Difference[]
}

export interface SchemaFormat {
  /**
   * `isNew`: the text is checked as for a registration. Stored texts are parsed leniently. The time grows linearly with
   * the size. Errors: InvalidSchemaError.
   */
  parse(source: SchemaSource, isNew: boolean): ParsedSchema
}

export type RecordPart = "key" | "value"

/** Converts between values and the bytes that follow the schema id. All methods throw SchemaValueError. */
export interface ValueCodec {
  /**
   * Checks the value. The result begins with `prefixBytes` bytes that the caller fills. With `part`, JSON keeps a
   * `number` beyond 2^53 apart from a bigint.
   */
  encode(value: unknown, prefixBytes: number, part?: RecordPart): Buffer
  /** Reads from `at` to the end. */
  decode(bytes: Buffer, at: number): unknown
  /** Like `encode`, for a JSON text that a user wrote. */
  encodeJson(text: string, prefixBytes: number): Buffer
  /** Like `decode`. The result is one line that `encodeJson` accepts. */
  decodeJson(bytes: Buffer, at: number): string
  /** Describes the values of a codec with `logicalTypes`. In Protobuf, a `decoded` value can be another message. */
  typeOf(decoded?: unknown): ValueType
}

/** What reading checks of a JSON schema. "structure" is everything except `format`. */
export const readChecks = ["all", "structure", "none"] as const
export type ReadCheck = (typeof readChecks)[number]

export interface CodecOptions {
  /** Protobuf: the name of the message that is written. Default: the first one. */
  readonly messageName?: string | undefined
  /** Avro and Protobuf: `decode` returns values of this schema. */
  readonly reader?: SchemaSource | undefined
  /** True: the values of `typed/`. False: the base types. Default: like false, but JSON must be unambiguous. */
  readonly logicalTypes?: boolean | undefined
  /** Default: "all". */
  readonly readCheck?: ReadCheck | undefined
}

/** The part of a schema language that handles records. It needs larger libraries than `SchemaFormat`. */
export interface ValueFormat {
  /** Errors: InvalidSchemaError. */
  codec(source: SchemaSource, options?: CodecOptions): ValueCodec
  /**
   * TypeScript declarations for the values of `codec`. They export `name`; further types begin with `name`. Errors:
   * InvalidSchemaError.
   */
  declarations(source: SchemaSource, name: string, logicalTypes?: boolean): string
}

export const entityTypes = ["sr_record", "sr_field"] as const
export type EntityType = (typeof entityTypes)[number]

/** A record or a field, which can have tags in the text of its schema. */
export interface Entity {
  readonly type: EntityType
  readonly path: string
  /** Other paths that select it, unless they are the `path` of another entity. */
  readonly aliases: readonly string[]
  /** It can be changed, but responses do not list it. */
  readonly isHidden?: boolean
  tags(): string[]
  setTags(tags: string[]): void
}

/** A canonical text whose inline tags can be read and changed. */
export interface TaggedText {
  /** In the order of responses. */
  readonly entities: readonly Entity[]
  readonly topLevelFields: readonly string[]
  /** The message for a path that selects nothing, if the language has its own. */
  missing?(type: EntityType, path: string): string
  /** The text with the changed tags. It need not be canonical. */
  print(): string
}
