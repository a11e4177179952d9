/** Checks that a text is base64 with padding (RFC 4648). */
import { Buffer } from "node:buffer"

/** Longer texts are checked in pieces of this length. */
const pieceLength = 64 << 10
const scratch = Buffer.allocUnsafeSlow(pieceLength)
/** V8 answers this without a search for a text that has one byte per character. */
const wideCharacter = /[\u0100-\uffff]/

/**
 * Decodes the text and counts its bytes, which is many times faster than a regular expression. Node's decoder skips
 * invalid characters or stops at them, so bytes are missing then. It does accept `-`, `_`, and wide characters whose
 * low byte is valid.
 */
export function isBase64(text: string): boolean {
  const { length } = text
  if (length % 4 !== 0 || text.includes("-") || text.includes("_") || wideCharacter.test(text)) return false
  let bytes = 0
  for (let at = 0; at < length; at += pieceLength) bytes += scratch.write(text.slice(at, at + pieceLength), "base64")
  const padding = text[length - 1] !== "=" ? 0 : text[length - 2] !== "=" ? 1 : 2
  return bytes === (length / 4) * 3 - padding
}
