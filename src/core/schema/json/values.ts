/** Encodes, decodes and checks the records of a JSON schema. */
import { utf8TextOf } from "../../base/utf8.js"
import {
  type CodecOptions,
  type RecordPart,
  type SchemaSource,
  SchemaValueError,
  type ValueCodec,
  type ValueFormat,
} from "../format.js"
import { exactNumber, parseUnrounded } from "../typed/json.js"
import type { ValueType } from "../typed/types.js"
import { bundle } from "./bundle.js"
import { writeDeclarations } from "./declarations.js"
import { compacted, isPlain, numberOrBigint, parseExactly, parsePlain } from "./exact-json.js"
import { checkNoLoss } from "./losses.js"
import { printSent, printUntyped } from "./sent-json.js"
import { Validator } from "./validator.js"
import { jsonValueType } from "./value-type.js"

function textOf(bytes: Buffer, at: number): string {
  const text = utf8TextOf(bytes.subarray(at))
  if (text === undefined) throw new SchemaValueError("", "the payload is not UTF-8")
  return text
}

function bytesOf(text: string, prefixBytes: number): Buffer {
  const bytes = Buffer.allocUnsafe(prefixBytes + Buffer.byteLength(text))
  bytes.write(text, prefixBytes)
  return bytes
}

/** Refuses a number that a codec without `logicalTypes` could not read. */
function storedNumber(text: string, path: string): unknown {
  numberOrBigint(text, path)
  return exactNumber(text, path)
}

/** `JSON.stringify` writes such an escape only for half of a surrogate pair. */
const surrogateEscape = /\\ud[89a-f]/i

const printed = (value: unknown, part: RecordPart | undefined): string =>
  part === undefined ? printSent(value, { hasExponents: false, hasDecimals: true }) : printUntyped(value, part, true)

function codecOf(source: SchemaSource, { logicalTypes = false, readCheck = "all" }: CodecOptions = {}): ValueCodec {
  // Reading without a check compiles nothing, so it works with every schema.
  let validator = readCheck === "none" ? undefined : new Validator(bundle(source))
  let withoutFormats: Validator | undefined
  let type: ValueType | undefined

  function check(value: unknown, text: string, isPlainValue: boolean, extent: "all" | "structure"): void {
    const method = isPlainValue ? "check" : "checkExact"
    validator ??= new Validator(bundle(source))
    try {
      validator[method](value, text.length)
    } catch (error) {
      if (extent === "all" || !(error instanceof SchemaValueError)) throw error
      // Formats are tried first, because a `oneOf` can need them to tell its members apart.
      withoutFormats ??= new Validator(bundle(source), false)
      withoutFormats[method](value, text.length)
    }
  }

  function checkText(text: string): void {
    const plain = parseUnrounded(text)
    const value = plain ?? parseExactly(text, storedNumber)
    check(value, text, plain !== undefined, "all")
    if (logicalTypes && surrogateEscape.test(text)) checkNoLoss(value, true)
  }

  function decode(bytes: Buffer, at: number): unknown {
    const text = textOf(bytes, at)
    const plain = logicalTypes ? parseUnrounded(text) : parsePlain(text)
    const value = plain ?? parseExactly(text, logicalTypes ? exactNumber : numberOrBigint)
    if (readCheck !== "none") check(value, text, plain !== undefined, readCheck)
    return value
  }

  return {
    encode(value: unknown, prefixBytes: number, part?: RecordPart): Buffer {
      const isPlainValue = isPlain(value)
      const text = isPlainValue ? JSON.stringify(value) : printed(value, part)
      if (isPlainValue && !(logicalTypes && surrogateEscape.test(text))) check(value, text, true, "all")
      else checkText(text)
      return bytesOf(text, prefixBytes)
    },
    encodeJson(text: string, prefixBytes: number): Buffer {
      const stored = compacted(text)
      checkText(stored)
      return bytesOf(stored, prefixBytes)
    },
    decode,
    decodeJson(bytes: Buffer, at: number): string {
      if (readCheck !== "none") decode(bytes, at)
      return compacted(textOf(bytes, at))
    },
    typeOf: () => (type ??= jsonValueType(source)),
  }
}

export const jsonValues: ValueFormat = {
  codec: codecOf,
  declarations: (source, name, logicalTypes) => writeDeclarations(bundle(source), name, logicalTypes),
}
