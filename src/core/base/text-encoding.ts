/** Converts the bytes of a text file, a piped text or an HTTP body to a string. */

/** The message has none of the bytes, which may be a secret. The caller adds where they are from. */
export class NotUtf8Error extends Error {
  constructor(problem = "it is not UTF-8") {
    super(`${problem}; save it as UTF-8`)
  }
}

const decoder = new TextDecoder("utf-8", { fatal: true })

/** Decodes UTF-8 and removes its byte-order mark. Errors: NotUtf8Error. */
export function decodeText(bytes: Uint8Array): string {
  let text: string
  try {
    text = decoder.decode(bytes)
  } catch {
    throw new NotUtf8Error()
  }
  // Refuses zero bytes, because ASCII in UTF-16 without a mark is valid UTF-8.
  if (text.includes("\0")) throw new NotUtf8Error("it has a zero byte, as UTF-16 and binary data do")
  return text
}
