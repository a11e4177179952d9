/**
 * Converts the bytes of a text file to a string: UTF-8, or UTF-16 with a byte-order mark. Removes any mark.
 *
 * Invalid bytes are an error with the line number. Only if the caller allows it, a file that is not UTF-8 is read as
 * Latin-1.
 */
import { Buffer, isUtf8 } from "node:buffer"

const marks = [
  { encoding: "utf-8", bytes: [0xef, 0xbb, 0xbf] },
  { encoding: "utf-16le", bytes: [0xff, 0xfe] },
  { encoding: "utf-16be", bytes: [0xfe, 0xff] },
] as const

/**
 * The encoding of the byte-order mark at the start. "incomplete": more bytes are needed. Undefined: there is no mark.
 */
export function byteOrderMark(bytes: Uint8Array): (typeof marks)[number] | "incomplete" | undefined {
  for (const mark of marks) {
    const given = bytes.subarray(0, mark.bytes.length)
    if (given.every((byte, index) => byte === mark.bytes[index]))
      return given.length === mark.bytes.length ? mark : "incomplete"
  }
  return undefined
}

/** Removes a UTF-8 byte-order mark. */
export function withoutMark(bytes: Buffer): Buffer {
  const mark = byteOrderMark(bytes)
  return typeof mark === "object" && mark.encoding === "utf-8" ? bytes.subarray(mark.bytes.length) : bytes
}

/**
 * Decodes a whole file as UTF-8, or in the encoding of its byte-order mark, which is removed.
 *
 * Errors: an Error that names the first invalid line. With `fallback`, bytes that are not UTF-8 are decoded as Latin-1.
 */
export function decodeText(bytes: Buffer, fallback?: "latin1"): string {
  const mark = byteOrderMark(bytes)
  if (typeof mark !== "object" && fallback !== undefined && !isUtf8(bytes)) return bytes.toString(fallback)
  if (typeof mark !== "object" || mark.encoding === "utf-8") checkUtf8(bytes)
  // Removes the mark.
  const text = new TextDecoder(typeof mark === "object" ? mark.encoding : "utf-8").decode(bytes)
  if (typeof mark === "object" && mark.encoding !== "utf-8") checkUtf16(bytes, mark.encoding, text)
  const zero = text.indexOf("\0")
  if (zero >= 0)
    throw new Error(
      `line ${lineCount(text.slice(0, zero))} has a zero byte, as UTF-16 without a byte-order mark has; save it as UTF-8`,
    )
  return text
}

function checkUtf8(bytes: Buffer): void {
  if (isUtf8(bytes)) return
  const lines = bytes.toString("latin1").split("\n")
  const wrong = lines.findIndex((line) => !isUtf8(Buffer.from(line, "latin1")))
  throw new Error(`line ${wrong + 1} is not UTF-8; save it as UTF-8`)
}

/** Invalid bytes are U+FFFD in `text`. */
function checkUtf16(bytes: Buffer, encoding: string, text: string): void {
  try {
    new TextDecoder(encoding, { fatal: true }).decode(bytes)
  } catch {
    throw new Error(`line ${lineCount(text.slice(0, text.indexOf("\ufffd")))} is not UTF-16; save it as UTF-8`)
  }
}

const lineCount = (text: string): number => text.split("\n").length
