/**
 * Computes 96-bit fingerprints of record keys.
 *
 * Two keys with the same fingerprint would count as one key, and the record of one of them would be lost. The hash has
 * a random secret, so that a client cannot choose two keys with the same fingerprint. Any two keys of up to
 * `shortKeyBytesMax` bytes have the same fingerprint with one of 2^96 secrets. The probability that any two of ten
 * million keys are mixed up is below 10^-14 per run. This needs only multiplications of 32 bits, which are fast in
 * JavaScript: a key of 16 bytes takes about 50 ns, an MD5 of Node.js more than a microsecond.
 *
 * Source: Lemire and Kaser, "Strongly universal string hashing is fast" (Multilinear-HM). Each of six sums is computed
 * modulo 2^32 with random terms, and its 16 highest bits count.
 */
import { createHash } from "node:crypto"
import type { Random } from "../../../core/env/env.js"

/** Longer keys are hashed with SHA-256, behind the same secret. */
export const shortKeyBytesMax = 256

const sums = 6
/** One term per sum for the start, one for the length, and one for each two bytes. */
const termsCount = sums * (2 + shortKeyBytesMax / 2)

export class KeyHash {
  readonly #secret: Buffer
  readonly #terms: Int32Array

  constructor(random: Pick<Random, "bytes">) {
    this.#secret = random.bytes(4 * termsCount)
    this.#terms = new Int32Array(termsCount)
    for (let i = 0; i < termsCount; i++) this.#terms[i] = this.#secret.readInt32LE(4 * i)
  }

  /** Writes the fingerprint of the key at `[at, at + length)` to three elements of `target` from `to` on. */
  write(bytes: Uint8Array, at: number, length: number, target: Int32Array, to: number): void {
    if (length > shortKeyBytesMax) {
      this.#writeLong(bytes.subarray(at, at + length), target, to)
      return
    }
    const r = this.#terms
    let s0 = (r[0]! + Math.imul(r[6]!, length)) | 0
    let s1 = (r[1]! + Math.imul(r[7]!, length)) | 0
    let s2 = (r[2]! + Math.imul(r[8]!, length)) | 0
    let s3 = (r[3]! + Math.imul(r[9]!, length)) | 0
    let s4 = (r[4]! + Math.imul(r[10]!, length)) | 0
    let s5 = (r[5]! + Math.imul(r[11]!, length)) | 0
    const end = at + length
    for (let n = 2 * sums; at < end; at += 4, n += 2 * sums) {
      const isWhole = at + 4 <= end
      const p = isWhole || at + 1 < end ? bytes[at]! | (bytes[at + 1]! << 8) : bytes[at]!
      const q = isWhole ? bytes[at + 2]! | (bytes[at + 3]! << 8) : at + 2 < end ? bytes[at + 2]! : 0
      s0 = (s0 + Math.imul(r[n]! + p, r[n + 1]! + q)) | 0
      s1 = (s1 + Math.imul(r[n + 2]! + p, r[n + 3]! + q)) | 0
      s2 = (s2 + Math.imul(r[n + 4]! + p, r[n + 5]! + q)) | 0
      s3 = (s3 + Math.imul(r[n + 6]! + p, r[n + 7]! + q)) | 0
      s4 = (s4 + Math.imul(r[n + 8]! + p, r[n + 9]! + q)) | 0
      s5 = (s5 + Math.imul(r[n + 10]! + p, r[n + 11]! + q)) | 0
    }
    target[to] = (s0 & 0xffff0000) | (s1 >>> 16)
    target[to + 1] = (s2 & 0xffff0000) | (s3 >>> 16)
    target[to + 2] = (s4 & 0xffff0000) | (s5 >>> 16)
  }

  #writeLong(key: Uint8Array, target: Int32Array, to: number): void {
    const digest = createHash("sha256").update(this.#secret).update(key).digest()
    for (let word = 0; word < 3; word++) target[to + word] = digest.readInt32LE(4 * word)
  }
}
