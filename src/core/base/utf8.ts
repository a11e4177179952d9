/** Decodes the text of a key or value without changing a character. */
import { TextDecoder } from "node:util"

/** A byte-order mark is a character of the text. */
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true })

/** Undefined: the bytes are not UTF-8. */
export function utf8TextOf(bytes: Uint8Array): string | undefined {
  try {
    return decoder.decode(bytes)
  } catch (error) {
    if ((error as { code?: string }).code === "ERR_ENCODING_INVALID_ENCODED_DATA") return undefined
    throw error
  }
}
