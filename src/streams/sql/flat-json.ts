/**
 * Reads chosen fields directly from the bytes of a JSON object, without a text or an object for the whole record.
 *
 * It takes only objects with the expected names in the expected order, and only simple scalars. `readJson` reads the
 * others, and has the same results.
 */
import { isUtf8 } from "node:buffer"
import type { Value } from "./values.js"

const [space, quote, minus, point, zero, nine, backslash, closingBrace] = [32, 34, 45, 46, 48, 57, 92, 125]
/** A double holds so many digits, and their division by a power of ten is rounded correctly. */
const numberLengthMax = 15
const fractionMin = 1e-6
const words = [true, false, null].map((value) => ({ value, bytes: Buffer.from(String(value)) }))
const [openingBrace, comma] = [Buffer.from("{"), Buffer.from(",")]

export class FlatJsonReader {
  readonly #fields: readonly { readonly name: Buffer; readonly isWanted: boolean }[]
  #at = 0

  constructor(names: readonly string[], wantedIndexes: readonly number[]) {
    this.#fields = names.map((name, index) => ({
      name: Buffer.from(`${JSON.stringify(name)}:`),
      isWanted: wantedIndexes.includes(index),
    }))
  }

  /** One value for each name. A text that is not wanted is null. Undefined: these bytes need `parseJson`. */
  read(bytes: Buffer): Value[] | undefined {
    const fields = this.#fields
    const values = new Array<Value>(fields.length)
    this.#at = 0
    for (let index = 0; index < fields.length; index++) {
      const { name, isWanted } = fields[index]!
      if (!this.#skip(bytes, index === 0 ? openingBrace : comma) || !this.#skip(bytes, name)) return undefined
      const first = bytes[this.#at]!
      const value =
        first === quote ? this.#text(bytes, isWanted) : first <= nine ? this.#number(bytes) : this.#word(bytes)
      if (value === undefined) return undefined
      values[index] = value
    }
    return fields.length > 0 && this.#at === bytes.length - 1 && bytes[this.#at] === closingBrace ? values : undefined
  }

  /** Also skips one space, as Python writes it. */
  #skip(bytes: Buffer, expected: Buffer): boolean {
    let at = this.#at
    if (at + expected.length >= bytes.length) return false
    for (let index = 0; index < expected.length; index++) if (bytes[at++] !== expected[index]) return false
    this.#at = bytes[at] === space ? at + 1 : at
    return true
  }

  #word(bytes: Buffer): Value | undefined {
    return words.find((word) => this.#skip(bytes, word.bytes))?.value
  }

  #text(bytes: Buffer, isWanted: boolean): Value | undefined {
    const start = this.#at + 1
    let bits = 0
    for (let at = start; at < bytes.length; at++) {
      const byte = bytes[at]!
      if (byte < space || byte === backslash) break
      bits |= byte
      if (byte !== quote) continue
      if (bits > 0x7f && !isUtf8(bytes.subarray(start, at))) break
      this.#at = at + 1
      return isWanted ? bytes.toString(undefined, start, at) : null
    }
    return undefined
  }

  #number(bytes: Buffer): number | undefined {
    const sign = bytes[this.#at] === minus ? -1 : 1
    const start = sign < 0 ? this.#at + 1 : this.#at
    let at = start
    let digits = 0
    let divisor = 0
    for (; at < bytes.length; at++) {
      const byte = bytes[at]!
      if (byte === point && divisor === 0 && at > start) divisor = 1
      else if (byte < zero || byte > nine) break
      else {
        digits = digits * 10 + (byte - zero)
        divisor *= 10
      }
    }
    this.#at = at
    const hasLeadingZero = bytes[start] === zero && at > start + 1 && bytes[start + 1] !== point
    if (at === start || at - start > numberLengthMax || hasLeadingZero) return undefined
    if (divisor === 0) return sign * digits
    // 10.50 keeps its zero as a DECIMAL.
    return bytes[at - 1]! > zero && digits / divisor >= fractionMin ? (sign * digits) / divisor : undefined
  }
}
