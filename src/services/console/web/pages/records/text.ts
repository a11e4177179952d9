/** Converts the contents of records for the screen: hidden characters, indented JSON, hex dumps and base64. */

/** Controls, characters that change the direction or have no width, and separators of lines. */
const hidden = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}\u00ad\u200b\u2060-\u2064\ufeff\u{e0000}-\u{e007f}]/gu

function symbolOf(character: string): string {
  const code = character.codePointAt(0)!
  if (code < 0x20) return String.fromCharCode(0x2400 + code)
  return `‹U+${code.toString(16).toUpperCase().padStart(4, "0")}›`
}

export const visibleLine = (text: string): string => text.replace(hidden, symbolOf)

/** Line feeds and tabs stay. */
export const visibleLines = (text: string): string =>
  text.replace(hidden, (character) => ("\n\t".includes(character) ? character : symbolOf(character)))

/** Deeper levels stay in one line, so that the text cannot grow much. */
const indentedDepthMax = 16

/** For JSON without spaces. It is not parsed, so numbers stay as they are. */
export function indented(json: string): string {
  let [depth, isInText] = [0, false]
  const lineAt = (level: number) => (depth > indentedDepthMax ? "" : `\n${"  ".repeat(level)}`)
  return json.replace(/\\.|\{\}|\[\]|["{}[\],:]/g, (token) => {
    if (token === '"') isInText = !isInText
    if (isInText || token === '"' || token.length > 1) return token
    if (token === ":") return ": "
    if (token === ",") return `,${lineAt(depth)}`
    if (token === "{" || token === "[") return token + lineAt(++depth)
    const closed = lineAt(depth - 1) + token
    depth--
    return closed
  })
}

/** A binary text has one character for each byte, as for `atob` and `btoa`. */
export const hexOf = (binary: string): string =>
  Array.from(binary, (byte) => byte.charCodeAt(0).toString(16).padStart(2, "0")).join("")

export const binaryOfHex = (hex: string): string =>
  hex.replace(/../g, (pair) => String.fromCharCode(Number.parseInt(pair, 16)))

/** Undefined: the bytes are not UTF-8. */
export function utf8Of(binary: string): string | undefined {
  try {
    const bytes = Uint8Array.from(binary, (byte) => byte.charCodeAt(0))
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    return undefined
  }
}

export const spacedHex = (hex: string): string => hex.replace(/..(?!$)/g, "$& ")

const dumpLineBytes = 16

export function hexDump(binary: string): string {
  return Array.from({ length: Math.ceil(binary.length / dumpLineBytes) }, (_, line) => {
    const at = line * dumpLineBytes
    const bytes = binary.slice(at, at + dumpLineBytes)
    const hex = spacedHex(hexOf(bytes)).padEnd(dumpLineBytes * 3)
    return `${at.toString(16).padStart(8, "0")}  ${hex} ${bytes.replace(/[^ -~]/g, ".")}`
  }).join("\n")
}
