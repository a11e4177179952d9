/** Encodes, decodes and checks the records of a JSON schema. */
import { SchemaValueError, type ValueCodec, type ValueFormat } from "../format.js"
import { bundle } from "./bundle.js"
import { writeDeclarations } from "./declarations.js"
import { isPlain, parseExactly, parsePlain, printExactly } from "./exact-json.js"
import { Validator } from "./validator.js"

function textOf(bytes: Buffer, at: number): string {
  const text = bytes.toString("utf8", at)
  // Invalid bytes become this character.
  if (text.includes("\ufffd") && !Buffer.from(text).equals(bytes.subarray(at)))
    throw new SchemaValueError("", "the payload is not UTF-8")
  return text
}

function codecOf(validator: Validator): ValueCodec {
  function read(text: string): unknown {
    const plain = parsePlain(text)
    if (plain !== undefined) {
      validator.check(plain, text.length)
      return plain
    }
    const exact = parseExactly(text)
    validator.checkExact(exact, text.length)
    return exact
  }

  return {
    encode(value: unknown, prefixBytes: number): Buffer {
      const text = printExactly(value)
      if (isPlain(value)) validator.check(value, text.length)
      else read(text)
      const bytes = Buffer.allocUnsafe(prefixBytes + Buffer.byteLength(text))
      bytes.write(text, prefixBytes)
      return bytes
    },
    decode: (bytes, at) => read(textOf(bytes, at)),
    fromJson: (text) => parsePlain(text) ?? parseExactly(text),
    toJson: printExactly,
  }
}

export const jsonValues: ValueFormat = {
  codec: (source) => codecOf(new Validator(bundle(source))),
  declarations: (source, name) => writeDeclarations(bundle(source), name),
}
