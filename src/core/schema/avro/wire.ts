/**
 * Reads and writes Avro's primitive values with avsc's `Tap`, and adds exact longs and checks for damaged data.
 *
 * avsc's `Type` is not used. It returns instances of classes, allocates arrays by an unchecked count, writes names into
 * code, and resolves schemas by other rules than the registry's.
 */
// @ts-expect-error avsc declares no types for this file
import avsc from "avsc/lib/utils.js"
import { Mismatch } from "./mismatch.js"

/** Beyond the end of `buf` only `pos` moves. */
export interface Tap {
  buf: Buffer
  pos: number
  readLong(): number
  readFloat(): number
  readDouble(): number
  readString(): string
  readFixed(size: number): Buffer
  writeBoolean(value: boolean): void
  writeLong(value: number): void
  writeFloat(value: number): void
  writeDouble(value: number): void
  writeString(value: string): void
  writeBytes(value: Buffer): void
  writeFixed(value: Buffer, size: number): void
}

export const Tap: new (bytes: Buffer, at: number) => Tap = avsc.Tap

const longBytesMax = 10
/** `Tap` calculates with doubles, and the encoding needs one more bit for the sign. */
const tapLongMax = 2 ** 51

/** `value` has just been read. */
export function complete<T>(tap: Tap, value: T): T {
  if (tap.pos <= tap.buf.length) return value
  throw new Mismatch("the data ends too early or has an invalid length")
}

export function readInt(tap: Tap): number {
  const value = complete(tap, tap.readLong())
  if (value !== (value | 0)) throw new Mismatch("the data has an integer of more than 32 bits")
  return value
}

/** With a damaged length, `Tap` would spoil its pool of memory, and all later bytes of the process would be empty. */
export function readBytes(tap: Tap): Buffer {
  const length = tap.readLong()
  return complete(tap, tap.readFixed(length >= 0 ? length : Number.POSITIVE_INFINITY))
}

export const narrowed = (long: bigint): number | bigint => (Number.isSafeInteger(Number(long)) ? Number(long) : long)

export function readLong(tap: Tap): number | bigint {
  const start = tap.pos
  const value = complete(tap, tap.readLong())
  if (Math.abs(value) < tapLongMax) return value
  let bits = 0n
  const isShort = tap.pos - start <= longBytesMax
  if (isShort) for (let at = tap.pos - 1; at >= start; at--) bits = (bits << 7n) | BigInt(tap.buf[at]! & 0x7f)
  if (!isShort || bits >> 64n !== 0n) throw new Mismatch("the data has an integer of more than 64 bits")
  return narrowed((bits >> 1n) ^ -(bits & 1n))
}

export const isLong = (value: unknown): value is number | bigint =>
  typeof value === "bigint" ? BigInt.asIntN(64, value) === value : Number.isSafeInteger(value)

export function writeLong(tap: Tap, value: number | bigint): void {
  if (typeof value === "number" && Math.abs(value) < tapLongMax) tap.writeLong(value)
  else {
    let bits = (BigInt(value) << 1n) ^ (BigInt(value) >> 63n)
    for (; bits > 0x7fn; bits >>= 7n) tap.buf[tap.pos++] = Number(bits & 0x7fn) | 0x80
    tap.buf[tap.pos++] = Number(bits)
  }
}
