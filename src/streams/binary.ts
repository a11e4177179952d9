/**
 * Holds bytes in strings, one byte per character.
 *
 * Such a string needs a fifth of the memory of a small Buffer, and `<` orders it by its bytes.
 */

export type Binary = string

const beyondAscii = /[\u0080-\uffff]/

export const binaryOfBytes = (bytes: Uint8Array): Binary =>
  (Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)).toString("latin1")

/** Text is encoded as UTF-8. */
export function binaryOf(value: string | Uint8Array): Binary {
  if (typeof value !== "string") return binaryOfBytes(value)
  return beyondAscii.test(value) ? Buffer.from(value, "utf8").toString("latin1") : value
}

/** Shorter strings are copied faster by a loop than by a call of native code. */
const nativeCopyBytesMin = 48

export function copyBinary(binary: Binary, target: Buffer, at: number): void {
  const { length } = binary
  if (length >= nativeCopyBytesMin) target.write(binary, at, "latin1")
  else for (let index = 0; index < length; index++) target[at + index] = binary.charCodeAt(index)
}

export function bytesOf(binary: Binary): Buffer {
  const bytes = Buffer.allocUnsafe(binary.length)
  copyBinary(binary, bytes, 0)
  return bytes
}

export const textOf = (binary: Binary): string => (beyondAscii.test(binary) ? bytesOf(binary).toString("utf8") : binary)

/** For a producer, which takes ASCII without a Buffer. */
export const sendable = (binary: Binary): string | Buffer => (beyondAscii.test(binary) ? bytesOf(binary) : binary)

/** Big-endian, like all numbers here. */
export const int32 = (value: number): Binary =>
  String.fromCharCode(value >>> 24, (value >>> 16) & 255, (value >>> 8) & 255, value & 255)

export function int64(value: number): Binary {
  const high = Math.floor(value / 2 ** 32)
  const low = value - high * 2 ** 32
  // biome-ignore format: the two halves
  return String.fromCharCode(
    high >>> 24, (high >>> 16) & 255, (high >>> 8) & 255, high & 255,
    low >>> 24, (low >>> 16) & 255, (low >>> 8) & 255, low & 255,
  )
}

export const int32At = (binary: Binary, at: number): number =>
  (binary.charCodeAt(at) << 24) |
  (binary.charCodeAt(at + 1) << 16) |
  (binary.charCodeAt(at + 2) << 8) |
  binary.charCodeAt(at + 3)

export const int64At = (binary: Binary, at: number): number =>
  int32At(binary, at) * 2 ** 32 + (int32At(binary, at + 4) >>> 0)

/** A length of four bytes and the bytes. Null has the length -1. */
export const sized = (binary: Binary | null): Binary => (binary === null ? int32(-1) : int32(binary.length) + binary)

/** The smallest key that is larger than `key`. */
export const keyAfter = (key: Binary): Binary => `${key}\0`

/** The smallest key that is larger than all keys with this prefix. Undefined: there is none. */
export function prefixEnd(prefix: Binary): Binary | undefined {
  let length = prefix.length
  while (length > 0 && prefix.charCodeAt(length - 1) === 255) length--
  return length === 0 ? undefined : prefix.slice(0, length - 1) + String.fromCharCode(prefix.charCodeAt(length - 1) + 1)
}

/** Reads the fields of a stored value one after the other. Throws if the value is shorter than its fields. */
export class BinaryReader {
  #at = 0

  constructor(private readonly binary: Binary) {}

  get remaining(): number {
    return this.binary.length - this.#at
  }

  take(length: number): Binary {
    if (length < 0 || length > this.remaining)
      throw new Error(`a field of ${length} bytes does not fit into the remaining ${this.remaining} bytes`)
    this.#at += length
    return this.binary.slice(this.#at - length, this.#at)
  }

  byte(): number {
    return this.take(1).charCodeAt(0)
  }

  int32(): number {
    return int32At(this.take(4), 0)
  }

  int64(): number {
    return int64At(this.take(8), 0)
  }

  sized(): Binary | null {
    const length = this.int32()
    return length === -1 ? null : this.take(length)
  }
}
