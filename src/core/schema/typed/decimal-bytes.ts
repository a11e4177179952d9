/** Converts the unscaled value of a decimal to and from two's complement, with the highest byte first. */
import { Decimal, decimalDigitsMax } from "./decimal.js"

/** A byte holds more than two digits. */
const decimalBytesMax = decimalDigitsMax / 2

/** Undefined: it has too many digits. */
export function decimalOfBytes(bytes: Buffer, scale: number): Decimal | undefined {
  if (bytes.length > decimalBytesMax || Math.abs(scale) > decimalDigitsMax) return undefined
  return new Decimal(BigInt.asIntN(8 * bytes.length, BigInt(`0x0${bytes.toString("hex")}`)), scale)
}

/** Without `size`, as few bytes as possible. Undefined: it does not fit. */
export function bytesOfDecimal({ unscaled, scale }: Decimal, size?: number): Buffer | undefined {
  const needed = ((unscaled < 0n ? ~unscaled : unscaled).toString(2).length >> 3) + 1
  const length = size ?? needed
  if (needed > length || length > decimalBytesMax || Math.abs(scale) > decimalDigitsMax) return undefined
  const digits = BigInt.asUintN(8 * length, unscaled).toString(16)
  return Buffer.from(digits.padStart(2 * length, "0"), "hex")
}
