/**
 * Codecs that convert keys and values between bytes and the types of a program.
 *
 * A codec is never called with null: missing keys and tombstones stay null.
 */
import { types } from "node:util"
import { utf8TextOf } from "../../core/base/utf8.js"
import type { RecordPart } from "../../core/schema/format.js"
import { parseSent, printSent, printUntyped } from "../../core/schema/json/sent-json.js"
import type { Decimal } from "../../core/schema/typed/decimal.js"
import { isUnicode } from "../../core/schema/typed/inputs.js"
import { parseJson } from "../../core/schema/typed/json.js"
import { jsonCodecs, keyCodecs } from "./codec-origins.js"
import type { ConsumerRecord, Headers } from "../record.js"
import { droppingSchemaOf, type SchemaJson, storedText } from "./schema-json.js"
import type { StandardSchema } from "./standard-schema.js"
import { validateStored } from "./stored-types.js"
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

function textOf(bytes: Buffer): string {
  const text = utf8TextOf(bytes)
  if (text === undefined) throw new Error("these bytes are not UTF-8")
  return text
}

/** Text in UTF-8. Bytes that are not valid UTF-8 are an error, and so is a string with half of a surrogate pair. */
export const string: Codec<string> = {
  encode: (value) => {
    if (isUnicode(value)) return value
    const found = typeof value === "string" ? "half of a surrogate pair" : `a value of type ${typeof value}`
    throw new Error(`expected a string of valid Unicode, found ${found}`)
  },
  decode: textOf,
}

/** Bytes, unchanged. */
export const bytes: Codec<Uint8Array> = {
  encode: (value) => {
    if (types.isUint8Array(value)) return value
    throw new Error(`expected a Uint8Array, found a value of type ${typeof value}`)
  },
  decode: (value) => value,
}

/** The input type of the schema, if it declares one. Otherwise its output type. */
type SentBy<Output, Input> = unknown extends Input ? Output : Input

type JsonData =
  string | number | bigint | boolean | null | undefined | readonly JsonData[] | { [name: string]: JsonData }

/** What a reader without a schema gets of a `T`: a `Date` is a `string`. The types of `Kept` stay. */
type Received<T, Kept = never> = T extends JsonData | Kept | ((...args: never) => unknown)
  ? T
  : T extends { toJSON(): infer Written }
    ? Written
    : T extends object
      ? { [Name in keyof T]: Received<T[Name], Kept> }
      : T

interface JsonOptions {
  /** A fraction that a `number` would round is a `Decimal`. */
  readonly logicalTypes?: boolean
  /** Stores the value as it is sent, with its undeclared fields. For a schema whose output is no valid input. */
  readonly storeInput?: boolean
}

/**
 * JSON. A value is read as it was sent, or it is refused: `NaN`, a `Map` and the like. An integer beyond 2^53 is read
 * as a `bigint`, unless a schema declares a number. A `Date` is read as text, unless a schema declares a `Date`.
 *
 * With a schema, values that do not match it are neither sent nor returned, and its output is stored. Any library that
 * implements Standard Schema can be used, such as Zod, Valibot or ArkType.
 */
export function json<T = unknown>(
  schema?: undefined,
  options?: { readonly logicalTypes?: false },
): Codec<Received<T>, T | Received<T>>
export function json<T = unknown>(
  schema: undefined,
  options: { readonly logicalTypes?: boolean },
): Codec<Received<T, Decimal>, T | Received<T, Decimal>>
export function json<Output = unknown, Input = unknown>(
  schema: StandardSchema<Output, Input> | undefined,
  options?: JsonOptions,
): Codec<Output, SentBy<Output, Input>>
export function json(schema?: StandardSchema, options: JsonOptions = {}): Codec<unknown> {
  refuseUnknownOptions("json", options, { logicalTypes: true, storeInput: true })
  const codec = jsonCodec(schema, "value", options)
  keyCodecs.set(codec, jsonCodec(schema, "key", options))
  if (!options.logicalTypes) jsonCodecs.set(codec, schema)
  return codec
}

function jsonCodec(schema: StandardSchema | undefined, part: RecordPart, options: JsonOptions): Codec<unknown> {
  const { logicalTypes = false, storeInput = false } = options
  const parse: (text: string) => unknown = logicalTypes ? parseJson : parseSent
  if (schema === undefined)
    return { encode: (value) => printUntyped(value, part, logicalTypes), decode: (bytes) => parse(textOf(bytes)) }
  const style = { hasExponents: part === "value", hasDecimals: logicalTypes }
  const dropping = storeInput ? undefined : droppingSchemaOf(schema)
  const json: SchemaJson = { schema, dropping, part, storeInput, parse, print: (value) => printSent(value, style) }
  // Stores recognise a codec that may wait by its `async` functions.
  return {
    encode: async (value) => storedText(json, value),
    decode: async (bytes) => {
      const text = textOf(bytes)
      return validateStored(schema, () => parse(text))
    },
  }
}
