/**
 * Builds codecs that keep the values of a program in JSON or in the format of a registry.
 *
 * A value that such a format would change is written with the mark of the default codec, which neither format uses.
 */
import { isDeepStrictEqual } from "node:util"
import { forKeys, jsonCodecs, type LoadedCodec } from "../../client/typed/codec-origins.js"
import { covers } from "../../client/schema/covers.js"
import { SchemaMismatchError } from "../../client/schema-errors.js"
import { prefixBytes } from "../../client/schema/wire-format.js"
import { validateStored } from "../../client/typed/stored-types.js"
import { checkNoLoss } from "../../core/schema/json/losses.js"
import { longInteger, parseSent } from "../../core/schema/json/sent-json.js"
import { type Binary, binaryOf, binaryOfBytes, bytesOf, textOf } from "../binary.js"
import { directCodec } from "../codecs.js"
import { defaultCodec, isJson, isMarked, marked } from "../default-codec.js"
import { type AnyCodec, isThenable } from "../stores/store-codec.js"
import type { StoredPart } from "./stored-codec.js"

const fallback = defaultCodec.binary

/**
 * A store writes a large `number` as digits, and a bigint with the mark. So only in an entry that `JSON.stringify`
 * cannot have written, such as one of Java, are the digits of an integer beyond 2^53 a bigint.
 */
function parseStored(text: string): unknown {
  const value: unknown = JSON.parse(text)
  return longInteger.test(text) && JSON.stringify(value) !== text ? parseSent(text) : value
}

/** `given` is `json()`, with or without a schema, or the default codec. */
export function inJson(given: AnyCodec, part: StoredPart["part"]): AnyCodec {
  const schema = jsonCodecs.get(given)
  if (jsonCodecs.has(given) && schema === undefined) return part === "key" ? plainKeys(given) : plainValues(given)
  let isAsynchronous = false
  const parse = (text: string, read = parseStored): unknown => {
    if (schema === undefined) return read(text)
    const result = validateStored(schema, () => read(text))
    if (!isThenable(result)) return result
    isAsynchronous = true
    result.then(undefined, () => {})
    throw new Error("stored JSON cannot be read with a schema that validates asynchronously")
  }
  const isKept = (text: string, value: unknown): boolean => {
    try {
      return !isAsynchronous && isDeepStrictEqual(parse(text), value)
    } catch {
      // The output of a schema need not be a valid input, and its functions can throw anything.
      return false
    }
  }
  /** A store writes as text only what its schema returns as plain JSON. In any other entry, it may want a bigint. */
  const parseEntry = (text: string): unknown => {
    if (schema === undefined || !longInteger.test(text)) return parse(text)
    try {
      const value = parse(text)
      if (isJson(value, 0)) return value
    } catch {
      // The second attempt reports an entry that the schema refuses in both forms.
    }
    return parse(text, parseSent)
  }
  return directCodec<unknown>({
    encode: (value) => {
      if (!isJson(value, 0)) return marked(value)
      const text = JSON.stringify(value)
      return schema === undefined || isKept(text, value) ? binaryOf(text) : marked(value)
    },
    decode: (binary) => (isMarked(binary) ? fallback.decode(binary) : parseEntry(textOf(binary))),
  })
}

/** A repartition topic needs no binary string in between. */
function withTexts(
  print: (value: unknown) => string | undefined,
  parse: (text: string) => unknown,
  mark = marked,
): AnyCodec {
  const codec = directCodec<unknown>({
    encode: (value) => {
      const text = print(value)
      return text === undefined ? mark(value) : binaryOf(text)
    },
    decode: (binary) => (isMarked(binary) ? fallback.decode(binary) : parse(textOf(binary))),
  })
  return {
    ...codec,
    encode: (value) => print(value) ?? bytesOf(mark(value)),
    decode: (bytes) => (bytes[0]! >= 0xfe ? codec.decode(bytes) : parse(bytes.toString())),
  }
}

/** Keys have the bytes of their topic, because those decide their partitions. */
const plainKeys = (given: AnyCodec): AnyCodec => withTexts(forKeys(given).encode as (key: unknown) => string, parseSent)

/** The digits that a store writes are a `number`, as in all releases. So a value with a bigint gets the mark. */
function plainValues(given: AnyCodec): AnyCodec {
  const asRead = (value: unknown): unknown => parseSent(given.encode(value as never) as string)
  const print = (value: unknown): string | undefined => {
    const kept = checkNoLoss(value, false) ? asRead(value) : undefined
    if (kept === undefined) return JSON.stringify(value) ?? given.encode(value as never)
    return isJson(kept, 0) ? JSON.stringify(kept) : undefined
  }
  return withTexts(print, parseStored, (value) => marked(asRead(value)))
}

export const hasSchemaId = (binary: Binary): boolean => binary.length >= prefixBytes && binary.charCodeAt(0) === 0

/** Reads the entries of the default codec too. Without a writer, it writes only those. */
export function withRegistry(loaded: LoadedCodec, { part, codec }: StoredPart): AnyCodec {
  const { writer } = loaded
  const evolved = codec.given === defaultCodec ? (value: unknown) => value : loaded.evolved
  // A key that a function has made may lack fields that have defaults.
  const isKept = part === "key" ? covers : isDeepStrictEqual
  const framed = (value: unknown): Buffer | undefined => {
    if (writer === undefined || codec.isStrict) return writer?.encode(value)
    try {
      const bytes = writer.encode(value)
      return isKept(loaded.decode(bytes), value) ? bytes : undefined
    } catch (error) {
      if (error instanceof SchemaMismatchError) return undefined
      throw error
    }
  }
  return directCodec<unknown>({
    encode: (value) => {
      const bytes = framed(value)
      if (bytes !== undefined) return binaryOfBytes(bytes)
      const binary = fallback.encode(value)
      return hasSchemaId(binary) ? marked(value) : binary
    },
    decode: (binary) => (hasSchemaId(binary) ? loaded.decode(bytesOf(binary)) : evolved(fallback.decode(binary))),
  })
}
