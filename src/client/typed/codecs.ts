/**
 * Codecs that convert keys and values between bytes and the types of a program.
 *
 * A codec is never called with null: missing keys and tombstones stay null.
 */
import { checkNoLoss } from "../../core/schema/json/losses.js"
import { parseJson, printJson } from "../../core/schema/typed/json.js"
import { jsonCodecs } from "./codec-origins.js"
import type { ConsumerRecord } from "../consumer/record.js"
import type { Headers } from "../producer/producer-batch.js"
import { warnOfLoss } from "./json-losses.js"
import { type StandardSchema, validate } from "./standard-schema.js"
import { validateStored } from "./stored-dates.js"
import { refuseUnknownOptions } from "../options/unknown-options.js"

/** `T` is the type that is read. `Sent` is the type that is sent, if it differs. */
export interface Codec<T, Sent = T> {
  /**
   * Converts a value to the bytes that are stored. An error that is thrown here becomes a CodecError that names the
   * record.
   */
  encode(value: Sent): Uint8Array | string | Promise<Uint8Array | string>
  /** Converts stored bytes to a value. */
  decode(bytes: Buffer): T | Promise<T>
  /**
   * For a codec that needs the topic or the headers. A topic calls it once, and uses the result in place of this codec.
   * `encode` and `decode` get no second argument, because functions of other libraries give it their own meaning.
   */
  inTopic?(context: CodecContext): TopicCodec<T, Sent>
}

export interface CodecContext {
  readonly topic: string
  readonly part: "key" | "value"
}

/** A codec for the keys or the values of one topic. It also gets the headers of the record. */
export interface TopicCodec<T, Sent = T> {
  /** Converts a value to the bytes that are stored. */
  encode(value: Sent, headers: Headers | undefined): Uint8Array | string | Promise<Uint8Array | string>
  /** Converts stored bytes to a value. */
  decode(bytes: Buffer, headers: ConsumerRecord["headers"]): T | Promise<T>
}

/** Text in UTF-8. Bytes that are not valid UTF-8 are an error. */
export const string: Codec<string> = {
  encode: (value) => value,
  decode: (bytes) => {
    const text = bytes.toString()
    // Invalid bytes are decoded as U+FFFD, which has three bytes in UTF-8.
    if (text.includes("\ufffd") && !Buffer.from(text, "utf8").equals(bytes))
      throw new Error("these bytes are not UTF-8")
    return text
  },
}

/** Bytes, unchanged. */
export const bytes: Codec<Uint8Array> = {
  encode: (value) => value,
  decode: (value) => value,
}

/** The input type of the schema, if it declares one. Otherwise its output type. */
type SentBy<Output, Input> = unknown extends Input ? Output : Input

/**
 * JSON. With a schema, values that do not match it are neither sent nor returned. Any library that implements Standard
 * Schema can be used, such as Zod, Valibot or ArkType.
 *
 * A schema may change values. Its input is stored unchanged, and its output is read. A `Date` is stored as text, and is
 * read as a `Date` where the schema asks for one. A schema also refuses a value whose content JSON would lose, such as
 * a `Map`. Without one, such a value is stored as `JSON.stringify` writes it, with one warning. With `logicalTypes`, a
 * number that `JSON.parse` would round is a `bigint` or a `Decimal`.
 */
export function json<Output = unknown, Input = unknown>(
  schema?: StandardSchema<Output, Input>,
  options: { readonly logicalTypes?: boolean } = {},
): Codec<Output, SentBy<Output, Input>> {
  refuseUnknownOptions("json", options, { logicalTypes: true })
  if (options.logicalTypes) return jsonCodec(schema, { parse: parseJson, stringify: printJson })
  const codec = jsonCodec(schema, JSON)
  jsonCodecs.set(codec, schema)
  return codec
}

function jsonCodec<Output>(
  schema: StandardSchema<Output> | undefined,
  format: { parse(text: string): unknown; stringify(value: unknown): string },
): Codec<Output, unknown> {
  const text = (value: unknown): string => {
    const written: string | undefined = format.stringify(value)
    if (written === undefined) throw new Error(`a value of type ${typeof value} cannot be written as JSON`)
    if (schema === undefined) warnOfLoss(value)
    else checkNoLoss(value, false)
    return written
  }
  const parse = (value: Buffer): unknown => format.parse(value.toString("utf8"))
  if (schema === undefined) return { encode: text, decode: (value) => parse(value) as Output }
  return {
    encode: async (value) => {
      await validate(schema, value)
      return text(value)
    },
    decode: async (value) => validateStored(schema, () => parse(value)),
  }
}
