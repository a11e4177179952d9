/** Derives a CRC-32C from that of the same bytes with another seed, without reading them. Source: zlib. */

const polynomial = 0x82f63b78

/** Multiplies two polynomials modulo that of the CRC. The highest bit is the term x^0. */
function multiply(a: number, b: number): number {
  let product = 0
  for (; a !== 0; a <<= 1) {
    product ^= b & (a >> 31)
    b = (b >>> 1) ^ (polynomial & -(b & 1))
  }
  return product
}

/** Entry k is x^(8 * 2^k). */
const powers = [1 << 23]
while (powers.length < 32) powers.push(multiply(powers.at(-1)!, powers.at(-1)!))

/** `checksum` is that of `length` bytes with the seed `from`. Returns their checksum with the seed `to`. */
export function crc32cReseeded(checksum: number, length: number, from: number, to: number): number {
  let difference = from ^ to
  for (let bit = 0; length > 0 && difference !== 0; bit++, length >>>= 1)
    if (length & 1) difference = multiply(powers[bit]!, difference)
  return (checksum ^ difference) >>> 0
}
