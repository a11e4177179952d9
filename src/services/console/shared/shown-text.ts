/** Writes the contents of records as the pages show them. A search looks in the same texts. */
import type { ShownRecord } from "./records.js"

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

export const spacedHex = (hex: string): string => hex.replace(/..(?!$)/g, "$& ")

export const headersLine = (headers: ShownRecord["headers"]): string =>
  headers
    .map(({ name, value }) => (value === null ? name : `${name}=${value.form === "hex" ? "0x" : ""}${value.text}`))
    .join(", ")
