/**
 * Writes primitive values into a buffer that grows, and attaches large payloads by reference.
 *
 * It is the counterpart of `Reader`. `finish` returns the parts of the message without copying attached bytes, such as
 * the records of a response. Only `finishBuffer` copies them into one buffer.
 */
import { invariant } from "./assert.js"
import { type BufferSource, newBuffers } from "./buffer-pool.js"
import type { Uuid } from "./ids.js"

const two32 = 4294967296
const int64Max = 2 ** 63

const base64UrlLetters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
const sextets = new Int8Array(128).fill(-1)
for (const [value, letter] of Buffer.from(base64UrlLetters).entries()) sextets[letter] = value

/** Six bits for a character of base64url, -1 for any other character. */
function sextet(text: string, index: number): number {
  const code = text.charCodeAt(index)
  return code < 128 ? sextets[code]! : -1
}

/** Up to this length, a loop over ASCII characters is faster than a call of the runtime. */
export const shortTextLength = 64
/** The same limit for copying bytes. */
const shortCopyBytes = 64

/** Number of bytes of a text in UTF-8. It equals the number of UTF-16 units only if the text is ASCII. */
export function utf8Bytes(value: string): number {
  if (value.length > shortTextLength) return Buffer.byteLength(value)
  for (let i = 0; i < value.length; i++) if (value.charCodeAt(i) > 0x7f) return Buffer.byteLength(value)
  return value.length
}

/** Number of bytes that `varint` writes for the value. */
export function varintBytes(value: number): number {
  let rest = ((value << 1) ^ (value >> 31)) >>> 0
  let count = 1
  while (rest > 0x7f) {
    rest >>>= 7
    count++
  }
  return count
}

export function setInt32At(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >> 24
  bytes[at + 1] = value >> 16
  bytes[at + 2] = value >> 8
  bytes[at + 3] = value
}

/** The type of an attachment: bytes, or any object with a length that the receiver of `finish` can send. */
export type Attachment = { readonly length: number }

export class Writer<A extends Attachment = never> {
  #bytes: Buffer
  #start = 0
  #position = 0
  #done: (Buffer | A)[] = []
  #doneBytes = 0

  constructor(
    initialBytes = 256,
    private readonly memory: BufferSource = newBuffers,
  ) {
    this.#bytes = memory.take(initialBytes)
  }

  /** Number of bytes written and attached so far. */
  get length(): number {
    return this.#doneBytes + this.#position - this.#start
  }

  #room(count: number): number {
    const at = this.#position
    if (at + count > this.#bytes.length) this.#grow(count)
    const start = this.#position
    this.#position = start + count
    return start
  }

  #grow(count: number): void {
    const kept = this.#position - this.#start
    const grown = this.memory.take(Math.max(this.#bytes.length * 2, kept + count, 256))
    this.#bytes.copy(grown, 0, this.#start, this.#position)
    this.#bytes = grown
    this.#start = 0
    this.#position = kept
  }

  int8(value: number): void {
    // First reserve the space, because this may replace `#bytes`.
    const at = this.#room(1)
    this.#bytes[at] = value
  }

  bool(value: boolean): void {
    this.int8(value ? 1 : 0)
  }

  int16(value: number): void {
    const at = this.#room(2)
    this.#bytes[at] = value >> 8
    this.#bytes[at + 1] = value
  }

  int32(value: number): void {
    const at = this.#room(4)
    setInt32At(this.#bytes, at, value)
  }

  /** Values outside the range of 64 bits, such as a rounded 2^63 - 1, become its nearest end. */
  int64(value: number): void {
    if ((value | 0) === value) {
      this.int32(value >> 31)
      this.int32(value)
    } else if (value >= int64Max) {
      this.int32(0x7fffffff)
      this.int32(-1)
    } else if (value <= -int64Max) {
      this.int32(-0x80000000)
      this.int32(0)
    } else {
      const high = Math.floor(value / two32)
      this.int32(high)
      this.int32(value - high * two32)
    }
  }

  float64(value: number): void {
    const at = this.#room(8)
    this.#bytes.writeDoubleBE(value, at)
  }

  /** Errors: RangeError for an invalid uuid. */
  uuid(value: Uuid): void {
    let at = this.#room(16)
    const bytes = this.#bytes
    let seen = value.length === 22 ? 0 : -1
    for (let i = 0; i < 20; i += 4) {
      const a = sextet(value, i)
      const b = sextet(value, i + 1)
      const c = sextet(value, i + 2)
      const d = sextet(value, i + 3)
      seen |= a | b | c | d
      bytes[at++] = (a << 2) | (b >> 4)
      bytes[at++] = (b << 4) | (c >> 2)
      bytes[at++] = (c << 6) | d
    }
    const a = sextet(value, 20)
    const b = sextet(value, 21)
    bytes[at] = (a << 2) | (b >> 4)
    if ((seen | a | b) < 0) throw new RangeError(`"${value}" is not a uuid`)
  }

  uvarint(value: number): void {
    value >>>= 0
    while (value > 0x7f) {
      this.int8((value & 0x7f) | 0x80)
      value >>>= 7
    }
    this.int8(value)
  }

  varint(value: number): void {
    this.uvarint((value << 1) ^ (value >> 31))
  }

  /** A zigzag varint with up to 64 bits. Values outside the range become its nearest end, as in `int64`. */
  varlong(value: number): void {
    const sign = value < 0 ? 1 : 0
    const magnitude = value < 0 ? -(value + 1) : value
    const fits = magnitude < int64Max
    let high = fits ? Math.floor(magnitude / 2147483648) : 0xffffffff
    let low = fits ? ((magnitude % 2147483648) * 2 + sign) >>> 0 : (0xfffffffe | sign) >>> 0
    while (high > 0 || low > 0x7f) {
      this.int8((low & 0x7f) | 0x80)
      low = ((low >>> 7) | ((high % 128) << 25)) >>> 0
      high = Math.floor(high / 128)
    }
    this.int8(low)
  }

  /** Copies bytes into the buffer. */
  raw(value: Uint8Array): void {
    const at = this.#room(value.length)
    this.#bytes.set(value, at)
  }

  /** Reserves space that is written later. */
  skip(count: number): void {
    const at = this.#room(count)
    this.#bytes.fill(0, at, at + count)
  }

  /** Copies bytes at `at` from another writer, or from this one. There must be no attachment in this range. */
  copy(source: Writer<A>, at: number, count: number): void {
    const to = this.#room(count)
    const from = source.#start + at
    if (count > shortCopyBytes) source.#bytes.copy(this.#bytes, to, from, from + count)
    else for (let i = 0; i < count; i++) this.#bytes[to + i] = source.#bytes[from + i]!
  }

  /** Discards the contents and keeps the memory. The contents must not be in use and must have no attachments. */
  clear(): void {
    this.#position = this.#start
  }

  /**
   * Writes a text without its length. Returns the number of bytes. `count` is `utf8Bytes(value)` if the caller knows it
   * already.
   */
  utf8(value: string, count: number = utf8Bytes(value)): number {
    const at = this.#room(count)
    if (count === value.length && count <= shortTextLength) {
      for (let i = 0; i < count; i++) this.#bytes[at + i] = value.charCodeAt(i)
    } else this.#bytes.write(value, at, count, "utf8")
    return count
  }

  /** Attaches a payload at this position by reference. It must not change until the message is sent. */
  attach(payload: A | Buffer): void {
    if (payload.length === 0) return
    this.#endChunk()
    this.#done.push(payload)
    this.#doneBytes += payload.length
  }

  #endChunk(): void {
    if (this.#position === this.#start) return
    this.#done.push(this.#bytes.subarray(this.#start, this.#position))
    this.#doneBytes += this.#position - this.#start
    this.#start = this.#position
  }

  /** Writes what `write` writes, with its number of bytes as an unsigned varint before it. It must attach nothing. */
  sized<Value>(write: (writer: this, value: Value) => void, value: Value): void {
    this.int8(0)
    const doneBytes = this.#doneBytes
    const from = this.#position - this.#start
    write(this, value)
    invariant(this.#doneBytes === doneBytes, "a value with a size before it has no attachments")
    const size = this.#position - this.#start - from
    if (size <= 0x7f) {
      this.#bytes[this.#start + from - 1] = size
      return
    }
    const content = Buffer.from(this.#bytes.subarray(this.#start + from, this.#position))
    this.#position -= size + 1
    this.uvarint(size)
    this.raw(content)
  }

  /** Sets four bytes that were written before the first attachment. */
  patchInt32(position: number, value: number): void {
    if (this.#done.length === 0) setInt32At(this.#bytes, this.#start + position, value)
    else setInt32At(this.#done[0] as Buffer, position, value)
  }

  /** Returns the parts of the message in order. Nothing may be written afterwards. */
  finish(): (Buffer | A)[] {
    // An array that grows by `push` reserves 17 elements.
    if (this.#done.length === 0 && this.#position > this.#start)
      return [this.#bytes.subarray(this.#start, this.#position)]
    this.#endChunk()
    return this.#done
  }

  /** Returns the message as one buffer. This copies attachments. */
  finishBuffer(): Buffer {
    if (this.#done.length === 0) return this.#bytes.subarray(this.#start, this.#position)
    const parts = this.finish() as Buffer[]
    return parts.length === 1 ? parts[0]! : Buffer.concat(parts)
  }
}
