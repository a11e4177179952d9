/** MurmurHash3 with 128 bits (x64) and the seed of Kafka Streams, which foreign-key joins send in their messages. */
import type { Binary } from "../binary.js"

const seed = 104729n
const c1 = 0x87c37b91114253d5n
const c2 = 0x4cf5ad432745937fn

const cut = (value: bigint): bigint => BigInt.asUintN(64, value)
const rotate = (value: bigint, bits: bigint): bigint => cut(value << bits) | (value >> (64n - bits))
const mixFirst = (word: bigint): bigint => cut(rotate(cut(word * c1), 31n) * c2)
const mixSecond = (word: bigint): bigint => cut(rotate(cut(word * c2), 33n) * c1)

function finish(hash: bigint): bigint {
  const first = cut((hash ^ (hash >> 33n)) * 0xff51afd7ed558ccdn)
  const second = cut((first ^ (first >> 33n)) * 0xc4ceb9fe1a85ec53n)
  return second ^ (second >> 33n)
}

/** Returns 16 bytes: both halves, big-endian. */
export function murmur3(data: Binary): Binary {
  const whole = data.length & ~15
  const bytes = Buffer.alloc(whole + 16)
  bytes.write(data, "latin1")
  let [h1, h2] = [seed, seed]
  for (let at = 0; at < whole; at += 16) {
    h1 = cut((rotate(h1 ^ mixFirst(bytes.readBigUInt64LE(at)), 27n) + h2) * 5n + 0x52dce729n)
    h2 = cut((rotate(h2 ^ mixSecond(bytes.readBigUInt64LE(at + 8)), 31n) + h1) * 5n + 0x38495ab5n)
  }
  h1 ^= mixFirst(bytes.readBigUInt64LE(whole)) ^ BigInt(data.length)
  h2 ^= mixSecond(bytes.readBigUInt64LE(whole + 8)) ^ BigInt(data.length)
  h1 = cut(h1 + h2)
  h2 = finish(cut(h1 + h2))
  h1 = cut(finish(h1) + h2)
  bytes.writeBigUInt64BE(h1, 0)
  bytes.writeBigUInt64BE(cut(h1 + h2), 8)
  return bytes.toString("latin1", 0, 16)
}
