/** Lists the functions of SQL for BYTES and their encodings. */
import { isUtf8 } from "node:buffer"
import { bytesValue } from "../conversions.js"
import { badInput } from "../no-result.js"
import { integerOf } from "../numbers.js"
import { arrayOf, type Type, types } from "../types.js"
import { mapScalars, type Value } from "../values.js"
import { type Functions, type List, scalar, type ScalarFunction } from "./scalar.js"

interface Encoding {
  bytes(text: string): Buffer | undefined
  text(bytes: Buffer): string
}

const encodings: Readonly<Record<string, Encoding>> = {
  hex: {
    bytes: (text) => (text.length % 2 === 0 && !/[^\da-f]/i.test(text) ? Buffer.from(text, "hex") : undefined),
    text: (bytes) => bytes.toString("hex").toUpperCase(),
  },
  utf8: {
    bytes: (text) => Buffer.from(text),
    text: (bytes) => (isUtf8(bytes) ? bytes.toString() : badInput("the bytes are not UTF-8", bytes.toString())),
  },
  ascii: {
    bytes: (text) => Buffer.from(text.replace(/\P{ASCII}/gu, "?")),
    text: (bytes) => bytes.toString("latin1").replace(/\P{ASCII}/gu, "\ufffd"),
  },
  base64: { bytes: bytesValue, text: (bytes) => bytes.toString("base64") },
}

function encoding(name: string): Encoding {
  if (Object.hasOwn(encodings, name.toLowerCase())) return encodings[name.toLowerCase()]!
  throw new Error(`this encoding is unknown. Use one of ${Object.keys(encodings).join(", ")}`)
}

const bytesIn = (text: string, name: string): Buffer =>
  encoding(name).bytes(text) ?? badInput(`the text is not ${name}`)

/** Removes the marks of 0x1f and X'1f'. */
const hexDigits = (text: string): string =>
  text.startsWith("0x") ? "0".repeat(text.length % 2) + text.slice(2) : text.replace(/^x'(.*)'$/i, "$1")

function recoded(text: string, fromName: string, toName: string): string {
  const [from, to] = [encoding(fromName), encoding(toName)]
  const bytes = bytesIn(from === encodings.hex ? hexDigits(text) : text, fromName)
  return to === encodings.hex ? bytes.toString("hex") : to.text(bytes)
}

function numberFromBytes(type: Type, length: number, read: (bigEndian: Buffer) => Value): ScalarFunction {
  const run = (bytes: Buffer, order = "BIG_ENDIAN"): Value => {
    if (!/^(BIG|LITTLE)_ENDIAN$/i.test(order)) throw new Error("expected 'BIG_ENDIAN' or 'LITTLE_ENDIAN'")
    if (bytes.length !== length) badInput(`there are ${bytes.length} bytes instead of ${length}`)
    return read(/^B/i.test(order) ? bytes : Buffer.from(bytes).reverse())
  }
  return { ...scalar("y?s", type, run, 1), keepsNaN: true }
}

/** Lets a function of texts take BYTES. It gets a character for each byte. */
export function alsoForBytes(ofTexts: ScalarFunction): ScalarFunction {
  const run = ofTexts.run as (...args: List) => Value
  const forBytes = scalar(
    ofTexts.parameters.replaceAll("s", "y").replaceAll("S", "Y"),
    (args) => (ofTexts.type(args).kind === "ARRAY" ? arrayOf(types.bytes) : types.bytes),
    (...args: List) => {
      const result = run(...args.map((each) => (Buffer.isBuffer(each) ? each.toString("latin1") : each)))
      return mapScalars(result, types.any, (text) => Buffer.from(text as string, "latin1"))
    },
  )
  return { ...ofTexts, forBytes }
}

export const bytesFunctions: Functions = {
  TO_BYTES: scalar("ss", types.bytes, bytesIn, 1),
  FROM_BYTES: scalar("ys", types.string, (bytes: Buffer, name: string) => encoding(name).text(bytes), 1),
  ENCODE: scalar("sss", types.string, recoded),
  INT_FROM_BYTES: numberFromBytes(types.int, 4, (bytes) => bytes.readInt32BE()),
  BIGINT_FROM_BYTES: numberFromBytes(types.bigint, 8, (bytes) => integerOf(bytes.readBigInt64BE())),
  DOUBLE_FROM_BYTES: numberFromBytes(types.double, 8, (bytes) => bytes.readDoubleBE()),
}
