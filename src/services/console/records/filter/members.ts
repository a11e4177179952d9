/**
 * Finds some members of a JSON object in its bytes, without building the others. Parsing whole values would take most
 * of the time of a search.
 *
 * It checks the syntax of all bytes (RFC 8259), and gives up on anything unusual. The caller then parses the value.
 */
import { isUtf8 } from "node:buffer"

const depthMax = 32
/** The position after a part that is not accepted. */
const refused = -1

const [quote, backslash, comma, colon, minus, plus, dot, zero] = Buffer.from('"\\,:-+.0') as unknown as Eight
const [openObject, closeObject, openList, closeList, smallE, capitalE, smallU, space] = Buffer.from(
  "{}[]eEu ",
) as unknown as Eight
type Eight = readonly [number, number, number, number, number, number, number, number]

const words = ["true", "false", "null"].map((word) => Buffer.from(word))
const escapes = new Set(Buffer.from('"\\/bfnrt'))

function afterBlanks(bytes: Buffer, at: number): number {
  for (; at < bytes.length && bytes[at]! <= space; at++)
    if (bytes[at] !== space && bytes[at] !== 0x0a && bytes[at] !== 0x0d && bytes[at] !== 0x09) break
  return at
}

/** At least one. */
function afterDigits(bytes: Buffer, start: number): number {
  let at = start
  while (at < bytes.length && bytes[at]! >= zero && bytes[at]! <= zero + 9) at++
  return at > start ? at : refused
}

function afterNumber(bytes: Buffer, at: number): number {
  if (bytes[at] === minus) at++
  at = bytes[at] === zero ? at + 1 : afterDigits(bytes, at)
  if (at !== refused && bytes[at] === dot) at = afterDigits(bytes, at + 1)
  if (at === refused || (bytes[at] !== smallE && bytes[at] !== capitalE)) return at
  return afterDigits(bytes, bytes[at + 1] === minus || bytes[at + 1] === plus ? at + 2 : at + 1)
}

function hasAt(bytes: Buffer, at: number, wanted: Buffer): boolean {
  for (let index = 0; index < wanted.length; index++) if (bytes[at + index] !== wanted[index]) return false
  return true
}

export class MemberFinder {
  readonly #names: readonly Buffer[]
  /** The start and the end of the value of each name. */
  readonly #places: Int32Array
  #isAscii = true
  #escapes = 0

  constructor(names: readonly string[]) {
    this.#names = names.map((name) => Buffer.from(name))
    this.#places = new Int32Array(2 * names.length)
  }

  /** False: the bytes may be something else than an object. */
  read(bytes: Buffer): boolean {
    for (let index = 0; index < this.#places.length; index++) this.#places[index] = 0
    this.#isAscii = true
    const start = afterBlanks(bytes, 0)
    const end = bytes[start] === openObject ? this.#afterContainer(bytes, start, 1) : refused
    return end !== refused && afterBlanks(bytes, end) === bytes.length && (this.#isAscii || isUtf8(bytes))
  }

  /** After `read`: the JSON of the member with this index in `names`. Undefined: the object does not have it. */
  textOf(bytes: Buffer, index: number): string | undefined {
    const end = this.#places[2 * index + 1]!
    return end === 0 ? undefined : bytes.toString("utf8", this.#places[2 * index], end)
  }

  #afterValue(bytes: Buffer, at: number, depth: number): number {
    const first = bytes[at]!
    if (first === quote) return this.#afterString(bytes, at)
    if (first <= zero + 9) return afterNumber(bytes, at)
    if (first === openObject || first === openList) return this.#afterContainer(bytes, at, depth + 1)
    for (const word of words) if (hasAt(bytes, at, word)) return at + word.length
    return refused
  }

  #afterString(bytes: Buffer, at: number): number {
    for (at++; at < bytes.length; at++) {
      const byte = bytes[at]!
      if (byte === quote) return at + 1
      if (byte < space) return refused
      if (byte >= 0x80) this.#isAscii = false
      if (byte !== backslash) continue
      this.#escapes++
      at++
      const isCode = bytes[at] === smallU && /^[\da-f]{4}$/i.test(bytes.toString("latin1", at + 1, at + 5))
      if (!isCode && !escapes.has(bytes[at]!)) return refused
    }
    return refused
  }

  #afterContainer(bytes: Buffer, at: number, depth: number): number {
    if (depth > depthMax) return refused
    const close = bytes[at] === openObject ? closeObject : closeList
    at = afterBlanks(bytes, at + 1)
    if (bytes[at] === close) return at + 1
    for (;;) {
      at = close === closeObject ? this.#afterMember(bytes, at, depth) : this.#afterValue(bytes, at, depth)
      if (at === refused) return refused
      at = afterBlanks(bytes, at)
      if (bytes[at] !== comma) return bytes[at] === close ? at + 1 : refused
      at = afterBlanks(bytes, at + 1)
    }
  }

  #afterMember(bytes: Buffer, at: number, depth: number): number {
    const escapesBefore = this.#escapes
    const nameEnd = bytes[at] === quote ? this.#afterString(bytes, at) : refused
    if (nameEnd === refused || (depth === 1 && this.#escapes > escapesBefore)) return refused
    const separator = afterBlanks(bytes, nameEnd)
    if (bytes[separator] !== colon) return refused
    const start = afterBlanks(bytes, separator + 1)
    const end = this.#afterValue(bytes, start, depth)
    for (let index = 0; depth === 1 && index < this.#names.length; index++) {
      const name = this.#names[index]!
      if (name.length !== nameEnd - at - 2 || !hasAt(bytes, at + 1, name)) continue
      this.#places[2 * index] = start
      this.#places[2 * index + 1] = end
    }
    return end
  }
}
