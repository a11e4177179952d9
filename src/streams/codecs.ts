/** The codecs that stream processing adds to those of the client. Their bytes are those of Java's serdes. */
import { forKeys } from "../client/typed/codec-origins.js"
import type { Codec } from "../client/typed/codecs.js"
import { type Binary, binaryOf, binaryOfBytes, bytesOf, int32, int32At, int64, int64At } from "./binary.js"

/** A synchronous codec for the strings in which stores keep bytes. */
export interface BinaryCodec<T = unknown> {
  encode(value: T): Binary
  decode(binary: Binary): T
}

/** A codec that stores use without a Buffer in between. */
export interface DirectCodec<T> extends Codec<T> {
  readonly binary: BinaryCodec<T>
}

export const directCodec = <T>(binary: BinaryCodec<T>): DirectCodec<T> => ({
  binary,
  encode: (value) => bytesOf(binary.encode(value)),
  decode: (bytes) => binary.decode(binaryOfBytes(bytes)),
})

function withLength(binary: Binary, length: number): Binary {
  if (binary.length !== length) throw new Error(`the number has ${binary.length} bytes instead of ${length}`)
  return binary
}

function integer(value: number, min = Number.MIN_SAFE_INTEGER, max = Number.MAX_SAFE_INTEGER): number {
  if (Number.isInteger(value) && value >= min && value <= max) return value
  throw new Error(`${String(value)} is not an integer from ${min} to ${max}`)
}

/** An integer of 8 bytes, like Java's Long. A value that a JavaScript number cannot hold exactly is an error. */
export const long: Codec<number> = directCodec({
  encode: (value) => int64(integer(value)),
  decode: (binary) => integer(int64At(withLength(binary, 8), 0)),
})

/** An integer of 4 bytes, like Java's Integer. */
export const int: Codec<number> = directCodec({
  encode: (value) => int32(integer(value, -(2 ** 31), 2 ** 31 - 1)),
  decode: (binary) => int32At(withLength(binary, 4), 0),
})

const doubleBytes = Buffer.alloc(8)

/** A floating-point number of 8 bytes, like Java's Double. */
export const double: Codec<number> = directCodec({
  encode: (value) => doubleBytes.toString("latin1", 0, doubleBytes.writeDoubleBE(value)),
  decode: (binary) => {
    doubleBytes.write(withLength(binary, 8), "latin1")
    return doubleBytes.readDoubleBE()
  },
})

/** The key of a result in a window. `end` belongs to sliding windows and sessions, but not to other windows. */
export interface Windowed<K> {
  readonly key: K
  readonly start: number
  readonly end: number
}

export interface WindowedCodec<K> extends Codec<Windowed<K>> {
  /** Bytes after the inner key. The partition of a record depends on the inner key only. */
  readonly windowBytes: number
  readonly inner: Codec<K>
}

export const windowBytesOf = (codec: object): number => (codec as Partial<WindowedCodec<unknown>>).windowBytes ?? 0

/** Java's largest Long, as far as a number holds it: the end of a window that never ends. */
export const endOfTime = 2 ** 63

const andThen = <T, R>(value: T | Promise<T>, next: (value: T) => R): R | Promise<R> =>
  value instanceof Promise ? value.then(next) : next(value)

/** Keys with their window. `sizeMs` is needed because only the start is written. "session" writes end and start. */
export function windowedCodec<K>(inner: Codec<K>, sizeMs: number | "session"): WindowedCodec<K> {
  const windowBytes = sizeMs === "session" ? 16 : 8
  const ofKeys = forKeys(inner)
  return {
    windowBytes,
    inner,
    encode: ({ key, start, end }) =>
      andThen(ofKeys.encode(key), (bytes) =>
        bytesOf(binaryOf(bytes) + (sizeMs === "session" ? int64(end) : "") + int64(start)),
      ),
    decode: (bytes) => {
      if (bytes.length < windowBytes) throw new Error(`a key with a window has at least ${windowBytes} bytes`)
      const times = binaryOfBytes(bytes.subarray(-windowBytes))
      const start = int64At(times, windowBytes - 8)
      const end = sizeMs === "session" ? int64At(times, 0) : Math.min(start + sizeMs, endOfTime)
      return andThen(inner.decode(bytes.subarray(0, -windowBytes)), (key) => ({ key, start, end }))
    },
  }
}
