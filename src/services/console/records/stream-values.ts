/** Converts what the default codec of stream applications has written to JSON. */
import { isUtf8 } from "node:buffer"
import { printJson } from "../../../core/schema/typed/json.js"
import { Decimal } from "../../../core/schema/typed/decimal.js"
import { defaultCodec } from "../../../streams/default-codec.js"
import { decodedBytesMax } from "./bounds.js"

const marks = { json: 0xff, tagged: 0xfe } as const

/** A set becomes a list, a map a list of pairs, and bytes Base64. Times and what else JSON lacks become texts. */
function plain(value: unknown): unknown {
  if (typeof value === "number" && !Number.isFinite(value)) return String(value)
  if (typeof value !== "object" || value === null || value instanceof Decimal) return value ?? null
  if (Buffer.isBuffer(value)) return value.toString("base64")
  if (value instanceof Date) return value.toJSON()
  if (Array.isArray(value) || value instanceof Set || value instanceof Map) return [...value].map(plain)
  if (Object.getPrototypeOf(value) !== Object.prototype) return String(value)
  return Object.fromEntries(Object.entries(value).map(([name, each]) => [name, plain(each)]))
}

/** Undefined: the bytes are a string, have another format, or are too many. */
export function streamValueJson(bytes: Buffer): string | undefined {
  const isMarked = bytes[0] === marks.json || bytes[0] === marks.tagged
  if (!isMarked || bytes.length > decodedBytesMax || !isUtf8(bytes.subarray(1))) return undefined
  try {
    const value = defaultCodec.binary.decode(bytes.toString("latin1"))
    return bytes[0] === marks.json ? bytes.toString("utf8", 1) : printJson(plain(value))
  } catch {
    // Another codec can begin with the same byte.
    return undefined
  }
}
