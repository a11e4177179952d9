/** Converts the bytes of a text file, a piped text or an HTTP body to a string. */
import { isUtf8 } from "node:buffer"

/** The message has none of the bytes, which may be a secret. The caller adds where they are from. */
export class NotUtf8Error extends Error {
  constructor(problem = "it is not UTF-8") {
    super(`${problem}; save it as UTF-8`)
  }
}

const decoder = new TextDecoder()

/** Undefined: the bytes are a text in UTF-8. */
export function problemOfText(bytes: Uint8Array): NotUtf8Error | undefined {
  if (!isUtf8(bytes)) return new NotUtf8Error()
  // Refuses zero bytes, because ASCII in UTF-16 without a mark is valid UTF-8.
  return bytes.includes(0) ? new NotUtf8Error("it has a zero byte, as UTF-16 and binary data do") : undefined
}

/** Decodes UTF-8 and removes its byte-order mark. Errors: NotUtf8Error. */
export function decodeText(bytes: Uint8Array): string {
  const problem = problemOfText(bytes)
  if (problem !== undefined) throw problem
  return decoder.decode(bytes)
}
