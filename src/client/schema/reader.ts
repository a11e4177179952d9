/** Decodes keys or values with the schema that each record names. */
import { InvalidSchemaError, type ValueCodec } from "../../core/schema/format.js"
import type { TypedValue } from "../../core/schema/typed/types.js"
import { SchemaMismatchError, SchemaRegistryError, schemaName } from "../schema-errors.js"
import {
  type Framed,
  idInPrefix,
  lastHeader,
  prefixBytes,
  type RecordHeaders,
  schemaHeaderNames,
  unframe,
} from "./wire-format.js"
import { mismatch } from "./writer.js"

export interface ReadPlace {
  /** Default: "value". */
  readonly part?: "key" | "value" | undefined
  /** It selects the context of ids, and errors name it. */
  readonly subject?: string | undefined
}

const noHeaders: RecordHeaders = []
/** Bytes that an error shows. */
const shownBytesMax = 8

/**
 * Its methods return a promise only for the first record of a schema. They throw or reject with SchemaMismatchError if
 * the record is at fault, otherwise with SchemaRegistryError.
 */
export class SchemaReader {
  readonly #headerName: string
  readonly #subject: string | undefined
  /** Most records have the schema of the one before. */
  #lastId = 0
  #lastCodec: ValueCodec | undefined

  constructor(
    /** For an id or a guid. */
    private readonly codecOf: (schema: number | string) => ValueCodec | Promise<ValueCodec>,
    { part = "value", subject }: ReadPlace,
  ) {
    this.#headerName = schemaHeaderNames[part]
    this.#subject = subject
  }

  decode(bytes: Buffer, headers: RecordHeaders = noHeaders): unknown {
    const codec = this.#lastCodec
    if (codec === undefined || idInPrefix(bytes) !== this.#lastId || lastHeader(headers, this.#headerName) !== null)
      return this.#read(bytes, headers, asValue)
    try {
      return codec.decode(bytes, prefixBytes)
    } catch (error) {
      throw mismatch(error, this.#lastId, this.#subject)
    }
  }

  /** The value as JSON text. */
  decodeJson(bytes: Buffer, headers: RecordHeaders = noHeaders): string | Promise<string> {
    return this.#read(bytes, headers, asJson)
  }

  /** For a reader with `logicalTypes`: the value, and the names and types that its schema gives it. */
  decodeTyped(bytes: Buffer, headers: RecordHeaders = noHeaders): TypedValue | Promise<TypedValue> {
    return this.#read(bytes, headers, asTyped)
  }

  #read<T>(bytes: Buffer, headers: RecordHeaders, convert: (codec: ValueCodec, framed: Framed) => T): T | Promise<T> {
    const header = lastHeader(headers, this.#headerName)
    const framed = unframe(bytes, header)
    if (framed === undefined) throw this.#withoutSchema(bytes, header)
    const { schema } = framed
    const read = (codec: ValueCodec): T => {
      if (typeof schema === "number") {
        this.#lastId = schema
        this.#lastCodec = codec
      }
      try {
        return convert(codec, framed)
      } catch (error) {
        throw mismatch(error, schema, this.#subject)
      }
    }
    const codec = this.codecOf(schema)
    if (!(codec instanceof Promise)) return read(codec)
    return codec.then(read, (error) => Promise.reject(this.#unusable(error, schema)))
  }

  #withoutSchema(bytes: Buffer, header: Buffer | null): SchemaMismatchError {
    const start = (header ?? bytes).toString("hex", 0, shownBytesMax).replace(/..(?!$)/g, "$& ")
    const what = header === null ? "it" : `the header ${this.#headerName}`
    const of = this.#subject === undefined ? "" : ` of subject ${this.#subject}`
    const found = start === "" ? "is empty" : `begins with the bytes ${start}`
    return new SchemaMismatchError(`${what} has no id of a schema${of}, but ${found}`, this.#subject)
  }

  #unusable(error: unknown, schema: number | string): unknown {
    const isUnknown = error instanceof SchemaRegistryError && meansUnknown(error, schema)
    if (!isUnknown && !(error instanceof InvalidSchemaError)) return error
    const name = schemaName(schema, this.#subject)
    const message = isUnknown ? `the registry has no ${name}` : `${name} cannot be read: ${error.message}`
    return new SchemaMismatchError(message, this.#subject, "", error)
  }
}

/** No schema has a negative id, and registries refuse such a request in different ways. */
const meansUnknown = (error: SchemaRegistryError, schema: number | string): boolean =>
  (error.isNotFound && error.code === "SCHEMA_NOT_FOUND") ||
  (typeof schema === "number" && schema < 0 && !error.retriable)

const asValue = (codec: ValueCodec, { bytes, at }: Framed): unknown => codec.decode(bytes, at)
const asJson = (codec: ValueCodec, { bytes, at }: Framed): string => codec.decodeJson(bytes, at)

function asTyped(codec: ValueCodec, { bytes, at }: Framed): TypedValue {
  const value = codec.decode(bytes, at)
  return { value, type: codec.typeOf(value) }
}
