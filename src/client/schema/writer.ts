/** Encodes values with one registered schema, and puts its id before them. */
import { type RecordPart, SchemaValueError, type ValueCodec } from "../../core/schema/format.js"
import type { ValueType } from "../../core/schema/typed/types.js"
import { SchemaMismatchError, schemaName } from "../schema-errors.js"
import { prefixBytes, writePrefix } from "./wire-format.js"

/** Both methods throw SchemaMismatchError. */
export class SchemaWriter {
  constructor(
    private readonly codec: ValueCodec,
    readonly id: number,
    readonly subject: string | undefined,
  ) {}

  /** Describes the values of a writer with `logicalTypes`. */
  get type(): ValueType {
    return this.codec.typeOf()
  }

  encode(value: unknown, part?: RecordPart): Buffer {
    try {
      const bytes = this.codec.encode(value, prefixBytes, part)
      writePrefix(bytes, this.id)
      return bytes
    } catch (error) {
      throw mismatch(error, this.id, this.subject)
    }
  }

  encodeJson(text: string): Buffer {
    try {
      const bytes = this.codec.encodeJson(text, prefixBytes)
      writePrefix(bytes, this.id)
      return bytes
    } catch (error) {
      throw mismatch(error, this.id, this.subject)
    }
  }
}

/** Adds the schema to a SchemaValueError. Other errors are returned unchanged. */
export function mismatch(error: unknown, schema: number | string, subject: string | undefined): unknown {
  if (!(error instanceof SchemaValueError)) return error
  const message = `it does not match ${schemaName(schema, subject)}${error.path === "" ? ":" : ""} ${error.message}`
  return new SchemaMismatchError(message, subject, error.path, error)
}
