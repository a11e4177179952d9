/**
 * The hash with which Kafka's Java client assigns keys to partitions: MurmurHash 2 with 32 bits and the seed
 * 0x9747b28c. Source: Kafka's Utils.murmur2.
 */

const seed = 0x9747b28c
const m = 0x5bd1e995
const r = 24

/** Returns a signed 32-bit number, as in Java. */
export function murmur2(bytes: Uint8Array, length = bytes.length): number {
  let h = seed ^ length
  const whole = length & ~3
  for (let at = 0; at < whole; at += 4) {
    let k = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)
    k = Math.imul(k, m)
    k ^= k >>> r
    h = Math.imul(h, m) ^ Math.imul(k, m)
  }
  const rest = length - whole
  if (rest >= 3) h ^= bytes[whole + 2]! << 16
  if (rest >= 2) h ^= bytes[whole + 1]! << 8
  if (rest >= 1) h = Math.imul(h ^ bytes[whole]!, m)
  h ^= h >>> 13
  h = Math.imul(h, m)
  return h ^ (h >>> 15)
}

const asciiKey = Buffer.alloc(64)

/** Short keys in ASCII need no new Buffer, which would cost more than the hash. */
function murmur2OfText(text: string): number {
  if (text.length > asciiKey.length) return murmur2(Buffer.from(text))
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (code > 0x7f) return murmur2(Buffer.from(text))
    asciiKey[at] = code
  }
  return murmur2(asciiKey, text.length)
}

/** Java's `toPositive(murmur2(key)) % partitions`. Text is encoded as UTF-8. */
export const partitionOfKey = (key: Uint8Array | string, partitions: number): number =>
  ((typeof key === "string" ? murmur2OfText(key) : murmur2(key)) & 0x7fffffff) % partitions
