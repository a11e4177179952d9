/** Converts the contents of records for the screen: hex dumps and base64. */
import { spacedHex } from "../../../shared/shown-text.js"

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

const dumpLineBytes = 16

export function hexDump(binary: string): string {
  return Array.from({ length: Math.ceil(binary.length / dumpLineBytes) }, (_, line) => {
    const at = line * dumpLineBytes
    const bytes = binary.slice(at, at + dumpLineBytes)
    const hex = spacedHex(hexOf(bytes)).padEnd(dumpLineBytes * 3)
    return `${at.toString(16).padStart(8, "0")}  ${hex} ${bytes.replace(/[^ -~]/g, ".")}`
  }).join("\n")
}
