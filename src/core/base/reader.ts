/**
 * Reads primitive values from untrusted bytes.
 *
 * Every read checks the remaining length before it reads or allocates memory. Numbers are big-endian, varints are those
 * of Protocol Buffers. Errors are `MalformedError` and contain the position.
 */
import { zeroUuid, type Uuid } from "./ids.js"

export class MalformedError extends Error {
  override name = "MalformedError"
}

const two32 = 4294967296

export const int32At = (b: Uint8Array, at: number): number =>
  (b[at]! << 24) | (b[at + 1]! << 16) | (b[at + 2]! << 8) | b[at + 3]!

/**
 * The signed 64-bit number at `at`. Exact up to 2^53, rounded above. A small one is computed without floating point,
 * because otherwise each object that stores it needs a second allocation for it.
 */
export function int64At(bytes: Uint8Array, at: number): number {
  const high = int32At(bytes, at)
  const low = int32At(bytes, at + 4)
  return high === low >> 31 ? low : high * two32 + (low >>> 0)
}

const uuidBytes = 16
/** By their last byte. A string that is used again keeps its hash for lookups. */
const recentUuids = new Array<Uuid>(256).fill(zeroUuid)
const recentUuidBytes = new Uint8Array(recentUuids.length * uuidBytes)

/**
 * Default limit for the total number of array elements in a message. An element can be two bytes in a message and needs
 * an object in memory. This number of elements takes about 25 MB.
 */
export const arrayElementsMax = 250_000

const nameBytesMax = 48
/** By the hash of their bytes. Its length is a power of two. */
const recentNames = new Array<string>(256).fill("")
const recentHashes = new Int32Array(recentNames.length)

export class Reader {
  position: number
  /**
   * How many array elements may still be decoded. Can be reduced for untrusted peers and increased for responses of
   * trusted brokers.
   */
  elementsLeft: number = arrayElementsMax
  readonly end: number

  constructor(
    readonly bytes: Buffer,
    start = 0,
    end: number = bytes.length,
  ) {
    this.position = start
    this.end = end
  }

  get remaining(): number {
    return this.end - this.position
  }

  /** Checks that `count` bytes are left and skips them. Returns their start. */
  take(count: number): number {
    const start = this.position
    if (count < 0 || count > this.end - start) {
      throw new MalformedError(`${count} bytes wanted at ${start}, ${this.end - start} left`)
    }
    this.position = start + count
    return start
  }

  int8(): number {
    return (this.bytes[this.take(1)]! << 24) >> 24
  }

  uint8(): number {
    return this.bytes[this.take(1)]!
  }

  bool(): boolean {
    return this.bytes[this.take(1)]! !== 0
  }

  int16(): number {
    const at = this.take(2)
    return ((this.bytes[at]! << 24) | (this.bytes[at + 1]! << 16)) >> 16
  }

  uint16(): number {
    const at = this.take(2)
    return (this.bytes[at]! << 8) | this.bytes[at + 1]!
  }

  int32(): number {
    return int32At(this.bytes, this.take(4))
  }

  uint32(): number {
    return this.int32() >>> 0
  }

  /** Exact up to 2^53, rounded above. */
  int64(): number {
    return int64At(this.bytes, this.take(8))
  }

  float64(): number {
    return this.bytes.readDoubleBE(this.take(8))
  }

  uuid(): Uuid {
    const { bytes } = this
    const at = this.take(uuidBytes)
    const slot = bytes[at + uuidBytes - 1]!
    const recentAt = slot * uuidBytes
    let same = 0
    while (same < uuidBytes && recentUuidBytes[recentAt + same] === bytes[at + same]) same++
    if (same === uuidBytes) return recentUuids[slot]!
    for (; same < uuidBytes; same++) recentUuidBytes[recentAt + same] = bytes[at + same]!
    return (recentUuids[slot] = bytes.toString("base64url", at, at + uuidBytes))
  }

  /** An unsigned varint with at most 32 bits. */
  uvarint(): number {
    let value = 0
    for (let shift = 0; shift < 35; shift += 7) {
      const byte = this.uint8()
      if (shift === 28 && byte > 0x0f) break
      value |= (byte & 0x7f) << shift
      if (byte < 0x80) return value >>> 0
    }
    throw new MalformedError(`varint of more than 32 bits before ${this.position}`)
  }

  /** A zigzag varint with at most 32 bits. */
  varint(): number {
    const raw = this.uvarint()
    return (raw >>> 1) ^ -(raw & 1)
  }

  /** A zigzag varint with at most 64 bits. Exact up to 2^53. */
  varlong(): number {
    let low = 0
    let high = 0
    for (let index = 0; index < 10; index++) {
      const byte = this.uint8()
      const bits = byte & 0x7f
      if (index < 4) low |= bits << (7 * index)
      else if (index === 4) {
        low |= bits << 28
        high |= bits >>> 4
      } else if (index < 9) high |= bits << (7 * index - 32)
      else {
        if (byte > 1) break
        high |= bits << 31
      }
      if (byte < 0x80) {
        const negative = low & 1
        const halfLow = ((low >>> 1) | (high << 31)) >>> 0
        const halfHigh = high >>> 1
        return negative ? -(halfHigh * two32 + halfLow) - 1 : halfHigh * two32 + halfLow
      }
    }
    throw new MalformedError(`varint of more than 64 bits before ${this.position}`)
  }

  /** Returns a view of the next `count` bytes without copying them. */
  view(count: number): Buffer {
    const at = this.take(count)
    return this.bytes.subarray(at, at + count)
  }

  utf8(count: number): string {
    const at = this.take(count)
    return this.bytes.toString("utf8", at, at + count)
  }

  /** Like `utf8`, but faster for a short text that is read again and again, such as the name of a topic. */
  name(count: number): string {
    if (count === 0 || count > nameBytesMax) return this.utf8(count)
    const { bytes } = this
    const at = this.take(count)
    let hash = count
    let seen = 0
    for (let index = at; index < at + count; index++) {
      hash = (Math.imul(hash, 31) + bytes[index]!) | 0
      seen |= bytes[index]!
    }
    if (seen >= 0x80) return bytes.toString("utf8", at, at + count)
    const slot = hash & (recentNames.length - 1)
    if (recentHashes[slot] === hash) {
      const recent = recentNames[slot]!
      let same = 0
      if (recent.length === count) while (same < count && recent.charCodeAt(same) === bytes[at + same]) same++
      if (same === count) return recent
    }
    recentHashes[slot] = hash
    return (recentNames[slot] = bytes.toString("latin1", at, at + count))
  }
}
